//! Compares the log of a removed replica with the leader's, by their leader epochs (KIP-101, KIP-279).
//!
//! ```text
//! ask the leader for the end of `candidate`'s epoch ─┬─ it has that batch ─▶ the logs diverge after it
//!        ▲                                           └─ it does not ─▶ find an earlier candidate ─┐
//!        └────────────────────────────────────────────────────────────────────────────────────────┘
//! ```

use crate::DivergentRecords;
use model::{EpochEnd, LeaderEpoch, Offset};

/// The state of one comparison.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RemovedComparison {
    /// The end offset of the replica's log.
    end: Offset,
    /// The last batch that the leader may have, as its epoch and end offset.
    candidate: EpochEnd,
    /// The offset from which the leader is known to have later epochs or no records.
    replaced_from: Offset,
}

impl RemovedComparison {
    /// Begins the comparison of a log that ends with the batch `last`.
    pub fn new(last: EpochEnd) -> RemovedComparison {
        RemovedComparison { end: last.end, candidate: last, replaced_from: last.end }
    }

    /// The last batch that the leader may have. The caller asks for the end offset of its epoch.
    pub fn candidate(&self) -> EpochEnd {
        self.candidate
    }

    /// Applies the leader's response, which is `None` if the epoch is newer than all of its own. Returns
    /// `None` if the leader has the candidate. Otherwise the caller finds the last batch whose epoch and end
    /// offset do not exceed the result, and passes it to [`RemovedComparison::continue_from`].
    pub fn leader_responded(&mut self, theirs: Option<EpochEnd>) -> Option<EpochEnd> {
        let EpochEnd { epoch, end } = self.candidate;
        let theirs = theirs.unwrap_or(EpochEnd { epoch: LeaderEpoch(epoch.0.saturating_sub(1)), end });
        if theirs.epoch >= epoch && theirs.end >= end {
            return None;
        }
        if theirs.end < end {
            self.replaced_from = theirs.end;
        }
        Some(EpochEnd { epoch: theirs.epoch.min(epoch), end: theirs.end.min(end) })
    }

    /// Continues with an earlier batch.
    pub fn continue_from(&mut self, batch: EpochEnd) {
        assert!(batch.end <= self.candidate.end && batch != self.candidate, "{batch:?} is not earlier");
        self.candidate = batch;
    }

    /// The records that the leader lacks, if it has all below `common_end`.
    pub fn result(
        &self,
        common_end: Offset,
        high_watermark: Offset,
        is_compacted: bool,
    ) -> Option<DivergentRecords> {
        DivergentRecords::of(common_end..self.end, high_watermark, is_compacted.then_some(self.replaced_from))
    }
}

#[cfg(test)]
#[path = "removed_prop.rs"]
mod properties;
