//! Reports a failed sync to every caller that shares the descriptor.
//!
//! Linux reports a writeback error once per open file. Of two overlapping `fdatasync` or `syncfs` calls on
//! one descriptor, one can therefore succeed although its data is lost, and so can every later call.

use rustix::io::{Errno, Result};
use std::sync::Mutex;

/// The error of one descriptor's first failed sync.
#[derive(Debug, Default)]
pub(crate) struct SyncState(Mutex<Option<Errno>>);

impl SyncState {
    /// Blocks until the descriptor's running sync has ended. Then calls `sync`, unless a sync has failed.
    pub(crate) fn run(&self, sync: impl FnOnce() -> Result<()>) -> Result<()> {
        let mut error = self.0.lock().expect("a sync does not panic");
        *error = error.or_else(|| sync().err());
        error.map_or(Ok(()), Err)
    }
}

#[cfg(test)]
#[path = "sync_state_test.rs"]
mod tests;
