//! Each fsync of a directory opens its own descriptor, and Linux does not report a writeback error to a
//! descriptor that is opened after another one has reported it. So one task's fsync could succeed before the
//! task that got the error has stopped the node.

use rustix::io::{Errno, Result};
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, MutexGuard};

/// The running and the failed fsyncs of the directories of one tree.
#[derive(Debug, Default)]
pub(crate) struct DirSyncs {
    state: Mutex<State>,
    ended: Condvar,
}

#[derive(Debug, Default)]
struct State {
    started: u64,
    /// The directory of each running fsync, in the order of their starts.
    running: BTreeMap<u64, PathBuf>,
    /// The first error of each directory.
    failed: BTreeMap<PathBuf, Errno>,
}

impl DirSyncs {
    /// Calls `sync`, whose descriptor must already be open. Then blocks until the earlier fsyncs of `dir`
    /// have ended, and returns the first error of all. The calls overlap, so the kernel can combine them.
    pub(crate) fn run(&self, dir: &Path, sync: impl FnOnce() -> Result<()>) -> Result<()> {
        let mut state = self.lock();
        let number = state.started;
        state.started += 1;
        state.running.insert(number, dir.to_owned());
        drop(state);

        let synced = sync();

        let mut state = self.lock();
        state.running.remove(&number);
        if let Err(errno) = synced {
            state.failed.entry(dir.to_owned()).or_insert(errno);
        }
        self.ended.notify_all();
        let has_earlier = |state: &mut State| state.running.range(..number).any(|(_, other)| other == dir);
        let state = self.ended.wait_while(state, has_earlier).expect("no holder panics");
        state.failed.get(dir).copied().map_or(Ok(()), Err)
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no holder panics")
    }
}

#[cfg(test)]
#[path = "dir_syncs_test.rs"]
mod tests;
