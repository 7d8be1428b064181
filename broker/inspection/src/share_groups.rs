//! The records that a share group has in flight.

use serde::{Deserialize, Serialize};

/// The records in flight in the partitions from which a share group's members fetch.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ShareGroupInFlight {
    /// The partitions, in no particular order.
    pub partitions: Vec<PartitionInFlight>,
    /// The brokers that did not respond. The partitions that they lead are missing.
    pub silent: Vec<i32>,
}

/// The records in flight in one partition, according to its leader.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct PartitionInFlight {
    /// The topic name.
    pub topic: String,
    /// The partition index.
    pub partition: i32,
    /// Records that members hold.
    pub acquired: i64,
    /// Records that have been delivered and wait for their next delivery.
    pub released: i64,
    /// Each delivery count of those records, in ascending order, with its number of records.
    pub by_deliveries: Vec<(i16, i64)>,
}
