//! The last stable offset (KIP-98): `read_committed` consumers read below it, and the cleaner stays below it.
//!
//! It is the first offset of the oldest transaction that has no marker below the high watermark, or else the
//! high watermark. A marker above the high watermark does not count, because a new leader may lack it.
//!
//! ```text
//! offset                                    0   1   2   3          4   5         6
//! batch                                     a   b   a   commit a   c   abort b
//! last stable offset at this high watermark 0   0   0   0          1   1         4
//! ```
//!
//! The producer table has the open transactions. This file adds the history that a high watermark below the
//! log end needs. The two may come from different replays, and a replay that has no snapshot in the remaining
//! segments misses the deleted start of a transaction. The lower of their offsets counts, so that the last
//! stable offset never falls while the high watermark rises.

use crate::{Log, OpenError};
use model::Offset;
use runtime::Disk;
use std::collections::VecDeque;

/// Opening a log records the history of at most this many offsets below the log end, because the high
/// watermark is not known yet.
const OPENED_HISTORY_MAX: i64 = 1 << 20;

/// Capacity that the history keeps when it shrinks.
const CAPACITY_MIN: usize = 64;

/// The markers that have moved the first unstable offset.
#[derive(Clone, Debug, Default)]
pub(crate) struct UnstableHistory {
    /// In the order of both offsets. Size limit: the markers above the high watermark.
    ended: VecDeque<Ended>,
    /// The history has every such marker from this offset on.
    known_from: Offset,
}

/// A transaction that was the oldest open one when it ended.
#[derive(Clone, Copy, Debug)]
struct Ended {
    first: Offset,
    marker: Offset,
}

impl UnstableHistory {
    /// An empty history that records the markers from `known_from` on.
    pub(crate) fn starting_at(known_from: Offset) -> UnstableHistory {
        UnstableHistory { ended: VecDeque::new(), known_from }
    }

    /// The history for a replay from `from` to the log end at `end`.
    pub(crate) fn for_replay(from: Offset, end: Offset) -> UnstableHistory {
        UnstableHistory::starting_at(from.max(end.plus(-OPENED_HISTORY_MAX)))
    }

    /// Records that the marker at `marker` has ended the oldest open transaction, which began at `first`.
    pub(crate) fn record(&mut self, first: Offset, marker: Offset) {
        // The replay after a truncation repeats markers.
        if marker >= self.known_from && self.ended.back().is_none_or(|last| last.marker < marker) {
            // Earlier markers have not moved the first unstable offset past this transaction.
            self.ended.iter_mut().rev().take_while(|it| it.first > first).for_each(|it| it.first = first);
            self.ended.push_back(Ended { first, marker });
        }
    }

    /// Drops the markers at or above `end`.
    pub(crate) fn truncate(&mut self, end: Offset) {
        self.ended.truncate(self.ended.partition_point(|ended| ended.marker < end));
        self.known_from = self.known_from.min(end);
    }

    fn drop_below(&mut self, offset: Offset) {
        self.known_from = self.known_from.max(offset);
        while self.ended.front().is_some_and(|ended| ended.marker < offset) {
            self.ended.pop_front();
        }
        if self.ended.capacity() > 4 * self.ended.len() + CAPACITY_MIN {
            self.ended.shrink_to(2 * self.ended.len());
        }
    }

    /// The first offset of the oldest transaction whose marker is at or above `offset`.
    pub(crate) fn first_ended_from(&self, offset: Offset) -> Option<Offset> {
        Some(self.ended.get(self.ended.partition_point(|ended| ended.marker < offset))?.first)
    }
}

impl<D: Disk> Log<D> {
    /// The last stable offset at `high_watermark`. It stays at the log start offset while a transaction with
    /// deleted records is open.
    ///
    /// `high_watermark` must not be below the one passed to [`Log::restore_unstable`] or
    /// [`Log::forget_unstable`], except after a truncation to a lower offset.
    pub fn last_stable_offset(&self, high_watermark: Offset) -> Offset {
        let ended = self.producer_state.unstable.first_ended_from(high_watermark);
        match ended.into_iter().chain(self.producers().first_open_offset()).min() {
            Some(first) => first.max(self.log_start()).min(high_watermark),
            None => high_watermark,
        }
    }

    /// Frees the memory of the transactions whose markers are below `high_watermark`.
    pub fn forget_unstable(&mut self, high_watermark: Offset) {
        self.producer_state.unstable.drop_below(high_watermark.min(self.end.0));
    }

    /// Prepares a newly opened log for [`Log::last_stable_offset`] from `high_watermark` on. If that offset
    /// is below the producer snapshot, this reads the batch headers from the snapshot before it.
    pub async fn restore_unstable(&mut self, high_watermark: Offset) -> Result<(), OpenError> {
        let from = high_watermark.clamp(self.start, self.end.0);
        if from < self.producer_state.unstable.known_from && self.producers().has_markers() {
            self.producer_state.unstable =
                self.rescan(from..self.end.0, UnstableHistory::starting_at(from)).await?.unstable;
        }
        self.forget_unstable(from);
        Ok(())
    }
}

#[cfg(test)]
#[path = "stable_test.rs"]
mod tests;
