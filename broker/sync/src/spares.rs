//! A cache of reusable objects, such as buffers, shared between tasks.

#[cfg(loom)]
use loom::sync::Mutex;
#[cfg(not(loom))]
use std::sync::Mutex;

/// A bounded set of unused objects that any task may take.
#[derive(Debug)]
pub struct Spares<T> {
    /// Invariant: at most `kept_max`, the newest last. No object is created or dropped while the lock is
    /// held.
    kept: Mutex<Vec<T>>,
    kept_max: usize,
}

impl<T> Spares<T> {
    /// Creates an empty cache for at most `kept_max` objects, which must not be 0.
    pub fn new(kept_max: usize) -> Spares<T> {
        assert!(kept_max > 0, "kept_max must not be 0");
        Spares { kept: Mutex::new(Vec::with_capacity(kept_max)), kept_max }
    }

    /// Takes the newest object for which `suits` returns true, if any.
    pub fn take(&self, suits: impl Fn(&T) -> bool) -> Option<T> {
        let mut kept = self.kept.lock().expect("nothing panics while holding it");
        let at = kept.iter().rposition(suits)?;
        Some(kept.remove(at))
    }

    /// Adds an object. If the cache is full, drops the oldest.
    pub fn leave(&self, object: T) {
        let mut kept = self.kept.lock().expect("nothing panics while holding it");
        let _first = (kept.len() == self.kept_max).then(|| kept.remove(0));
        kept.push(object);
        drop(kept);
    }
}

#[cfg(all(test, not(loom)))]
#[path = "spares_test.rs"]
mod tests;

#[cfg(all(test, loom))]
#[path = "spares_loom.rs"]
mod loom_tests;
