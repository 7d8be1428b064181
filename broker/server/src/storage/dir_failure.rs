//! Log directory failure: after a failed fsync or write, nothing more may be written.
//!
//! There is one directory, so there is one flag. The task that hits the error sets it, every writer checks
//! it, and the broker then exits. It is never cleared within a process.

use runtime::Fence;
use std::sync::Arc;
use tokio::sync::SetOnce;

/// The failure flag of the log directory. Cheap to clone; all clones share it.
#[derive(Clone, Debug)]
pub struct Fences {
    /// Wakes waiters in arrival order. A `watch` channel's order varies between processes, which would make
    /// simulations nondeterministic.
    up: Arc<SetOnce<Fence>>,
}

impl Fences {
    /// Creates the flag for a healthy directory.
    pub fn new() -> Fences {
        Fences { up: Arc::new(SetOnce::new()) }
    }

    /// Marks the directory as failed. Returns true for the first failure, whose reason is the one kept.
    pub fn fence(&self, why: Fence) -> bool {
        self.up.set(why).is_ok()
    }

    /// Whether the directory has failed.
    pub fn is_fenced(&self) -> bool {
        self.up.initialized()
    }

    /// Waits until the directory fails, and returns the reason.
    pub async fn fenced(&self) -> Fence {
        *self.up.wait().await
    }
}

impl Default for Fences {
    fn default() -> Fences {
        Fences::new()
    }
}
