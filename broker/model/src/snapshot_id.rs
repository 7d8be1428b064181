//! The identifier of a metadata snapshot, used by the quorum, in file names and in messages.

use crate::{LeaderEpoch, Offset};
use std::fmt;

/// Identifies the snapshot of all records below `end`, the last of which has `epoch` (KIP-630). Later
/// snapshots compare greater.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SnapshotId {
    /// One past the last record that the snapshot includes.
    pub end: Offset,
    /// The leader epoch of that record.
    pub epoch: LeaderEpoch,
}

impl fmt::Display for SnapshotId {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}-{}", self.end, self.epoch)
    }
}
