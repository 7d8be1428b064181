//! A monotonic counter for metrics.

use std::sync::atomic::{AtomicU64, Ordering};

/// Counts from zero, wrapping at 2^64. It uses relaxed ordering, so a reader may see two counters change in
/// either order.
#[derive(Debug, Default)]
pub struct Counter(AtomicU64);

impl Counter {
    /// Adds `by`.
    pub fn add(&self, by: u64) {
        self.0.fetch_add(by, Ordering::Relaxed);
    }

    /// The current total.
    pub fn get(&self) -> u64 {
        self.0.load(Ordering::Relaxed)
    }
}

#[cfg(all(test, not(loom)))]
#[path = "counter_test.rs"]
mod tests;
