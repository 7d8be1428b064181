//! ISR maintenance for the partitions that a shard leads: lagging followers, broker changes and the
//! controller's responses.
//!
//! Most partitions are idle and cost nothing. The periodic tick visits only those where an ISR member lags or
//! a follower is about to join.

use super::messages::IsrChangeResult;
use crate::shard::{Shard, TICK_EVERY};
use crate::support::idle_fetch_wait::idle_fetch_wait;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, PartitionKey};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;

/// Time past the fetch wait after which followers that have not fetched count as out of contact.
const ISOLATED_AFTER: Duration = Duration::from_secs(3);

impl<R: Runtime> Shard<R> {
    /// Time of the next tick; `None` while no partition needs one and the purgatory is empty.
    pub(crate) fn tick_due(&self) -> Option<Instant> {
        (!self.needs_tick.is_empty() || self.purgatory.delayed() > 0).then_some(self.next_tick)
    }

    /// Reports a led partition's ISR as an event, if it has changed.
    pub(crate) fn observe_isr(&mut self, key: PartitionKey) {
        let event = self.partitions.get_mut(&key).and_then(|partition| partition.isr_event());
        if let Some(event) = event {
            self.rt.report(event);
        }
    }

    pub(crate) fn tick(&mut self, now: Instant) {
        if now < self.next_tick {
            return;
        }
        self.next_tick = now + TICK_EVERY;
        for key in std::mem::take(&mut self.needs_tick) {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let Ok(leader) = partition.leader_mut() else { continue };
            let step = leader.tick(now);
            if !leader.is_idle() {
                self.needs_tick.insert(key);
            }
            if step != replica::Step::default() {
                self.offsets_changed(key, step);
            }
        }
        self.remove_ended_handovers(now);
        self.acknowledge_after_pause();
    }

    /// Whether this broker leads the partition and is out of contact with all other ISR members.
    pub(crate) fn is_isolated(&self, key: PartitionKey) -> bool {
        let leader = self.partitions.get(&key).and_then(|partition| partition.leader().ok());
        leader.is_some_and(|leader| leader.is_isolated(self.rt.now(), self.silent_after()))
    }

    /// Followers whose last fetch was before this time are out of contact.
    pub(crate) fn silent_before(&self, now: Instant) -> Instant {
        let after = u64::try_from(self.silent_after().as_nanos()).unwrap_or(u64::MAX);
        Instant(now.0.saturating_sub(after))
    }

    fn silent_after(&self) -> Duration {
        ISOLATED_AFTER + idle_fetch_wait(&self.settings, self.brokers.len())
    }

    /// Updates the brokers that are eligible for an ISR.
    pub(crate) fn set_eligible_brokers(&mut self, brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>) {
        self.brokers = brokers.clone();
        let now = self.rt.now();
        self.for_each_leader(|leader| {
            let eligible = |id, broker_epoch: Option<BrokerEpoch>| is_eligible(&brokers, id, broker_epoch);
            leader.brokers_changed(eligible, now)
        });
        let needing_tick = self.partitions.iter().filter(|(_, partition)| partition.needs_tick());
        self.needs_tick.extend(needing_tick.map(|(key, _)| *key));
        if self.deleting_until.is_some() {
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

    /// Applies an input to every partition that this shard leads.
    fn for_each_leader(&mut self, input: impl Fn(&mut replica::Leader) -> replica::Step) {
        let led = self.partitions.iter_mut().filter_map(|(key, partition)| {
            let step = input(partition.leader_mut().ok()?);
            Some((*key, step))
        });
        let steps: Vec<(PartitionKey, replica::Step)> =
            led.filter(|(_, step)| *step != replica::Step::default()).collect();
        for (key, step) in steps {
            self.offsets_changed(key, step);
        }
    }
}

/// Whether a broker may be in an ISR, given the broker epoch of its last fetch.
pub(crate) fn is_eligible(
    brokers: &BTreeMap<BrokerId, BrokerEpoch>,
    id: BrokerId,
    broker_epoch: Option<BrokerEpoch>,
) -> bool {
    brokers.get(&id).is_some_and(|known| broker_epoch.is_none_or(|broker_epoch| broker_epoch == *known))
}
