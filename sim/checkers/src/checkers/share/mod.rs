//! The checkers of share groups (KIP-932).

pub(crate) mod dead_letters;
mod records;
pub(crate) mod share_deliveries;
pub(crate) mod share_locks;

use super::Seen;
use super::audits::{Audited, Observation};
use super::membership::{Partition, Partitions};
use model::{BrokerId, Instant};
use std::collections::BTreeMap;

/// Maximum records in a batch of the share group's topics.
pub const BATCH_RECORDS_MAX: u64 = 30;
/// The value that stands for a transaction marker. Members acquire markers like records.
pub const MARKER: u64 = 0;
/// The number of partitions of the group's dead-letter topic.
pub const DEAD_LETTER_PARTITIONS: i32 = 2;

/// A member ID and the ID of the broker at which the member has a share session.
pub type Holder = (String, BrokerId);
/// The acknowledgements of one partition, by offset.
pub type Acknowledgements = BTreeMap<i64, AcknowledgeType>;

/// Kafka's `AcknowledgeType`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeType {
    Accept = 1,
    Release = 2,
    Reject = 3,
    Renew = 4,
}

impl AcknowledgeType {
    fn completes(self) -> bool {
        matches!(self, AcknowledgeType::Accept | AcknowledgeType::Reject)
    }
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeResult {
    Succeeded,
    /// None of the partition's acknowledgements has had an effect.
    Rejected,
    Unknown,
}

/// An acquired offset in a response.
#[derive(Clone, Copy, Debug)]
pub struct Delivery {
    pub offset: i64,
    pub count: i16,
    /// The record's value, which is a time before its produce request. `None` if the response lacks it.
    pub value: Option<u64>,
}

/// What a client of the share group has sent or received. A holder has one request at a time.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A fetch from these partitions is about to be sent. The observation began with its connection.
    Fetching(Holder, Partitions),
    /// Acknowledgements are about to be sent.
    Acknowledging(Holder, Partition, Acknowledgements),
    /// The request that closes the session is about to be sent.
    Closing(Holder),
    /// The request has got a response in its session. The results of its partitions follow.
    Responded(Holder),
    Acknowledged(Holder, Partition, Acknowledgements, AcknowledgeResult),
    Delivered(Holder, Partition, Vec<Delivery>),
    /// The broker has closed the session on request.
    Closed(Holder),
    /// The member has closed the connection of its session.
    Disconnected(Holder),
    /// The start offset has reached `end`. `log` has the values of the deliverable records before it.
    Drained {
        partition: Partition,
        log: BTreeMap<i64, u64>,
        end: i64,
    },
    /// The records of the dead-letter topic, each with its partition, after all partitions were drained.
    DeadLetters {
        have_copies: bool,
        letters: Vec<(i32, ::records::batch::Record)>,
    },
    /// The state of a partition was replaced with one that starts at this offset.
    Reset(Partition, i64),
}

/// The time of the request and the contents of an observation.
fn observed<'a>(seen: &Seen<'a>) -> Option<(Instant, &'a Observed)> {
    match seen {
        Seen::Audited(Audited { began, what: Observation::Share(observed), .. }) => Some((*began, observed)),
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
