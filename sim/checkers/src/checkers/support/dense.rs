//! Paged maps for mostly consecutive integer keys, such as offsets and producer counters.
//!
//! Checkers look up every record on every read. Adjacent keys share a page, and the low pages are stored in a
//! vector. An isolated key costs one page.

use crate::history::Value;
use std::collections::BTreeMap;

/// Number of keys per page.
const PAGE: u64 = 64;

/// Number of pages stored in the vector. Higher keys are rare; one example is offsets after a gap that a
/// producer claimed.
const NEAR_PAGES: u64 = 1 << 16;

/// A map from integers to values.
pub(crate) struct Dense<T> {
    /// The low pages. A page is allocated on its first insert.
    near: Vec<Page<T>>,
    far: BTreeMap<u64, Page<T>>,
}

type Page<T> = Vec<Option<T>>;

/// A map keyed by record value.
pub(crate) struct ByValue<T> {
    producers: BTreeMap<u32, Dense<T>>,
}

impl<T> Dense<T> {
    pub(crate) fn get(&self, number: u64) -> Option<&T> {
        let (page, slot) = locate(number);
        let page = if page < NEAR_PAGES { self.near.get(page as usize) } else { self.far.get(&page) };
        page?.get(slot)?.as_ref()
    }

    pub(crate) fn insert(&mut self, number: u64, item: T) {
        let (page, slot) = locate(number);
        let page = if page >= NEAR_PAGES {
            self.far.entry(page).or_default()
        } else {
            if page as usize >= self.near.len() {
                self.near.resize_with(page as usize + 1, Vec::new);
            }
            &mut self.near[page as usize]
        };
        if page.is_empty() {
            page.resize_with(PAGE as usize, || None);
        }
        page[slot] = Some(item);
    }
}

/// The page number and the index within that page.
fn locate(number: u64) -> (u64, usize) {
    (number / PAGE, (number % PAGE) as usize)
}

impl<T> ByValue<T> {
    pub(crate) fn get(&self, value: Value) -> Option<&T> {
        self.producers.get(&value.client)?.get(value.counter)
    }

    /// Inserts or replaces the entry.
    pub(crate) fn insert(&mut self, value: Value, item: T) {
        self.producers.entry(value.client).or_default().insert(value.counter, item);
    }
}

impl<T> Default for Dense<T> {
    fn default() -> Dense<T> {
        Dense { near: Vec::new(), far: BTreeMap::new() }
    }
}

impl<T> Default for ByValue<T> {
    fn default() -> ByValue<T> {
        ByValue { producers: BTreeMap::new() }
    }
}

#[cfg(test)]
#[path = "dense_test.rs"]
mod tests;
