//! The inputs and results of a share-partition.

use model::time::Duration;
use std::collections::BTreeMap;

/// The group's configs that apply to a share-partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Limits {
    /// `share.record.lock.duration.ms`.
    pub lock_duration: Duration,
    /// `share.delivery.count.limit`.
    pub deliveries_max: i16,
    /// `share.partition.max.record.locks`: the offsets from the start offset on that may be in flight.
    pub in_flight_max: i64,
    /// `share.renew.acknowledge.enable`.
    pub may_renew: bool,
}

/// A record batch of the partition's log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct LogBatch {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// False for an empty batch, and for an aborted one under `read_committed`.
    pub is_deliverable: bool,
}

/// How many records a member asks for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Demand {
    /// The number of records.
    pub records: i64,
    /// Whether the member also takes the rest of the last batch.
    pub whole_batches: bool,
}

/// Consecutive offsets that a member has acquired.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acquired {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// The number of deliveries, including this one.
    pub deliveries: i16,
}

/// What a member says about a record, with Kafka's ids.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeType {
    /// The offset has no record.
    Gap = 0,
    /// The member has processed the record.
    Accept = 1,
    /// The record should be delivered again.
    Release = 2,
    /// The record cannot be processed.
    Reject = 3,
    /// The member needs more time.
    Renew = 4,
}

impl AcknowledgeType {
    /// Every type, by ascending id.
    pub const ALL: [AcknowledgeType; 5] = [
        AcknowledgeType::Gap,
        AcknowledgeType::Accept,
        AcknowledgeType::Release,
        AcknowledgeType::Reject,
        AcknowledgeType::Renew,
    ];
}

/// The acknowledgement of consecutive offsets.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Acknowledgement {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// The type.
    pub kind: AcknowledgeType,
}

/// The reason why acknowledgements are rejected.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AcknowledgeError {
    /// The member does not hold the lock of a record.
    NotAcquired,
    /// An offset is beyond the records in flight.
    BeyondInFlight,
    /// The group does not allow renewals.
    RenewDisabled,
}

/// The figures of a share-partition for operators.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct InFlightSummary {
    /// The start offset.
    pub start_offset: i64,
    /// Records that members hold.
    pub acquired: i64,
    /// Records that have been delivered and wait for their next delivery.
    pub released: i64,
    /// The number of those two kinds of records, by delivery count.
    pub by_deliveries: BTreeMap<i16, i64>,
}
