//! ISR maintenance for the partitions that a shard leads: lagging followers, broker changes and the
//! controller's responses.

use super::messages::IsrChangeResult;
use crate::Shard;
use model::{BrokerEpoch, BrokerId, Instant, PartitionKey};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;

impl<R: Runtime> Shard<R> {
    /// Reports a led partition's ISR as an event, if it has changed.
    pub(crate) fn observe_isr(&mut self, key: PartitionKey) {
        let event = self.partitions.get_mut(&key).and_then(|partition| partition.isr_event());
        if let Some(event) = event {
            self.rt.report(event);
        }
    }

    pub fn tick(&mut self, now: Instant) {
        let Some(watched) = self.isr_checks.take_due(now) else { return };
        for key in watched {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let Ok(leader) = partition.leader_mut() else { continue };
            let step = leader.tick(now);
            if !leader.is_idle() {
                self.isr_checks.watch(key);
            }
            if step != replica::Step::default() {
                self.offsets_changed(key, step);
            }
        }
        self.remove_ended_handovers(now);
        self.acknowledge_after_pause();
    }

    /// Whether this broker leads the partition and is out of contact with all other ISR members.
    pub fn is_isolated(&self, key: PartitionKey) -> bool {
        let leader = self.partitions.get(&key).and_then(|partition| partition.leader().ok());
        leader.is_some_and(|leader| leader.is_isolated(self.rt.now(), self.isr_checks.silent_after()))
    }

    /// Updates the brokers that are eligible for an ISR.
    pub(crate) fn set_eligible_brokers(&mut self, brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>) {
        self.isr_checks.set_brokers(brokers);
        let now = self.rt.now();
        let led = self.partitions.iter_mut().filter_map(|(key, partition)| {
            let eligible = |id, broker_epoch| self.isr_checks.is_eligible(id, broker_epoch);
            Some((*key, partition.leader_mut().ok()?.brokers_changed(eligible, now)))
        });
        for (key, step) in led.filter(|(_, step)| *step != replica::Step::default()).collect::<Vec<_>>() {
            self.offsets_changed(key, step);
        }
        let needing_tick = self.partitions.iter().filter(|(_, partition)| partition.needs_tick());
        needing_tick.for_each(|(key, _)| self.isr_checks.watch(*key));
        if self.delayed.is_deleting() {
            // DeleteRecords requests stop waiting for a fenced broker.
            let all: Vec<PartitionKey> = self.partitions.keys().copied().collect();
            all.into_iter().for_each(|key| self.offsets_changed(key, replica::Step::default()));
        }
    }

    pub(crate) fn handle_alter_partition_result(&mut self, altered: &IsrChangeResult) {
        let now = self.rt.now();
        let Some(partition) = self.partitions.get_mut(&altered.partition) else { return };
        let Ok(leader) = partition.leader_mut() else { return };
        let step = leader.proposal_completed(altered.partition_epoch, &altered.result, now);
        self.offsets_changed(altered.partition, step);
    }
}
