//! Which power cuts and failures of disks may have taken something that page caches held: those by which as many in-sync replicas of
//! a partition as `min.insync.replicas` asks for, or all of them, have lost their power or their disk since they were taken into the
//! ISR. A topic survives fewer at a time than it has everything wait for. After a failed write or sync nobody knows what of a page
//! cache will reach the disk: the process ends, and its replicas are no copies until they have everything again.
//!
//! Who is in sync is what leaders tell. Of a broker that has lost something nothing is counted until it is taken in anew: it
//! leaves the ISR before that, as it was not stopped in order (KIP-966). What a leader has is what counts from then on, whatever was
//! lost. A leader may tell of it late: what was decided before a
//! broker lost something says nothing of what it has since. Without any word of a leader nothing is counted.

use model::{LeaderEpoch, PartitionEpoch, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};

/// See the file's header.
#[derive(Debug, Default)]
pub(crate) struct Exposure {
    partitions: BTreeMap<PartitionKey, Copies>,
    /// How often too many copies of a partition had lost something, by topic.
    losses: BTreeMap<TopicId, u32>,
}

#[derive(Debug, Default)]
struct Copies {
    /// Of the leader that told.
    epoch: LeaderEpoch,
    in_sync: BTreeSet<i32>,
    /// Those of them that have lost what they had not synced.
    without: BTreeSet<i32>,
    /// The latest change of the partition that was decided.
    decided: PartitionEpoch,
    /// Which one that was when a broker lost something last.
    lost_at: BTreeMap<i32, PartitionEpoch>,
}

impl Exposure {
    /// A controller has decided who is in sync.
    pub(crate) fn decided(&mut self, partition: PartitionKey, at: PartitionEpoch) {
        let copies = self.partitions.entry(partition).or_default();
        copies.decided = at.max(copies.decided);
    }

    /// The leader of a partition tells who is in sync. Who learns late that it led in an earlier epoch is not heard.
    pub(crate) fn in_sync(
        &mut self,
        partition: PartitionKey,
        (leader, epoch): (i32, LeaderEpoch),
        as_of: PartitionEpoch,
        members: impl Iterator<Item = i32>,
    ) {
        self.decided(partition, as_of);
        let copies = self.partitions.entry(partition).or_default();
        if epoch < copies.epoch {
            return;
        }
        copies.epoch = epoch;
        let members: BTreeSet<i32> = members.collect();
        copies.without.retain(|broker| members.contains(broker) && copies.in_sync.contains(broker));
        let lost = |broker: &&i32| copies.lost_at.get(broker).is_some_and(|at| *at >= as_of);
        copies.without.extend(members.iter().filter(lost));
        copies.without.remove(&leader);
        copies.in_sync = members;
    }

    /// A broker has lost what its page cache held, or may have. `min`: a topic's `min.insync.replicas`.
    pub(crate) fn cache_lost(&mut self, broker: i32, min: impl Fn(TopicId) -> usize) {
        self.partitions.values_mut().for_each(|copies| _ = copies.lost_at.insert(broker, copies.decided));
        let of_broker = |(_, copies): &(&PartitionKey, &mut Copies)| copies.in_sync.contains(&broker);
        for (key, copies) in self.partitions.iter_mut().filter(of_broker) {
            copies.without.insert(broker);
            if copies.without == copies.in_sync || copies.without.len() >= min(key.topic) {
                *self.losses.entry(key.topic).or_default() += 1;
            }
        }
    }

    /// Topics of which something may have been lost.
    pub(crate) fn with_losses(&self) -> impl Iterator<Item = TopicId> {
        self.losses.keys().copied()
    }

    /// How often something of this topic may have been lost.
    pub(crate) fn losses(&self, topic: TopicId) -> u32 {
        self.losses.get(&topic).copied().unwrap_or(0)
    }
}

#[cfg(test)]
#[path = "exposure_test.rs"]
mod tests;
