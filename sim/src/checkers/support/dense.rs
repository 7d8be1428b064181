//! Things by number where most numbers follow each other: offsets, and what producers count.
//!
//! Checkers look up every record that anybody reads, each time that it is read. Here neighbours lie side by side, and so do the first
//! pages of them; a number far from all others costs its page.

use crate::history::Value;
use std::collections::BTreeMap;

/// So many neighbours make a page.
const PAGE: u64 = 64;

/// So many pages lie side by side, too. What is beyond is seldom: offsets behind a gap that a producer claimed, for one.
const NEAR_PAGES: u64 = 1 << 16;

/// Things by number.
pub(crate) struct Dense<T> {
    /// A page is empty until something is there.
    near: Vec<Page<T>>,
    far: BTreeMap<u64, Page<T>>,
}

type Page<T> = Vec<Option<T>>;

/// Things by the value of a record.
pub(crate) struct ByValue<T> {
    producers: BTreeMap<u32, Dense<T>>,
}

impl<T> Dense<T> {
    pub(crate) fn get(&self, number: u64) -> Option<&T> {
        let (page, place) = place(number);
        let page = if page < NEAR_PAGES { self.near.get(page as usize) } else { self.far.get(&page) };
        page?.get(place)?.as_ref()
    }

    pub(crate) fn get_mut(&mut self, number: u64) -> Option<&mut T> {
        let (page, place) = place(number);
        let page = if page < NEAR_PAGES { self.near.get_mut(page as usize) } else { self.far.get_mut(&page) };
        page?.get_mut(place)?.as_mut()
    }

    /// Puts something there, in place of what was.
    pub(crate) fn insert(&mut self, number: u64, thing: T) {
        let (page, place) = place(number);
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
        page[place] = Some(thing);
    }
}

/// On which page a number is, and where there.
fn place(number: u64) -> (u64, usize) {
    (number / PAGE, (number % PAGE) as usize)
}

impl<T> ByValue<T> {
    pub(crate) fn get(&self, value: Value) -> Option<&T> {
        self.producers.get(&value.client)?.get(value.counter)
    }

    /// Puts something there, in place of what was.
    pub(crate) fn insert(&mut self, value: Value, thing: T) {
        self.producers.entry(value.client).or_default().insert(value.counter, thing);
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
