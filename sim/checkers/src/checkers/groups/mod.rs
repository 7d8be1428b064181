//! Invariants on classic consumer groups and committed offsets.

pub(crate) mod committed_offsets;
mod incarnations;
pub(crate) mod owners;
pub(crate) mod skipped_records;

use super::audits::{Audited, Observation};
use super::membership::CommitResult;
use super::{Seen, TopicPartition};

/// What the history cannot record about a group. Only one deletion is in flight at a time.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A member at position `from` got the record at `to`, as after `auto.offset.reset`.
    PositionReset { partition: TopicPartition, from: i64, to: i64 },
    /// OffsetDelete is about to be sent for a partition, or with `None` DeleteGroups.
    Deleting { group: String, partition: Option<TopicPartition> },
    /// That request has ended.
    Deleted { group: String, result: CommitResult },
}

/// The client and the contents of an observation.
fn observed<'a>(seen: &Seen<'a>) -> Option<(&'a str, &'a Observed)> {
    match seen {
        Seen::Audited(Audited { client, what: Observation::ClassicGroup(observed), .. }) => {
            Some((client, observed))
        }
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
