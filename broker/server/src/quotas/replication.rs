//! Throttled replication (KIP-73): replicas that catch up leave clients their share of network and disks.
//!
//! ```text
//! leader:   charged with what a follower gets ─▶ until that is made up for it gets nothing of such partitions
//! follower: charged with what it has copied   ─▶ until that is made up for it asks for nothing of them
//! ```
//!
//! It concerns replicas that their topics name, while they are behind: whoever is in sync, or about to be, is waited for by clients. What they
//! copy does not count either; in Kafka it does, so that a throttle below what clients write ends all catching up.

use super::{Limited, Quotas};
use crate::quotas::buckets::Payer;
use controller::ClusterImage;
use model::config::ThrottledReplicas;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionKey, TopicId};
use std::collections::BTreeMap;
use std::sync::Arc;

/// What is throttled on one side of this broker, as one image says.
pub struct Throttle {
    limited: Limited,
    per_second: f64,
    image: Arc<ClusterImage>,
    me: BrokerId,
    /// Of topics that were asked for.
    replicas: BTreeMap<TopicId, ThrottledReplicas>,
}

impl Throttle {
    /// Creates the throttle of the leader (`Limited::Led`) or follower (`Limited::Followed`) side.
    pub fn new(limited: Limited, per_second: u64, image: Arc<ClusterImage>, me: BrokerId) -> Throttle {
        Throttle { limited, per_second: per_second as f64, image, me, replicas: BTreeMap::new() }
    }

    /// Whether it concerns the copy that `follower` makes of a partition.
    pub fn concerns(&mut self, key: PartitionKey, follower: BrokerId) -> bool {
        let Some(topic) = self.image.topic(key.topic) else { return false };
        let list = || {
            let name = match self.limited {
                Limited::Followed => "follower.replication.throttled.replicas",
                _ => "leader.replication.throttled.replicas",
            };
            let own = self.image.overrides_of(topic);
            ThrottledReplicas::of(own.get(name).map_or("", |text| text), self.me)
        };
        // Lists may be long, and most partitions are in sync.
        topic.partitions.get(&key.index).is_some_and(|partition| !partition.isr.contains(&follower))
            && self.replicas.entry(key.topic).or_insert_with(list).contains(key.index)
    }

    /// Charges so many bytes. How long until nothing is owed.
    pub async fn charge(&self, quotas: &Quotas, bytes: usize, now: Instant) -> Duration {
        let payer = Payer { limited: self.limited, user: None, client: None };
        quotas.charge(payer, self.per_second, bytes, now).await
    }
}
