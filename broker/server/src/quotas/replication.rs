//! Replication throttles (KIP-73): limit the network and disk bandwidth of replicas that are catching up.
//!
//! ```text
//! leader:   charged for bytes sent    ─▶ while over the rate, sends no records of throttled partitions
//! follower: charged for bytes fetched ─▶ while over the rate, does not fetch throttled partitions
//! ```
//!
//! A throttle applies to the replicas that the topic's config lists, while they are out of sync. Producers
//! wait for replicas that are in sync or about to be, so those are not throttled. Their bytes are not charged
//! either. Kafka does charge them, so there a throttle below the produce rate stops all catching up.

use super::{QuotaType, Quotas};
use crate::quotas::buckets::BucketKey;
use controller::ClusterImage;
use model::config::ThrottledReplicas;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionKey, TopicId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// This broker's leader or follower throttle, according to one metadata image.
pub struct Throttle {
    quota_type: QuotaType,
    per_second: f64,
    image: Arc<ClusterImage>,
    me: BrokerId,
    /// The parsed replica lists of the topics that have been looked up.
    replicas: BTreeMap<TopicId, ThrottledReplicas>,
}

impl Throttle {
    /// Creates the throttle of the leader (`QuotaType::LeaderReplication`) or follower
    /// (`QuotaType::FollowerReplication`) side.
    pub fn new(quota_type: QuotaType, per_second: u64, image: Arc<ClusterImage>, me: BrokerId) -> Throttle {
        Throttle { quota_type, per_second: per_second as f64, image, me, replicas: BTreeMap::new() }
    }

    /// Whether the throttle applies to `follower`'s replica of a partition.
    pub fn applies_to(&mut self, key: PartitionKey, follower: BrokerId) -> bool {
        let Some(topic) = self.image.topic(key.topic) else { return false };
        let list = || {
            let name = match self.quota_type {
                QuotaType::FollowerReplication => "follower.replication.throttled.replicas",
                _ => "leader.replication.throttled.replicas",
            };
            let own = self.image.overrides_of(topic);
            ThrottledReplicas::of(own.get(name).map_or("", |text| text), self.me)
        };
        // Check the ISR first: the lists may be long, and most replicas are in sync.
        topic.partitions.get(&key.index).is_some_and(|partition| !partition.isr.contains(&follower))
            && self.replicas.entry(key.topic).or_insert_with(list).contains(key.index)
    }

    /// Charges `bytes`, and returns the throttle time.
    pub async fn charge(&self, quotas: &Quotas, bytes: usize, now: Instant) -> Duration {
        let key = BucketKey { quota_type: self.quota_type, user: None, client: None };
        quotas.charge(key, self.per_second, bytes, now).await
    }
}
