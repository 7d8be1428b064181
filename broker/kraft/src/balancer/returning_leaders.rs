//! Returns its leaders to a broker soon after its restart, and at once after its maintenance.
//!
//! Kafka waits for the next check of `leader.imbalance.check.interval.seconds`. In a rolling restart, the
//! other brokers then carry the leaders of all restarted ones for up to five minutes.
//!
//! Only the partitions that another broker led at the return are elected, each once. A new active controller
//! treats every broker as if it had just returned.

use balancer::State;
use controller::{ClusterImage, ElectLeaders, ElectionKind};
use model::{BrokerEpoch, BrokerId, CollectByInsert, Instant, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

#[derive(Default)]
pub(super) struct ReturningLeaders {
    /// The brokers that were online and not in maintenance at the last look.
    serving: BTreeMap<BrokerId, BrokerEpoch>,
    /// Those that were online and in maintenance.
    paused: BTreeSet<BrokerId>,
    /// For each of the former, its partitions and the time of their election. Size limit: the partitions.
    waiting: BTreeMap<BrokerId, (Instant, Vec<PartitionKey>)>,
}

impl ReturningLeaders {
    /// `due` is when a broker that has just come online gets its leaders, or `None` if it does not.
    pub(super) fn observe(
        &mut self,
        image: &ClusterImage,
        state: &State,
        due: Option<Instant>,
        now: Instant,
    ) {
        let online = image.brokers().filter(|broker| broker.is_active());
        let (paused, serving): (Vec<_>, Vec<_>) = online.partition(|it| state.maintenance.contains(&it.id.0));
        let mut returned = BTreeMap::new();
        for broker in serving.iter().filter(|broker| self.serving.get(&broker.id) != Some(&broker.epoch)) {
            let due = if self.paused.contains(&broker.id) { Some(now) } else { due };
            returned.extend(due.map(|due| (broker.id, (due, Vec::new()))));
        }
        if !returned.is_empty() {
            for key in image.partitions_led_by_another() {
                let preferred = image.partition(key).and_then(|it| returned.get_mut(&it.replicas[0]));
                preferred.into_iter().for_each(|(_, keys)| keys.push(key));
            }
        }
        self.serving = serving.iter().map(|broker| (broker.id, broker.epoch)).collect_by_insert();
        self.paused = paused.iter().map(|broker| broker.id).collect_by_insert();
        self.waiting.extend(returned);
        self.waiting.retain(|id, (_, keys)| !keys.is_empty() && self.serving.contains_key(id));
    }

    /// The election of at most `limit` partitions whose preferred leader is due and in sync.
    pub(super) fn take_due(
        &mut self,
        image: &ClusterImage,
        now: Instant,
        limit: usize,
    ) -> Option<ElectLeaders> {
        let mut named = Vec::new();
        for (id, (_, keys)) in self.waiting.iter_mut().filter(|(_, (due, _))| *due <= now) {
            keys.retain(|key| {
                let (Some(topic), Some(partition)) = (image.topic(key.topic), image.partition(*key)) else {
                    return false;
                };
                let is_needed = partition.replicas[0] == *id && partition.leader != Some(*id);
                let is_ready = is_needed && partition.isr.contains(id) && named.len() < limit;
                named.extend(is_ready.then(|| (topic.name.to_string(), vec![key.index.0])));
                is_needed && !is_ready
            });
        }
        (!named.is_empty()).then_some(ElectLeaders { kind: ElectionKind::Preferred, partitions: Some(named) })
    }

    /// A partition that is overdue waits for the commit that adds its broker to the ISR.
    pub(super) fn next_deadline(&self, now: Instant) -> Option<Instant> {
        self.waiting.values().map(|(due, _)| *due).filter(|due| *due > now).min()
    }
}
