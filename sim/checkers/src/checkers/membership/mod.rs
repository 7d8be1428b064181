//! The checkers of the groups whose coordinator assigns through heartbeats.

pub(super) mod deletions;
pub(crate) mod member_commits;
pub(crate) mod one_owner;

use super::Seen;
use super::audits::{Audited, Observation};
use model::Instant;
use std::collections::BTreeSet;

/// A topic and a partition index. Each group has its own topics.
pub type Partition = (String, i32);
pub type Partitions = BTreeSet<Partition>;

/// What a member has sent or received. It has one request at a time, and its ID is unique among all groups.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A heartbeat is about to be sent. The member has given up all partitions but `owned`.
    Sending { owned: Partitions },
    /// The heartbeat got no response, so it may reach the coordinator at any later time.
    Lost,
    /// The heartbeat has succeeded. `assigned` is `None` if the response has no assignment.
    /// `epochs_restart` is whether the group's epochs start again when it converts without members.
    Accepted { instance: Option<String>, epoch: i32, epochs_restart: bool, assigned: Option<Partitions> },
    /// The assignment in that response has a warm-up task.
    Warmup { task: Partition, is_stateful: bool, reports_offsets: bool },
    /// The coordinator has rejected the member's ID or epoch, although it has sent its heartbeats in time
    /// since the observation began.
    Fenced,
    /// The member has got a response that no fault explains, as this text describes.
    Invalid(String),
    /// An OffsetCommit has ended. Each has an offset of its own.
    Commit { epoch: i32, partition: Partition, offset: i64, result: CommitResult },
    /// An administrator is about to send a deletion. Only one is in flight at a time.
    Deleting(Deletion),
    /// That request has ended.
    Deleted(Deletion, CommitResult),
    /// The healthy cluster has returned a committed offset, or -1.
    Fetched { partition: Partition, offset: i64 },
}

/// OffsetDelete for a partition, or with `None` DeleteGroups.
#[derive(Clone, Debug)]
pub struct Deletion {
    /// The start of the names of the group's topics.
    pub topic_prefix: String,
    pub partition: Option<Partition>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum CommitResult {
    Acknowledged,
    Rejected,
    Unknown,
}

/// The member ID, the time of the request and the contents of an observation.
fn observed<'a>(seen: &Seen<'a>) -> Option<(&'a str, Instant, &'a Observed)> {
    match seen {
        Seen::Audited(Audited { began, what: Observation::Membership(member, observed), .. }) => {
            Some((member, *began, observed))
        }
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
