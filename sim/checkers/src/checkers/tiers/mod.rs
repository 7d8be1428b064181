//! The checkers of tiered storage, and what they know of the bucket.

pub(crate) mod copies;
pub mod remote_objects;
pub mod remote_work;

use super::audits::{Audited, Observation};
use super::{Rule, Seen};
use crate::oracle::bucket::ObjectName;
use bytes::Bytes;
use model::{BrokerId, Offset, PartitionKey};

/// What the harness or an administrator has observed.
#[derive(Clone, Debug)]
pub enum Observed {
    /// The bucket has stored an object with this content.
    Stored(ObjectName, Bytes),
    /// The object that the bucket has just stored has other bytes than were sent.
    Damaged(ObjectName),
    /// The bucket has deleted an object.
    Deleted(ObjectName),
    /// A broker that is about to start has this log start offset in its checkpoint.
    Checkpointed(BrokerId, PartitionKey, Offset),
    /// A request to disable this topic's tiering is about to be sent.
    Disabling(String),
    /// A leader has returned this offset as the last tiered one.
    LastTiered(PartitionKey, Offset),
    /// A rule of [`remote_objects`] was evaluated. The text describes a violation.
    Compared(Rule, Option<String>),
    /// The harness has stopped waiting for the work on the tiers. The state is its last description.
    Settled(Box<remote_work::State>),
}

pub(crate) fn observed<'a>(seen: &Seen<'a>) -> Option<&'a Observed> {
    match seen {
        Seen::Audited(Audited { what: Observation::Tiers(observed), .. }) => Some(observed),
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
