//! The default replication factor of new topics, and the growth of the cluster's own topics.
//!
//! Growth is an ordinary reassignment that only adds replicas. A broker that goes offline while it copies is
//! replaced if another can take the replica, and otherwise continues when it returns.

use crate::decision::Decision;
use crate::image::ClusterImage;
use crate::image::broker::Broker;
use crate::image::topic::Partition;
use crate::partitions::election::ElectionRulesCache;
use crate::partitions::partition_change::Election;
use crate::partitions::reassign_partitions;
use crate::settings::Settings;
use balancer::{DECOMMISSIONED, DEFAULT_FACTOR_MAX, Host, Intent, Resizer};
use model::{BrokerId, CollectByInsert, PartitionKey};
use records::metadata::MetadataRecord;

impl ClusterImage {
    /// The registered brokers that no operator has cordoned or decommissioned.
    pub(super) fn usable_brokers(&self) -> impl Iterator<Item = &Broker> {
        let all = self.brokers().map(|broker| &**broker);
        all.filter(|broker| broker.takes_replicas() && !self.is_listed_in(DECOMMISSIONED, broker.id))
    }

    /// The value of `default.replication.factor` if it is unset. A broker that is down counts.
    pub fn default_replication_factor(&self) -> usize {
        self.usable_brokers().take(DEFAULT_FACTOR_MAX).count().max(1)
    }

    /// Whether one of these topics has too few replicas, and a broker can take one.
    pub fn can_grow(&self, topics: &[&str]) -> bool {
        !targets(self, topics).is_empty()
    }
}

/// Starts the reassignments that add replicas to `topics`. The reply is their number.
pub(crate) fn grow(image: &ClusterImage, topics: &[&str], settings: &Settings) -> Decision<usize> {
    let mut rules = ElectionRulesCache::new(image, settings);
    let changes = targets(image, topics).into_iter().filter_map(|(key, replicas)| {
        let (partition, rules) = (image.partition(key)?, rules.for_topic(image.topic(key.topic)?));
        reassign_partitions::towards(image, (key, partition), &replicas, Election::Online, rules)
    });
    let records: Vec<MetadataRecord> = changes.map(MetadataRecord::PartitionChange).collect();
    let count = records.len();
    Decision::prefixes(records, count)
}

/// The partitions that get other replicas, with those replicas.
fn targets(image: &ClusterImage, topics: &[&str]) -> Vec<(PartitionKey, Vec<BrokerId>)> {
    let (mut resizer, mut targets) = (None, Vec::new());
    for topic in topics.iter().filter_map(|name| image.topic_named(name)) {
        if balancer::is_excluded(image.overrides_of(topic).get(balancer::EXCLUDE).map(|it| &**it)) {
            continue;
        }
        for (index, partition) in &topic.partitions {
            let is_short = partition.replication_factor() < DEFAULT_FACTOR_MAX;
            if is_short && partition.leader.is_some() && partition.removing.is_empty() {
                let replicas = target(image, partition, resizer.get_or_insert_with(|| hosts(image)));
                targets.extend(replicas.map(|replicas| (topic.key(*index), replicas)));
            }
        }
    }
    targets
}

fn target(image: &ClusterImage, partition: &Partition, resizer: &mut Resizer) -> Option<Vec<BrokerId>> {
    let stays = |id: &BrokerId| image.broker(*id).is_some() && !image.is_listed_in(DECOMMISSIONED, *id);
    let is_active = |id: &BrokerId| image.broker(*id).is_some_and(|broker| broker.is_active());
    let (stalled, kept): (Vec<BrokerId>, Vec<BrokerId>) =
        partition.replicas.iter().partition(|id| partition.is_copying(**id) && !(stays(id) && is_active(id)));
    let mut ids = Vec::from_iter(kept.iter().map(|id| id.0));
    resizer.grow(&mut ids, DEFAULT_FACTOR_MAX);
    let missing = DEFAULT_FACTOR_MAX.saturating_sub(ids.len());
    let waiting = stalled.into_iter().filter(stays).take(missing);
    let replicas = Vec::from_iter(ids.into_iter().map(BrokerId).chain(waiting));
    let is_same =
        replicas.len() == partition.replicas.len() && replicas.iter().all(|id| partition.is_replica(*id));
    (!is_same).then_some(replicas)
}

fn hosts(image: &ClusterImage) -> Resizer {
    let state = image.balancer_state();
    let hosts = image.brokers().map(|broker| {
        let is_open =
            broker.is_active() && broker.takes_replicas() && state.intent(broker.id.0) == Intent::Serve;
        (broker.id.0, Host { rack: broker.rack.clone(), is_open, replicas: image.replicas_on(broker.id) })
    });
    Resizer(hosts.collect_by_insert())
}

#[cfg(test)]
#[path = "default_factor_test.rs"]
mod tests;
