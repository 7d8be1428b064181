//! Tracks the disk of each replica, and which replicas the failure or the loss of a disk affects.

use crate::checkers::Seen;
use crate::checkers::log_dirs::{self, Observed};
use crate::history::Note;
use model::{BrokerId, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// The disk on which each replica was last opened or found. It is empty if brokers have one disk.
#[derive(Debug, Default)]
pub(crate) struct Placement(BTreeMap<(BrokerId, PartitionKey), usize>);

impl Placement {
    pub(crate) fn observe(&mut self, seen: &Seen<'_>) {
        if let Some(&Observed::Placed { broker, partition, disk }) = log_dirs::observed(seen) {
            match disk {
                Some(disk) => self.0.insert((broker, partition), disk),
                None => self.0.remove(&(broker, partition)),
            };
        }
    }

    pub(crate) fn disk(&self, broker: BrokerId, partition: PartitionKey) -> Option<usize> {
        self.0.get(&(broker, partition)).copied()
    }

    /// Whether the replica is on this disk, or its disk is unknown.
    pub(crate) fn may_be_on(&self, disk: usize, broker: BrokerId, partition: PartitionKey) -> bool {
        self.disk(broker, partition).is_none_or(|own| own == disk)
    }
}

/// A disk that was replaced, or that has lost fsynced data because it ignored fsyncs.
#[derive(Clone, Copy)]
pub(crate) struct LostDisk<'a> {
    pub(crate) broker: BrokerId,
    pub(crate) has_lied: bool,
    /// Its logs, with the metadata log. `None` for a node's only disk.
    pub(crate) logs: Option<&'a BTreeSet<PartitionKey>>,
}

impl<'a> LostDisk<'a> {
    pub(crate) fn of(seen: &Seen<'a>) -> Option<LostDisk<'a>> {
        if let Seen::Note(note @ (Note::Wiped { broker } | Note::DiskLied { broker })) = seen {
            let has_lied = matches!(note, Note::DiskLied { .. });
            return Some(LostDisk { broker: BrokerId(*broker), has_lied, logs: None });
        }
        let Observed::DiskLost { broker, has_lied, logs } = log_dirs::observed(seen)? else { return None };
        Some(LostDisk { broker: *broker, has_lied: *has_lied, logs: Some(logs) })
    }

    pub(crate) fn had(self, broker: BrokerId, partition: PartitionKey) -> bool {
        self.broker == broker && self.logs.is_none_or(|logs| logs.contains(&partition))
    }
}
