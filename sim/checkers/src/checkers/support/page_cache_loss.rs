//! Tracks which power losses and disk failures may have lost acknowledged data from page caches.
//!
//! Data may be lost when `min.insync.replicas` members of a partition's ISR, or all of them, have lost power
//! or their disk since they joined the ISR. A topic tolerates fewer simultaneous losses than that. After a
//! failed write or fsync, it is unknown what part of the page cache reaches the disk. The process exits, and
//! its replicas do not count as copies until they have caught up.
//!
//! The ISR is taken from leaders' events. A broker that has lost data does not count until it rejoins the
//! ISR, which it must first leave because its shutdown was unclean (KIP-966). A leader's log always counts,
//! whatever was lost before. A leader may report an ISR late, so an ISR decided before a broker lost data
//! does not show that the broker has caught up. No loss is counted until a leader has reported an ISR.

use model::{BrokerId, LeaderEpoch, PartitionEpoch, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};

/// The records that a loss of page caches may have destroyed.
#[derive(Debug, Default)]
pub(crate) struct Exposure {
    partitions: BTreeMap<PartitionKey, Copies>,
    /// Per topic: the number of times that too many replicas of a partition had lost data.
    losses: BTreeMap<TopicId, u32>,
}

#[derive(Debug, Default)]
struct Copies {
    /// The epoch of the leader that reported the ISR.
    epoch: LeaderEpoch,
    in_sync: BTreeSet<BrokerId>,
    /// ISR members that have lost their unsynced data.
    lost_data: BTreeSet<BrokerId>,
    /// The latest known partition epoch.
    decided: PartitionEpoch,
    /// Per broker: the latest known partition epoch when it last lost data.
    lost_at: BTreeMap<BrokerId, PartitionEpoch>,
}

impl Exposure {
    /// Records that a controller has written an ISR change.
    pub(crate) fn decided(&mut self, partition: PartitionKey, at: PartitionEpoch) {
        let copies = self.partitions.entry(partition).or_default();
        copies.decided = at.max(copies.decided);
    }

    /// Records the ISR that a leader reports. Reports from earlier leader epochs are ignored.
    pub(crate) fn in_sync(
        &mut self,
        partition: PartitionKey,
        leader: BrokerId,
        epoch: LeaderEpoch,
        as_of: PartitionEpoch,
        members: impl IntoIterator<Item = BrokerId>,
    ) {
        self.decided(partition, as_of);
        let copies = self.partitions.entry(partition).or_default();
        if epoch < copies.epoch {
            return;
        }
        copies.epoch = epoch;
        let members = BTreeSet::from_iter(members);
        copies.lost_data.retain(|broker| members.contains(broker) && copies.in_sync.contains(broker));
        let lost = |broker: &&BrokerId| copies.lost_at.get(broker).is_some_and(|at| *at >= as_of);
        copies.lost_data.extend(members.iter().filter(lost));
        copies.lost_data.remove(&leader);
        copies.in_sync = members;
    }

    /// Records that a broker has lost, or may have lost, its page cache. `min` returns a topic's
    /// `min.insync.replicas`.
    pub(crate) fn cache_lost(
        &mut self,
        broker: BrokerId,
        is_affected: impl Fn(PartitionKey) -> bool,
        min: impl Fn(TopicId) -> usize,
    ) {
        for (key, copies) in self.partitions.iter_mut().filter(|(key, _)| is_affected(**key)) {
            copies.lost_at.insert(broker, copies.decided);
            if !copies.in_sync.contains(&broker) {
                continue;
            }
            copies.lost_data.insert(broker);
            if copies.lost_data == copies.in_sync || copies.lost_data.len() >= min(key.topic) {
                *self.losses.entry(key.topic).or_default() += 1;
            }
        }
    }

    /// Topics that may have lost data.
    pub(crate) fn with_losses(&self) -> impl Iterator<Item = TopicId> {
        self.losses.keys().copied()
    }

    /// The number of times that this topic may have lost data.
    pub(crate) fn losses(&self, topic: TopicId) -> u32 {
        self.losses.get(&topic).copied().unwrap_or(0)
    }
}

#[cfg(test)]
#[path = "page_cache_loss_test.rs"]
mod tests;
