//! The functions that replace mutated expressions. Each mutated crate gets a copy of this file.
//!
//! With `TIDEMARK_MUTANT=N`, site N returns the mutant's value. Without it, every site returns the original
//! value. A worker of `hunt --save-runs` then notes which sites it reaches, and where the two values differ.

use std::io::Write;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// The largest sample.
pub(crate) const SITES_MAX: usize = 4096;
/// The file in the worker's directory. Its lines are `N reached` and `N differs`.
pub(crate) const NOTES: &str = "sites";

static ACTIVE: LazyLock<Option<usize>> =
    LazyLock::new(|| std::env::var("TIDEMARK_MUTANT").ok()?.parse().ok());
/// For each site: 1 if it was reached, and 2 if its values have differed.
static SEEN: [AtomicU8; SITES_MAX] = [const { AtomicU8::new(0) }; SITES_MAX];

pub(crate) fn choose(site: usize, mutated: bool, original: bool) -> bool {
    if let Some(active) = *ACTIVE {
        return if site == active { mutated } else { original };
    }
    let seen = 1 + u8::from(mutated != original);
    if SEEN[site].load(Relaxed) < seen {
        SEEN[site].store(seen, Relaxed);
        note(site, if mutated == original { "reached" } else { "differs" });
    }
    original
}

#[cold]
fn note(site: usize, what: &str) {
    if std::path::Path::new("input.json").exists() {
        let file = std::fs::File::options().create(true).append(true).open(NOTES);
        file.and_then(|mut file| file.write_all(format!("{site} {what}\n").as_bytes())).expect(NOTES);
    }
}

pub(crate) fn lt<T: PartialOrd + ?Sized>(site: usize, left: &T, right: &T) -> bool {
    choose(site, left <= right, left < right)
}

pub(crate) fn le<T: PartialOrd + ?Sized>(site: usize, left: &T, right: &T) -> bool {
    choose(site, left < right, left <= right)
}

pub(crate) fn gt<T: PartialOrd + ?Sized>(site: usize, left: &T, right: &T) -> bool {
    lt(site, right, left)
}

pub(crate) fn ge<T: PartialOrd + ?Sized>(site: usize, left: &T, right: &T) -> bool {
    le(site, right, left)
}

pub(crate) fn min<T: Ord>(site: usize, value: T, limit: T) -> T {
    if choose(site, false, limit < value) { limit } else { value }
}

pub(crate) fn max<T: Ord>(site: usize, value: T, limit: T) -> T {
    // Of two equal values, `Ord::max` returns the second.
    if choose(site, false, limit > value) || limit == value { limit } else { value }
}
