//! Log divergence detection by leader epoch end offsets (KIP-101, KIP-279, KIP-595).
//!
//! An epoch has one leader, so two logs that both have records of an epoch are identical up to the lower of
//! their end offsets for it. A fetch request carries the follower's log end offset and last epoch. If the
//! leader's log does not contain that position, the leader responds with the end offset of that epoch, or of
//! the latest earlier epoch that it knows. The follower truncates to that offset or below.

use model::{EpochEnd, LeaderEpoch, Offset};
use std::ops::Range;

/// Result of validating a fetch position against the leader's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fit {
    /// The logs are identical below the fetch offset.
    Agrees,
    /// The logs diverge, and the follower must truncate. Holds the diverging epoch and its end offset.
    Diverges(EpochEnd),
    /// The position is outside the leader's log, so the logs cannot be compared.
    OutOfRange,
}

/// Validates fetch offset `from` and last fetched epoch `last` against a log that begins at `start`. `known`
/// is the end of that log's latest epoch up to `last`.
///
/// `last` is [`LeaderEpoch::UNKNOWN`] if the fetcher's log is empty or it sent no epoch. Then only the start
/// is checked, and the caller must check the log end.
pub fn fit(from: Offset, last: LeaderEpoch, start: Offset, known: Option<EpochEnd>) -> Fit {
    if from < start {
        return Fit::OutOfRange;
    }
    if last == LeaderEpoch::UNKNOWN {
        return Fit::Agrees;
    }
    match known {
        None => Fit::OutOfRange,
        Some(ours) if ours.epoch < last || ours.end < from => Fit::Diverges(ours),
        Some(_) => Fit::Agrees,
    }
}

/// Offset to which a follower truncates its log, which ends at `end`. `theirs` is the leader's diverging
/// epoch, and `ours` is the follower's latest epoch up to that one. The next fetch may require a further
/// truncation.
pub fn truncation_offset(theirs: EpochEnd, ours: Option<EpochEnd>, end: Offset) -> Offset {
    let agreed = match ours {
        Some(ours) if ours.epoch == theirs.epoch => ours.end.min(theirs.end),
        // The follower lacks the leader's epoch, so the leader has none of the follower's records after
        // `ours`.
        Some(ours) => ours.end,
        None => theirs.end,
    };
    agreed.min(end)
}

/// The last records of a replica, which the leader does not have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct DivergentRecords {
    /// The first offset.
    pub from: Offset,
    /// The replica's log end offset.
    pub end: Offset,
    /// The replica's high watermark, if it proves that the leader lacks committed records.
    pub committed_to: Option<Offset>,
}

impl DivergentRecords {
    /// Classifies `offsets`, unless they are empty.
    ///
    /// A leader that has copied a compacted log does not know the epochs whose batches were all removed. For
    /// such a topic, `replaced_from` is the end offset that the leader has reported, and only committed
    /// records from there on prove a loss.
    pub(crate) fn of(
        offsets: Range<Offset>,
        high_watermark: Offset,
        replaced_from: Option<Offset>,
    ) -> Option<DivergentRecords> {
        let Range { start: from, end } = offsets;
        let lacks_from = replaced_from.map_or(from, |replaced| replaced.max(from));
        let committed_to = Some(high_watermark.min(end)).filter(|to| *to > lacks_from);
        (from < end).then_some(DivergentRecords { from, end, committed_to })
    }
}

#[cfg(test)]
#[path = "divergence_test.rs"]
mod tests;
