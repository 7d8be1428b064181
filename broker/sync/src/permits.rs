//! A count of the things that are in use, such as connections or requests.

use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

/// Counts its [`Permit`]s. Cheap to clone; all clones share the count.
#[derive(Clone, Debug, Default)]
pub struct Permits(Arc<AtomicUsize>);

impl Permits {
    /// Adds a permit, whatever the count is.
    pub fn take(&self) -> Permit {
        self.0.fetch_add(1, Ordering::Relaxed);
        Permit(self.clone())
    }

    /// The number of permits that have not been dropped.
    pub fn in_use(&self) -> usize {
        self.0.load(Ordering::Relaxed)
    }
}

/// Counts as in use until it is dropped.
#[derive(Debug)]
pub struct Permit(Permits);

impl Drop for Permit {
    fn drop(&mut self) {
        self.0.0.fetch_sub(1, Ordering::Relaxed);
    }
}

#[cfg(all(test, not(loom)))]
#[path = "permits_test.rs"]
mod tests;
