//! Tracks the losses that `unclean.leader.election.enable=true` permits.
//!
//! An election is unclean if the new ISR has no member of the previous one. It may lose committed records.
//! Until the replaced leader learns of it, that leader may also acknowledge and serve records that are then
//! lost.
//!
//! The election of the last ISR member is also unclean if that broker has lost its page cache. The controller
//! removes it from the ISR and the ELR when it registers again (KIP-966).
//!
//! No controller reports the ISR of a new partition, or a change that commits after a controller failover. So
//! the ISRs that leaders report count too. They may arrive after later ones.

use model::{BrokerId, LeaderEpoch, PartitionEpoch, PartitionKey, TopicId};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

/// The unclean elections of a run in which they are enabled.
#[derive(Debug, Default)]
pub(crate) struct UncleanElections {
    partitions: BTreeMap<PartitionKey, Partition>,
    /// Per topic: the number of events so far that may have lost records.
    losses: BTreeMap<TopicId, u32>,
}

#[derive(Debug, Default)]
struct Partition {
    /// The reported ISRs that are not empty, each with its leader epoch.
    isrs: BTreeMap<PartitionEpoch, (LeaderEpoch, Vec<BrokerId>)>,
    /// The leader epoch of the latest unclean election.
    unclean_epoch: Option<LeaderEpoch>,
    /// The brokers that act as leader, each with its epoch.
    leaders: BTreeMap<BrokerId, LeaderEpoch>,
    /// The members of the latest ISR that have lost unsynced records, and have not become leader since.
    lost_cache: BTreeSet<BrokerId>,
}

impl Partition {
    /// Records an ISR. Returns whether it reveals an unclean election, just before or just after it.
    fn record_isr(&mut self, at: PartitionEpoch, epoch: LeaderEpoch, members: &[BrokerId]) -> bool {
        if members.is_empty() || self.isrs.contains_key(&at) {
            return false;
        }
        let is_disjoint = |other: &[BrokerId]| members.iter().all(|id| !other.contains(id));
        let previous = self.isrs.range(..at).next_back().filter(|(_, (_, isr))| is_disjoint(isr));
        let next = self.isrs.range(at..).next().filter(|(_, (_, isr))| is_disjoint(isr));
        let unclean = next.map(|(_, (later, _))| *later).or(previous.map(|_| epoch));
        self.unclean_epoch = self.unclean_epoch.max(unclean);
        if self.isrs.range(at..).next().is_none() {
            self.lost_cache.retain(|id| members.contains(id));
        }
        self.isrs.insert(at, (epoch, members.to_vec()));
        unclean.is_some()
    }
}

impl UncleanElections {
    /// Processes an event of `broker`. Returns its partition if that may have lost records.
    pub(crate) fn observe(&mut self, broker: BrokerId, event: &Event) -> Option<PartitionKey> {
        let (Event::IsrWritten { partition: key, .. }
        | Event::InSync { partition: key, .. }
        | Event::BecameLeader { partition: key, .. }
        | Event::BecameFollower { partition: key, .. }
        | Event::HighWatermark { partition: key, .. }
        | Event::Acknowledged { partition: key, .. }
        | Event::Served { partition: key, .. }) = event
        else {
            return None;
        };
        let partition = self.partitions.entry(*key).or_default();
        let is_replaced = |leaders: &BTreeMap<BrokerId, LeaderEpoch>, unclean: Option<LeaderEpoch>| {
            leaders.get(&broker).is_some_and(|epoch| Some(*epoch) < unclean)
        };
        let mut may_lose = is_replaced(&partition.leaders, partition.unclean_epoch);
        match event {
            Event::IsrWritten { epoch, partition_epoch, members, .. }
            | Event::InSync { epoch, partition_epoch, members, .. } => {
                may_lose = partition.record_isr(*partition_epoch, *epoch, members);
            }
            Event::BecameLeader { epoch, .. } => {
                partition.leaders.insert(broker, *epoch);
                // The leader reports its ISR only after this event.
                let latest = partition.isrs.values().rfind(|(known, _)| known <= epoch);
                let is_outside = latest.is_some_and(|(known, isr)| known < epoch && !isr.contains(&broker));
                let is_last_member = latest.is_some_and(|(_, isr)| *isr == [broker]);
                let lost_cache = partition.lost_cache.remove(&broker);
                if is_outside || (is_last_member && lost_cache) {
                    may_lose = true;
                    partition.unclean_epoch = partition.unclean_epoch.max(Some(*epoch));
                }
            }
            Event::BecameFollower { .. } => _ = partition.leaders.remove(&broker),
            _ => {}
        }
        if may_lose {
            *self.losses.entry(key.topic).or_default() += 1;
        }
        may_lose.then_some(*key)
    }

    /// Records that a broker has lost, or may have lost, its page cache. A safe partition loses nothing.
    pub(crate) fn cache_lost(&mut self, broker: BrokerId, is_safe: impl Fn(PartitionKey) -> bool) {
        for (key, partition) in &mut self.partitions {
            let is_member = partition.isrs.values().next_back().is_some_and(|(_, isr)| isr.contains(&broker));
            if is_member && !is_safe(*key) {
                partition.lost_cache.insert(broker);
            }
        }
    }

    /// The topics that may have lost records, each with the number of occasions.
    pub(crate) fn losses(&self) -> &BTreeMap<TopicId, u32> {
        &self.losses
    }
}

#[cfg(test)]
#[path = "unclean_elections_test.rs"]
mod tests;
