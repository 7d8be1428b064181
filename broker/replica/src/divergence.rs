//! Log divergence detection by leader epoch end offsets (KIP-101, KIP-279, KIP-595).
//!
//! An epoch has one leader, so two logs that both have records of an epoch are identical up to the lower of
//! their end offsets for it. A fetch request carries the follower's log end offset and last epoch. If the
//! leader's log does not contain that position, the leader responds with the end offset of that epoch, or of
//! the latest earlier epoch that it knows. The follower truncates to that offset or below.

use model::{EpochEnd, LeaderEpoch, Offset};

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

#[cfg(test)]
#[path = "divergence_test.rs"]
mod tests;
