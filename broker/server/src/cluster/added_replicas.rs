//! Decides whether a replica that a reassignment is adding may continue the log that this broker has.
//!
//! A broker that is down, or that skips images, can miss the removal of its replica. The leader has then
//! stopped keeping tombstones and transaction markers for it, so the old log could serve deleted or aborted
//! records for ever. It is renamed as any removed log is (`replication::removed_replicas`), and the replica
//! starts empty.
//!
//! Every removal bumps the leader epoch. So a copy is known to be uninterrupted if the broker has seen itself
//! as a replica in each leader epoch. A checkpoint file keeps the latest of those epochs, so that a restart
//! does not repeat the copy. Losing the file only repeats it.

use bytes::Bytes;
use controller::{Partition, PartitionChange};
use model::{BrokerId, LeaderEpoch, PartitionIndex, PartitionKey, TopicId};
use runtime::{Disk, DiskError};
use std::collections::BTreeMap;
use std::path::Path;
use tracing::warn;

/// The file's name in the data directory. After a line with the version, each line has a topic ID, a
/// partition index and a leader epoch.
const FILE: &str = "adding-replicas-checkpoint";
const VERSION: &str = "0";

/// The replicas that reassignments are adding to this broker. Size limit of each map: those replicas.
#[derive(Debug, Default)]
pub(super) struct AddedReplicas {
    /// The leader epoch up to which each copy is known to be uninterrupted.
    epochs: BTreeMap<PartitionKey, LeaderEpoch>,
    /// Whether `epochs` differs from the file.
    is_dirty: bool,
    /// The latest change of each partition whose old log must be renamed before the replica is opened.
    pub(super) outdated: BTreeMap<PartitionKey, PartitionChange>,
}

impl AddedReplicas {
    /// Reads the checkpoint file, if it exists and is valid.
    pub(super) async fn load<D: Disk>(disk: &D) -> AddedReplicas {
        let epochs = match log::read_text(disk, Path::new(FILE)).await {
            Ok(None) => Some(BTreeMap::new()),
            Ok(Some(text)) => decode(&text),
            Err(_) => None,
        };
        if epochs.is_none() {
            warn!(file = FILE, "cannot read a checkpoint file; the replicas being added will start empty");
        }
        AddedReplicas { epochs: epochs.unwrap_or_default(), ..AddedReplicas::default() }
    }

    /// Writes the checkpoint file if it is out of date. The renames that it relies on must be durable.
    pub(super) async fn save<D: Disk>(&mut self, disk: &D) -> Result<(), DiskError> {
        if self.is_dirty {
            log::replace(disk, Path::new(""), FILE, Bytes::from(encode(&self.epochs))).await?;
            self.is_dirty = false;
        }
        Ok(())
    }

    /// Applies a change. Returns whether the replica is being added and may have missed its removal, so that
    /// the caller must call [`AddedReplicas::starts_empty`] or [`AddedReplicas::has_old_log`].
    ///
    /// A copy that a leader change may have interrupted continues unless the topic is compacted, because
    /// replication repairs every other difference.
    pub(super) fn may_be_outdated(
        &mut self,
        change: &PartitionChange,
        me: BrokerId,
        is_compacted: impl FnOnce() -> bool,
    ) -> bool {
        self.outdated.remove(&change.key);
        let Some(after) = change.after.as_ref().filter(|it| it.adding.contains(&me)) else {
            self.is_dirty |= self.epochs.remove(&change.key).is_some();
            return false;
        };
        let is_uninterrupted = |known: &LeaderEpoch| {
            let is_previous = |before: &Partition| {
                before.leader_epoch == *known && before.partition_epoch.0 + 1 == after.partition_epoch.0
            };
            *known == after.leader_epoch || change.before.as_deref().is_some_and(is_previous)
        };
        let known = self.epochs.get(&change.key);
        if after.is_copying(me) && known.is_none_or(|known| !is_uninterrupted(known) && is_compacted()) {
            return true;
        }
        self.set_epoch(change);
        false
    }

    /// Records that the replica is not in this log directory.
    pub(super) fn forget(&mut self, key: PartitionKey) {
        self.outdated.remove(&key);
        self.is_dirty |= self.epochs.remove(&key).is_some();
    }

    /// Records that the replica has no log from before this change.
    pub(super) fn starts_empty(&mut self, change: &PartitionChange) {
        self.set_epoch(change);
    }

    /// Records that the replica has an old log, and returns whether it must be renamed now. Without a leader,
    /// the log stays, because an election may need it, and the replica fetches nothing.
    pub(super) fn has_old_log(&mut self, change: &PartitionChange) -> bool {
        let has_leader = change.after.as_ref().is_some_and(|it| it.leader.is_some());
        if has_leader {
            self.outdated.insert(change.key, change.clone());
        }
        has_leader
    }

    fn set_epoch(&mut self, change: &PartitionChange) {
        if let Some(after) = &change.after {
            self.is_dirty |= self.epochs.insert(change.key, after.leader_epoch) != Some(after.leader_epoch);
        }
    }
}

fn encode(epochs: &BTreeMap<PartitionKey, LeaderEpoch>) -> String {
    let mut text = format!("{VERSION}\n");
    text.extend(epochs.iter().map(|(key, epoch)| format!("{} {} {}\n", key.topic.0, key.index.0, epoch.0)));
    text
}

fn decode(text: &str) -> Option<BTreeMap<PartitionKey, LeaderEpoch>> {
    let (mut lines, mut epochs) = (text.lines(), BTreeMap::new());
    lines.next().filter(|version| *version == VERSION)?;
    for line in lines {
        let mut fields = line.splitn(3, ' ');
        let topic = TopicId(fields.next()?.parse().ok()?);
        let index = PartitionIndex(fields.next()?.parse().ok()?);
        epochs.insert(PartitionKey { topic, index }, LeaderEpoch(fields.next()?.parse().ok()?));
    }
    Some(epochs)
}

#[cfg(test)]
#[path = "added_replicas_test.rs"]
mod tests;
