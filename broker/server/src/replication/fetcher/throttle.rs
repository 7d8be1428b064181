//! Replication throttling on the follower: delays throttled partitions while the quota is exceeded
//! (`quotas::Throttle`).

use super::Cluster;
use super::session::FollowerSession;
use crate::quotas::{Limit, QuotaType, Quotas, Throttle};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use shard::messages::replica::{FetchPosition, ReplicatedPart, ReplicatedPayload};
use std::collections::BTreeMap;

/// Maximum delay before the throttle is checked again, since it may have been lifted.
const RECHECK_INTERVAL: Duration = Duration::from_secs(1);

/// Throttling state of one replica fetcher.
pub(super) struct FollowerThrottle {
    quotas: Quotas,
    /// The leader's last reported high watermarks. A follower that has reached one is about to join the ISR
    /// and is not throttled. Size limit: the followed partitions; empty without a throttle.
    committed: BTreeMap<PartitionKey, Offset>,
}

impl FollowerThrottle {
    pub(super) fn new(quotas: Quotas) -> FollowerThrottle {
        FollowerThrottle { quotas, committed: BTreeMap::new() }
    }

    /// Charges the fetched bytes of throttled partitions to the quota.
    pub(super) async fn record_fetched(
        &mut self,
        cluster: &Cluster,
        parts: &[(ReplicatedPart, FetchPosition)],
        now: Instant,
    ) {
        let Some(mut throttle) = follower_throttle(cluster) else { return self.committed.clear() };
        let mut bytes = [0; 2];
        for (part, _) in parts {
            self.committed.insert(part.partition, part.high_watermark);
            if let ReplicatedPayload::Records(records) = &part.found
                && let Some(limit) = throttle.limit_of(part.partition, cluster.settings.node_id)
            {
                bytes[limit as usize] += records.len();
            }
        }
        throttle.charge_all(&self.quotas, bytes, now).await;
    }

    /// Delays the lagging throttled partitions while the quota is exceeded.
    pub(super) async fn delay_throttled(
        &self,
        cluster: &Cluster,
        session_state: &mut FollowerSession,
        now: Instant,
    ) {
        let Some(mut throttle) = follower_throttle(cluster) else { return };
        let me = cluster.settings.node_id;
        let is_behind =
            |key, from: Offset| self.committed.get(&key).is_none_or(|committed| from < *committed);
        let mut behind: [Vec<(PartitionKey, FetchPosition)>; 2] = Default::default();
        for (key, position) in session_state.assigned().filter(|(key, it)| is_behind(*key, it.from)) {
            throttle
                .limit_of(key, me)
                .into_iter()
                .for_each(|limit| behind[limit as usize].push((key, position)));
        }
        for (limit, behind) in Limit::ALL.into_iter().zip(behind) {
            if behind.is_empty() {
                continue;
            }
            let owed = throttle.charge(&self.quotas, limit, 0, now).await;
            for (key, position) in behind.into_iter().filter(|_| !owed.is_zero()) {
                session_state.delay(key, position, now + owed.min(RECHECK_INTERVAL));
            }
        }
    }
}

/// The throttle of this broker's followers, if a limit is in use.
fn follower_throttle(cluster: &Cluster) -> Option<Throttle> {
    let (listed, settings) = (cluster.request_settings.load().followed_per_second, &cluster.settings);
    Throttle::new(
        QuotaType::FollowerReplication,
        listed,
        cluster.image.load(),
        (settings.node_id, &settings.given),
    )
}
