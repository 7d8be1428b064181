//! Replication throttling on the follower: delays throttled partitions while the quota is exceeded
//! (`quotas::Throttle`).

use super::Cluster;
use super::session::Plan;
use crate::quotas::Limited;
use crate::quotas::{Quotas, Throttle};
use crate::shard::replica::messages::{CopiedPart, Copy, Position};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use std::collections::BTreeMap;

/// Maximum delay before the throttle is checked again, since it may have been lifted.
const LOOK_AFTER: Duration = Duration::from_secs(1);

/// Throttling state of one replica fetcher.
pub(super) struct Throttling {
    quotas: Quotas,
    /// The leader's last reported high watermarks. A follower that has reached one is about to join the ISR
    /// and is not throttled. Bound: the followed partitions; empty without a throttle.
    committed: BTreeMap<PartitionKey, Offset>,
}

impl Throttling {
    pub(super) fn new(quotas: Quotas) -> Throttling {
        Throttling { quotas, committed: BTreeMap::new() }
    }

    /// Charges the fetched bytes of throttled partitions to the quota.
    pub(super) async fn copied(&mut self, cluster: &Cluster, parts: &[(CopiedPart, Position)], now: Instant) {
        let Some(mut throttle) = follower_throttle(cluster) else { return self.committed.clear() };
        let mut bytes = 0;
        for (part, _) in parts {
            self.committed.insert(part.partition, part.high_watermark);
            if let Copy::Records(records) = &part.found
                && throttle.concerns(part.partition, cluster.settings.node_id)
            {
                bytes += records.len();
            }
        }
        if bytes > 0 {
            throttle.charge(&self.quotas, bytes, now).await;
        }
    }

    /// Delays the lagging throttled partitions while the quota is exceeded.
    pub(super) async fn hold_back(&self, cluster: &Cluster, plan: &mut Plan, now: Instant) {
        let Some(mut throttle) = follower_throttle(cluster) else { return };
        let me = cluster.settings.node_id;
        let is_behind =
            |key, from: Offset| self.committed.get(&key).is_none_or(|committed| from < *committed);
        let concerned = |(key, position): &(PartitionKey, Position)| {
            is_behind(*key, position.from) && throttle.concerns(*key, me)
        };
        let behind: Vec<_> = plan.wanted().filter(concerned).collect();
        if behind.is_empty() {
            return;
        }
        let owed = throttle.charge(&self.quotas, 0, now).await;
        for (key, position) in behind.into_iter().filter(|_| !owed.is_zero()) {
            plan.rest(key, position, now + owed.min(LOOK_AFTER));
        }
    }
}

/// The throttle of this broker's followers, if `follower.replication.throttled.rate` is set.
fn follower_throttle(cluster: &Cluster) -> Option<Throttle> {
    let per_second = cluster.request_settings.load().followed_per_second?;
    Some(Throttle::new(Limited::Followed, per_second, cluster.image.load(), cluster.settings.node_id))
}
