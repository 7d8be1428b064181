//! Epochs: the counters that Kafka uses to detect stale state.
//!
//! Each kind has its own type. They are all plain integers on the wire, and confusing two of them could let a
//! stale leader go unfenced.

use crate::Offset;
use std::fmt;

/// The number of leader elections in a partition or the metadata quorum. Stored in every batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct LeaderEpoch(pub i32);

impl LeaderEpoch {
    /// Kafka's "unknown": a request that carries it is not checked against the current epoch (KIP-320).
    pub const UNKNOWN: LeaderEpoch = LeaderEpoch(-1);

    /// The epoch after this one.
    pub fn next(self) -> LeaderEpoch {
        LeaderEpoch(self.0.checked_add(1).expect("leader epoch overflow"))
    }
}

/// The incarnation of a broker: the offset of its registration record in the metadata log (KIP-631).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct BrokerEpoch(pub i64);

/// The number of changes to a partition's metadata record. AlterPartition uses it as a version.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Default)]
pub struct PartitionEpoch(pub i32);

/// The start of a leader epoch in a log.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EpochStart {
    /// The epoch.
    pub epoch: LeaderEpoch,
    /// The offset of the epoch's first record, or the offset that this record will get.
    pub start: Offset,
}

/// The end of a leader epoch in a log, as OffsetForLeaderEpoch returns it (KIP-101).
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct EpochEnd {
    /// The epoch. It is compared first: the log with the higher last epoch is ahead, and `end` breaks ties.
    pub epoch: LeaderEpoch,
    /// One past the epoch's last record: the start of the next epoch, or the log end offset.
    pub end: Offset,
}

impl fmt::Display for LeaderEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for BrokerEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}

impl fmt::Display for PartitionEpoch {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.0.fmt(f)
    }
}
