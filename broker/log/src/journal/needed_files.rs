//! The journal files that one log needs: those with entries above its recovery point.
//!
//! The writer adds a file when it has written an entry, and the log raises the recovery point after each
//! fsync of its segments. Either may come first, because the two run in different tasks.

use model::Offset;
use std::collections::VecDeque;
use std::sync::Arc;
use sync::Locked;

#[derive(Debug, Default)]
struct State {
    /// Entries that end at or below it are not needed.
    recovery_point: Offset,
    /// The number of each needed file and the end offset of the log's last entry in it. Both ascend. Size
    /// limit: the journal's files.
    files: VecDeque<(u64, Offset)>,
    /// Whether [`NeedingLogs`] has the log.
    is_listed: bool,
}

/// The state that a log shares with its tickets and the writer.
#[derive(Clone, Debug)]
pub(super) struct SharedNeeds(Arc<Locked<State>>);

/// The log's side. A log that drops it needs none of its entries, unless they are kept.
#[derive(Debug)]
pub(super) struct NeededFiles {
    shared: SharedNeeds,
    /// Whether the next process needs the entries that remain.
    pub(super) is_kept: bool,
}

impl Default for NeededFiles {
    fn default() -> NeededFiles {
        NeededFiles { shared: SharedNeeds(Arc::new(Locked::new(State::default()))), is_kept: false }
    }
}

impl NeededFiles {
    pub(super) fn share(&self) -> SharedNeeds {
        self.shared.clone()
    }

    /// The lowest file with an entry that ends above `offset`.
    pub(super) fn lowest_above(&self, offset: Offset) -> Option<u64> {
        self.shared.0.with(|state| state.files.iter().find(|(_, end)| *end > offset).map(|(file, _)| *file))
    }

    /// Records that the segments are durable up to `recovery_point`.
    pub(super) fn release(&mut self, recovery_point: Offset) {
        self.shared.0.with(|state| {
            assert!(recovery_point >= state.recovery_point, "{recovery_point} is a step back: {state:?}");
            state.recovery_point = recovery_point;
            state.files.retain(|(_, end)| *end > recovery_point);
        });
    }
}

impl Drop for NeededFiles {
    fn drop(&mut self) {
        if !self.is_kept {
            self.release(Offset(i64::MAX));
        }
    }
}

/// The writer's side. Size limit: the logs that have needed a file since the last [`NeedingLogs::lowest`].
#[derive(Debug, Default)]
pub(super) struct NeedingLogs(Vec<SharedNeeds>);

impl NeedingLogs {
    /// Records that `file` has an entry of `log` that ends at `end`.
    pub(super) fn add(&mut self, log: &SharedNeeds, file: u64, end: Offset) {
        log.0.with(|state| {
            if end <= state.recovery_point {
                return;
            }
            let last = state.files.back().copied();
            assert!(last.is_none_or(|last| last.0 <= file), "file {file} is out of order: {state:?}");
            let end = last.map_or(end, |last| last.1.max(end));
            if last.is_some_and(|last| last.0 == file) {
                state.files.pop_back();
            }
            state.files.push_back((file, end));
            if !std::mem::replace(&mut state.is_listed, true) {
                self.0.push(log.clone());
            }
        });
    }

    /// Whether a log needs `oldest`, which is the journal's oldest file. While the same log does, the answer
    /// takes constant time.
    pub(super) fn need(&mut self, oldest: u64) -> bool {
        let needs = |log: &SharedNeeds| log.0.with(|it| it.files.front().is_some_and(|it| it.0 <= oldest));
        self.0.iter().position(needs).map(|found| self.0.swap(0, found)).is_some()
    }

    /// The lowest file that any log needs.
    pub(super) fn lowest(&mut self) -> Option<u64> {
        let mut lowest = None;
        self.0.retain(|log| {
            log.0.with(|state| {
                let first = state.files.front().map(|(file, _)| *file);
                lowest = lowest.into_iter().chain(first).min();
                state.is_listed = first.is_some();
                state.is_listed
            })
        });
        lowest
    }
}

#[cfg(test)]
#[path = "needed_files_test.rs"]
mod tests;
