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
//!
//! The balancer's moves have their own rate and bucket, and need no lists (`balancer::RunningMove`).

use super::{QuotaType, Quotas};
use crate::quotas::BucketKey;
use controller::{ClusterImage, Topic};
use model::config::{Overrides, ThrottledReplicas};
use model::time::Duration;
use model::{BrokerId, CollectByInsert, Instant, PartitionKey, TopicId};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

const LEADERS: &str = "leader.replication.throttled.replicas";
const FOLLOWERS: &str = "follower.replication.throttled.replicas";

/// The rate that applies to a replica.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Limit {
    /// Kafka's throttle.
    Listed,
    Balancer,
}

impl Limit {
    pub const ALL: [Limit; 2] = [Limit::Listed, Limit::Balancer];
}

/// This broker's leader or follower throttles, according to one metadata image.
pub struct Throttle {
    quota_type: QuotaType,
    /// The rate of each [`Limit`] that is in use.
    per_second: [Option<u64>; 2],
    /// The replicas that the balancer is adding, once they are needed.
    balanced: Option<BTreeSet<(PartitionKey, i32)>>,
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
    /// `listed` is Kafka's rate. Returns `None` if no limit is in use.
    pub fn new(
        quota_type: QuotaType,
        listed: Option<u64>,
        image: Arc<ClusterImage>,
        (me, given): (BrokerId, &Overrides),
    ) -> Option<Throttle> {
        let is_balancing = image.partitions_moving().next().is_some()
            && image.broker_defaults().contains_key(balancer::RUNNING_MOVES);
        let balancer = is_balancing.then(|| balancer::Settings::throttle(&image.layers_below(me, given)));
        listed.or(balancer)?;
        let (per_second, replicas, followers) = ([listed, balancer], BTreeMap::new(), BTreeMap::new());
        Some(Throttle {
            quota_type,
            per_second,
            balanced: None,
            image,
            me,
            replicas,
            followers,
            moving: None,
        })
    }

    /// The limit for `follower`'s replica of a partition. An operator's list takes precedence.
    pub fn limit_of(&mut self, key: PartitionKey, follower: BrokerId) -> Option<Limit> {
        let [listed, balancer] = self.per_second.map(|rate| rate.is_some());
        if listed && self.is_listed(key, follower) {
            return Some(Limit::Listed);
        }
        (balancer && self.is_added_by_balancer(key, follower)).then_some(Limit::Balancer)
    }

    fn is_added_by_balancer(&mut self, key: PartitionKey, follower: BrokerId) -> bool {
        let running = || balancer::State::running_moves(self.image.broker_defaults());
        self.image
            .partition(key)
            .is_some_and(|it| it.adding.contains(&follower) && !it.isr.contains(&follower))
            && self
                .balanced
                .get_or_insert_with(|| running().map(|it| (it.partition, it.to)).collect_by_insert())
                .contains(&(key, follower.0))
    }

    fn is_listed(&mut self, key: PartitionKey, follower: BrokerId) -> bool {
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
    pub async fn charge(&self, quotas: &Quotas, limit: Limit, bytes: usize, now: Instant) -> Duration {
        let Some(per_second) = self.per_second[limit as usize] else { return Duration::ZERO };
        let client = (limit == Limit::Balancer).then(|| Arc::from("balancer"));
        let key = BucketKey { quota_type: self.quota_type, user: None, client };
        quotas.charge(key, per_second as f64, bytes, now).await
    }

    /// Charges the bytes of each [`Limit`].
    pub async fn charge_all(&self, quotas: &Quotas, bytes: [usize; 2], now: Instant) {
        for (limit, bytes) in Limit::ALL.into_iter().zip(bytes) {
            if bytes > 0 {
                self.charge(quotas, limit, bytes, now).await;
            }
        }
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
