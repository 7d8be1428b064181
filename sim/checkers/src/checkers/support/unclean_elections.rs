//! Tracks the losses that `unclean.leader.election.enable=true` permits.
//!
//! An election is unclean if the new ISR has no member of the previous one. It may lose committed records.
//! Until the replaced leader learns of it, that leader may also acknowledge and serve records that are then
//! lost.

use model::{BrokerId, LeaderEpoch, PartitionKey, TopicId};
use runtime::Event;
use std::collections::BTreeMap;

/// The unclean elections of a run in which they are enabled.
#[derive(Debug, Default)]
pub(crate) struct UncleanElections {
    partitions: BTreeMap<PartitionKey, Partition>,
    /// Per topic: the number of events so far that may have lost records.
    losses: BTreeMap<TopicId, u32>,
}

#[derive(Debug, Default)]
struct Partition {
    /// The last ISR that was not empty.
    isr: Vec<BrokerId>,
    /// The leader epoch of `isr`.
    isr_epoch: Option<LeaderEpoch>,
    /// The leader epoch of the latest unclean election.
    unclean_epoch: Option<LeaderEpoch>,
    /// The brokers that act as leader, each with its epoch.
    leaders: BTreeMap<i32, LeaderEpoch>,
}

impl UncleanElections {
    /// Processes an event of `broker`. Returns its partition if that may have lost records.
    pub(crate) fn observe(&mut self, broker: i32, event: &Event) -> Option<PartitionKey> {
        let (Event::IsrWritten { partition: key, .. }
        | Event::BecameLeader { partition: key, .. }
        | Event::BecameFollower { partition: key, .. }
        | Event::HighWatermark { partition: key, .. }
        | Event::Acknowledged { partition: key, .. }
        | Event::Served { partition: key, .. }) = event
        else {
            return None;
        };
        let partition = self.partitions.entry(*key).or_default();
        let is_replaced = |leaders: &BTreeMap<i32, LeaderEpoch>, unclean: Option<LeaderEpoch>| {
            leaders.get(&broker).is_some_and(|epoch| Some(*epoch) < unclean)
        };
        let mut may_lose = is_replaced(&partition.leaders, partition.unclean_epoch);
        match event {
            Event::IsrWritten { epoch, members, .. } if !members.is_empty() => {
                may_lose = !partition.isr.is_empty() && members.iter().all(|id| !partition.isr.contains(id));
                if may_lose {
                    partition.unclean_epoch = Some(*epoch);
                }
                partition.isr.clone_from(members);
                partition.isr_epoch = Some(*epoch);
            }
            Event::BecameLeader { epoch, .. } => {
                partition.leaders.insert(broker, *epoch);
                // A controller that is replaced before its write commits reports no election.
                let is_unreported = partition.isr_epoch.is_some_and(|known| known < *epoch);
                if is_unreported && partition.isr.iter().all(|id| id.0 != broker) {
                    (may_lose, partition.unclean_epoch) = (true, Some(*epoch));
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

    /// The topics that may have lost records, each with the number of occasions.
    pub(crate) fn losses(&self) -> &BTreeMap<TopicId, u32> {
        &self.losses
    }
}

#[cfg(test)]
#[path = "unclean_elections_test.rs"]
mod tests;
