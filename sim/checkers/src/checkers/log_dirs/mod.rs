//! The checkers of brokers with several disks. Disks are numbered as on their machine.

pub(crate) mod offline_dirs;
pub mod replica_dirs;

use super::audits::{Audited, Observation};
use super::{Rule, Seen};
use model::{BrokerId, LogEnd, Offset, PartitionKey};
use std::collections::BTreeSet;

/// What the harness or an administrator has observed.
#[derive(Clone, Debug)]
pub enum Observed {
    /// A replica was opened on this disk, or is there before a start. `None` if the disk ignores fsyncs.
    Placed { broker: BrokerId, partition: PartitionKey, disk: Option<usize> },
    /// The offsets of one of several logs that a replica has before a start. The broker chooses one.
    Duplicate { broker: BrokerId, partition: PartitionKey, disk: usize, start: Offset, end: LogEnd },
    /// The broker opens a log while that of an earlier replica is still on another disk, which may hang.
    /// The earlier log keeps its role and reports events until that disk has applied the removal.
    SecondLog { broker: BrokerId, partition: PartitionKey },
    /// The broker has reported the failure of the directory on this disk, or has started without the disk.
    Offline { broker: BrokerId, disk: usize },
    /// One of several disks was replaced, or has lost fsynced data. `logs` includes the metadata log.
    DiskLost { broker: BrokerId, has_lied: bool, logs: BTreeSet<PartitionKey> },
    /// The broker has begun to write to this file of an offline directory.
    OfflineWrite { broker: BrokerId, path: String },
    /// A fault of this disk has begun, or with `None` has healed.
    DiskFault { broker: BrokerId, disk: Option<usize> },
    /// An AlterReplicaLogDirs request for this disk was sent, or got its response.
    MoveRequested { broker: BrokerId, partition: PartitionKey, disk: usize, outcome: MoveOutcome },
    /// A rule of [`replica_dirs`] was evaluated. The text describes a violation.
    Compared(Rule, Option<String>),
    /// No broker has a move left.
    MovesEnded,
}

/// The state of a request for a move.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MoveOutcome {
    Accepted,
    Rejected,
    /// The request was sent. Until a response arrives, it may take effect at any time.
    Pending,
}

pub(crate) fn observed<'a>(seen: &Seen<'a>) -> Option<&'a Observed> {
    match seen {
        Seen::Audited(Audited { what: Observation::LogDirs(observed), .. }) => Some(observed),
        _ => None,
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
