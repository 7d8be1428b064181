//! The rule for a failed fsync, which the real, the simulated and the in-memory disk share: **an fsync
//! succeeds only if every earlier or overlapping fsync of its target has succeeded.**
//!
//! Linux reports a failed writeback once for each descriptor, and not at all to a descriptor that is opened
//! after another has reported it. The pages then count as clean. Without the rule, one task's fsync could
//! succeed for lost data before the task that got the error has failed the log directory.
//!
//! The calls overlap, so that the kernel can combine them. Only their results wait for each other.

use crate::DiskError;
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::task::{Poll, Waker};
use sync::Locked;

/// What an fsync makes durable.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum FsyncTarget {
    /// A file, under any name and through any descriptor.
    File {
        /// The number of its device.
        device: u64,
        /// Its number on that device.
        inode: u64,
    },
    /// A directory. Each fsync must open its own descriptor before it begins.
    Directory(PathBuf),
    /// The whole file system.
    FileSystem,
}

/// The running and the failed fsyncs of one process on one disk.
#[derive(Debug)]
pub struct FsyncResults(Locked<State>);

impl Default for FsyncResults {
    fn default() -> FsyncResults {
        FsyncResults(Locked::new(State::default()))
    }
}

#[derive(Debug, Default)]
struct State {
    begun: u64,
    /// By target and number, each with the tasks that wait for it. Size limit: the calls in progress.
    running: BTreeMap<(FsyncTarget, u64), Vec<Waker>>,
    /// The first error of each target. Size limit: the disk's files and directories.
    failed: BTreeMap<FsyncTarget, DiskError>,
}

/// A call that can take a writeback error from the kernel. If this is dropped, the call counts as not made.
pub struct RunningFsync<'a> {
    results: &'a FsyncResults,
    key: (FsyncTarget, u64),
}

impl FsyncResults {
    /// Records that a call is about to begin.
    pub fn begin(&self, target: FsyncTarget) -> RunningFsync<'_> {
        self.0.with(|state| {
            let key = (target, state.begun);
            state.begun += 1;
            state.running.insert(key.clone(), Vec::new());
            RunningFsync { results: self, key }
        })
    }

    /// Records that a file was created or emptied, so that it has none of the lost data.
    pub fn emptied(&self, file: &FsyncTarget) {
        self.0.with(|state| state.failed.remove(file));
    }
}

impl<'a> RunningFsync<'a> {
    /// Records the kernel's result at once. The future returns the result that the caller may rely on.
    pub fn end(self, result: Result<(), DiskError>) -> impl Future<Output = Result<(), DiskError>> + 'a {
        let (results, (target, number)) = (self.results, self.key.clone());
        let below = results.0.with(|state| {
            if let Err(error) = &result {
                state.failed.entry(target.clone()).or_insert_with(|| error.clone());
            }
            // A later call can take this one's error only through a shared descriptor.
            if matches!(target, FsyncTarget::Directory(_)) { number } else { state.begun }
        });
        drop(self);
        std::future::poll_fn(move |cx| {
            result.clone()?;
            results.0.with(|state| {
                if let Some(error) = state.failed.get(&target) {
                    return Poll::Ready(Err(error.clone()));
                }
                let mut overlapping = state.running.range_mut((target.clone(), 0)..(target.clone(), below));
                let Some((_, waiting)) = overlapping.next() else { return Poll::Ready(Ok(())) };
                waiting.push(cx.waker().clone());
                Poll::Pending
            })
        })
    }
}

impl Drop for RunningFsync<'_> {
    fn drop(&mut self) {
        let waiting = self.results.0.with(|state| state.running.remove(&self.key));
        waiting.into_iter().flatten().for_each(Waker::wake);
    }
}

#[cfg(test)]
#[path = "fsync_results_test.rs"]
mod tests;
