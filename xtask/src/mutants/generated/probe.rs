//! The functions that replace mutated expressions. Each mutated crate gets a copy of this file.
//!
//! With `TIDEMARK_MUTANT=N`, site N returns the mutant's value. Without it, every site returns the original
//! value. A worker of `hunt --save-runs` then notes which sites it reaches, and where the two values differ.

use std::fs::File;
use std::os::unix::fs::FileExt;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU8, Ordering::Relaxed};

/// The largest sample.
pub(crate) const SITES_MAX: usize = 1 << 16;
/// The file in the worker's directory. Its byte N is 0, [`REACHED`] or [`DIFFERS`], for site N.
pub(crate) const NOTES: &str = "sites";
pub(crate) const REACHED: u8 = 1;
pub(crate) const DIFFERS: u8 = 2;

static ACTIVE: LazyLock<Option<usize>> =
    LazyLock::new(|| std::env::var("TIDEMARK_MUTANT").ok()?.parse().ok());
/// What this crate has written to the file.
static SEEN: [AtomicU8; SITES_MAX] = [const { AtomicU8::new(0) }; SITES_MAX];
static FILE: LazyLock<Option<File>> = LazyLock::new(|| {
    let open = || File::options().create(true).truncate(false).write(true).open(NOTES).expect(NOTES);
    std::path::Path::new("input.json").exists().then(open)
});

#[inline(never)]
pub(crate) fn choose(site: usize, mutated: bool, original: bool) -> bool {
    if let Some(active) = *ACTIVE {
        return if site == active { mutated } else { original };
    }
    let seen = if mutated == original { REACHED } else { DIFFERS };
    if SEEN[site].load(Relaxed) < seen {
        SEEN[site].store(seen, Relaxed);
        FILE.iter().for_each(|file| file.write_all_at(&[seen], site as u64).expect(NOTES));
    }
    original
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
