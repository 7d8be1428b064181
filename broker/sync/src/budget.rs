//! A limit shared by several tasks, such as bytes in flight or bytes cached.

#[cfg(loom)]
use loom::sync::atomic::{AtomicU64, Ordering};
#[cfg(not(loom))]
use std::sync::atomic::{AtomicU64, Ordering};

/// Tracks charged amounts (bytes, requests) under a limit. The total never exceeds the limit, even with
/// concurrent charges. A charge that does not fit is rejected in full.
///
/// It uses relaxed ordering and synchronizes no other memory, so the resources themselves must be passed by
/// other means.
#[derive(Debug)]
pub struct Budget {
    /// At most `limit`, always.
    used: AtomicU64,
    limit: u64,
}

impl Budget {
    /// A budget of `limit`, all of it free.
    pub fn new(limit: u64) -> Budget {
        Budget { used: AtomicU64::new(0), limit }
    }

    /// Charges `amount` if all of it is free, and returns whether it did. Zero always fits.
    #[must_use]
    pub fn try_charge(&self, amount: u64) -> bool {
        let taken = self.used.fetch_update(Ordering::Relaxed, Ordering::Relaxed, |used| {
            used.checked_add(amount).filter(|used| *used <= self.limit)
        });
        taken.is_ok()
    }

    /// Releases `amount`. Panics if that is more than is charged, because such a bug in the caller would make
    /// the limit ineffective.
    pub fn release(&self, amount: u64) {
        let before = self.used.fetch_sub(amount, Ordering::Relaxed);
        assert!(before >= amount, "released {amount} of a budget with {before} charged");
    }

    /// How much is charged now.
    pub fn used(&self) -> u64 {
        self.used.load(Ordering::Relaxed)
    }

    /// The limit.
    pub fn limit(&self) -> u64 {
        self.limit
    }
}

#[cfg(all(test, not(loom)))]
#[path = "budget_test.rs"]
mod tests;

#[cfg(all(test, loom))]
#[path = "budget_loom.rs"]
mod loom_tests;
