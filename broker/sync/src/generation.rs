//! Generation numbers, by which a task finds out that the state on which its work is based has changed.

use std::sync::Arc;
use std::sync::atomic::{AtomicU64, Ordering};

/// The number of the current generation of some state. The state's owner keeps it, and dropping it ends the
/// last generation.
#[derive(Debug, Default)]
pub struct Generations(Arc<AtomicU64>);

impl Generations {
    /// The current generation.
    pub fn current(&self) -> Generation {
        Generation { number: self.0.load(Ordering::SeqCst), current: Some(self.0.clone()) }
    }

    /// Ends the current generation. The owner calls this *before* it changes the state, so work that ends in
    /// a current generation has seen none of the change.
    pub fn advance(&mut self) {
        self.0.fetch_add(1, Ordering::SeqCst);
    }
}

impl Drop for Generations {
    fn drop(&mut self) {
        self.advance();
    }
}

/// One generation of one owner. The default belongs to no owner, and is never current.
#[derive(Clone, Debug, Default)]
pub struct Generation {
    number: u64,
    current: Option<Arc<AtomicU64>>,
}

impl Generation {
    /// The number of its owner's earlier generations.
    pub fn number(&self) -> u64 {
        self.number
    }

    /// Whether the owner has not ended it yet.
    pub fn is_current(&self) -> bool {
        self.current.as_ref().is_some_and(|current| current.load(Ordering::SeqCst) == self.number)
    }
}

impl PartialEq for Generation {
    fn eq(&self, other: &Generation) -> bool {
        let owner = |it: &Generation| it.current.as_ref().map(Arc::as_ptr);
        self.number == other.number && owner(self) == owner(other)
    }
}

impl Eq for Generation {}

#[cfg(all(test, not(loom)))]
#[path = "generation_test.rs"]
mod tests;
