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
//!
//! A reassignment's throttle lists the original replicas as leaders, and Kafka then throttles each of their
//! followers that leaves the ISR. Here it slows only the replicas that are being added. Any other follower is
//! exempt while its topic has such a replica, or if the topic's list of followers names only others.

use super::{QuotaType, Quotas};
use crate::quotas::buckets::BucketKey;
use controller::{ClusterImage, Topic};
use model::config::ThrottledReplicas;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const LEADERS: &str = "leader.replication.throttled.replicas";
const FOLLOWERS: &str = "follower.replication.throttled.replicas";

/// This broker's leader or follower throttle, according to one metadata image.
pub struct Throttle {
    quota_type: QuotaType,
    per_second: f64,
    image: Arc<ClusterImage>,
    me: BrokerId,
    /// The parsed replica lists of the topics that have been looked up.
    replicas: BTreeMap<TopicId, ThrottledReplicas>,
    /// The same for the lists of followers, by follower. An empty list counts as all replicas.
    followers: BTreeMap<(TopicId, BrokerId), ThrottledReplicas>,
    /// The topics to which a reassignment is adding a replica, once they are needed.
    moving: Option<BTreeSet<TopicId>>,
}

impl Throttle {
    /// Creates the throttle of the leader (`QuotaType::LeaderReplication`) or follower
    /// (`QuotaType::FollowerReplication`) side.
    pub fn new(quota_type: QuotaType, per_second: u64, image: Arc<ClusterImage>, me: BrokerId) -> Throttle {
        let (replicas, followers) = (BTreeMap::new(), BTreeMap::new());
        Throttle { quota_type, per_second: per_second as f64, image, me, replicas, followers, moving: None }
    }

    /// Whether the throttle applies to `follower`'s replica of a partition.
    pub fn applies_to(&mut self, key: PartitionKey, follower: BrokerId) -> bool {
        let image = &*self.image;
        let Some(topic) = image.topic(key.topic) else { return false };
        // Check the ISR first: the lists may be long, and most replicas are in sync.
        let Some(partition) =
            topic.partition(key.index).filter(|partition| !partition.isr.contains(&follower))
        else {
            return false;
        };
        let own = if self.quota_type == QuotaType::FollowerReplication { FOLLOWERS } else { LEADERS };
        let own = || listed(image, topic, own, self.me).unwrap_or(ThrottledReplicas::These(BTreeSet::new()));
        if !self.replicas.entry(key.topic).or_insert_with(own).contains(key.index) {
            return false;
        }
        let followers = || listed(image, topic, FOLLOWERS, follower).unwrap_or(ThrottledReplicas::All);
        partition.adding.contains(&follower)
            || (!self.moving.get_or_insert_with(|| topics_adding_replicas(image)).contains(&key.topic)
                && self.followers.entry((key.topic, follower)).or_insert_with(followers).contains(key.index))
    }

    /// Charges `bytes`, and returns the throttle time.
    pub async fn charge(&self, quotas: &Quotas, bytes: usize, now: Instant) -> Duration {
        let key = BucketKey { quota_type: self.quota_type, user: None, client: None };
        quotas.charge(key, self.per_second, bytes, now).await
    }
}

/// The partitions that the topic's config `name` lists for `broker`; `None` if it lists no replica at all.
fn listed(image: &ClusterImage, topic: &Topic, name: &str, broker: BrokerId) -> Option<ThrottledReplicas> {
    let own = image.overrides_of(topic);
    own.get(name).filter(|text| !text.trim().is_empty()).map(|text| ThrottledReplicas::of(text, broker))
}

fn topics_adding_replicas(image: &ClusterImage) -> BTreeSet<TopicId> {
    let is_adding = |key: &PartitionKey| image.partition(*key).is_some_and(|it| !it.adding.is_empty());
    image.partitions_moving().filter(is_adding).map(|key| key.topic).collect()
}

#[cfg(test)]
#[path = "replication_test.rs"]
mod tests;
