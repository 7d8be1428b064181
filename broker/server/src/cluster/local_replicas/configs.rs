//! Sends the shards what has changed besides the partitions: configs, and the brokers eligible for an ISR.

use super::{LocalReplicas, ShardStopped};
use controller::{Changes, ClusterImage, ConfigResource, ResourceKind};
use kraft::tiered_topics::log_config;
use model::PartitionKey;
use model::config::{BrokerSettings, TopicConfig};
use runtime::Runtime;
use shard::messages::Message;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

impl<R: Runtime> LocalReplicas<R> {
    /// Sends the brokers eligible for an ISR to the shards, if they have changed.
    pub(super) async fn send_eligible_brokers(&mut self, image: &ClusterImage) -> Result<(), ShardStopped> {
        let eligible = image.brokers().filter(|broker| !broker.fenced && !broker.in_controlled_shutdown);
        let brokers: BTreeMap<_, _> = eligible.map(|broker| (broker.id, broker.epoch)).collect();
        if brokers == *self.brokers {
            return Ok(());
        }
        self.brokers = Arc::new(brokers);
        self.broadcast(|| Message::Brokers(self.brokers.clone())).await
    }

    /// Sends `producer.id.expiration.ms` to the shards, if it has changed.
    pub(super) async fn send_producer_expiration(
        &mut self,
        image: &ClusterImage,
    ) -> Result<(), ShardStopped> {
        let BrokerSettings { node_id, given, .. } = &self.settings;
        let after = image.layers_below(*node_id, given).broker_value("producer.id.expiration.ms");
        let after_ms = after.expect("a config with a default").number().max(0) as u64;
        if std::mem::replace(&mut self.producer_expiration_ms, after_ms) == after_ms {
            return Ok(());
        }
        self.broadcast(|| Message::SetProducerExpiration(after_ms)).await
    }

    async fn broadcast(&self, message: impl Fn() -> Message) -> Result<(), ShardStopped> {
        for shard in 0..self.shards.count() {
            if !self.shards.send(shard, message()).await {
                return Err(ShardStopped);
            }
        }
        Ok(())
    }

    /// Sends new configs for the partitions that are otherwise unchanged. For the others, `assign` sends the
    /// config with the change.
    pub(super) async fn configure(
        &self,
        before: &ClusterImage,
        image: &ClusterImage,
        changes: &Changes,
    ) -> Result<(), ShardStopped> {
        let all = reconfigured(&self.settings, before, image, changes);
        for (key, config) in all.into_iter().filter(|(key, _)| self.held.contains(key)) {
            self.send(key, Message::Configure(key, Box::new(config))).await?;
        }
        Ok(())
    }
}

/// The local partitions whose configs changed and nothing else, with the new configs. The others are excluded
/// because a leader must never apply a new `min.insync.replicas` to an old ISR (`replica`'s `membership`).
pub(super) fn reconfigured(
    settings: &BrokerSettings,
    before: &ClusterImage,
    image: &ClusterImage,
    Changes { configs: changed, partitions, .. }: &Changes,
) -> Vec<(PartitionKey, TopicConfig)> {
    if changed.is_empty() {
        return Vec::new();
    }
    let me = settings.node_id;
    let of_topics = changed.iter().filter(|resource| resource.kind == ResourceKind::Topic);
    let mut names: BTreeSet<&str> = of_topics.map(|resource| &*resource.name).collect();
    // The balancer's state changes often, and is the default of no topic config.
    let differs = |resource: &ConfigResource| {
        let [old, new] = [before, image].map(|it| it.overrides(resource).iter());
        let matters = |(name, _): &(&Arc<str>, _)| !name.starts_with(balancer::PREFIX);
        changed.contains(resource) && !old.filter(matters).eq(new.filter(matters))
    };
    if [ConfigResource::cluster(), ConfigResource::broker(me)].iter().any(differs) {
        names = image.topics().map(|topic| &*topic.name).collect();
    }
    let changed_partitions: BTreeSet<PartitionKey> = partitions.iter().map(|change| change.key).collect();
    let mut found = Vec::new();
    for topic in names.into_iter().filter_map(|name| image.topic_named(name)) {
        let config_now = log_config(image, &topic.name, settings);
        if before.topic(topic.id).is_none() || config_now == log_config(before, &topic.name, settings) {
            continue;
        }
        let held = topic.partitions.iter().filter(|(_, partition)| partition.is_replica(me));
        let same = held.map(|(index, _)| topic.key(*index)).filter(|key| !changed_partitions.contains(key));
        found.extend(same.map(|key| (key, config_now.clone())));
    }
    found
}
