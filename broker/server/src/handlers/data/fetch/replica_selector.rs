//! Selects the preferred read replica for a consumer: one in its rack (KIP-392), unless that replica lags.

use controller::ClusterImage;
use model::{BrokerId, Offset, PartitionKey};
use std::cmp::Reverse;

/// Returns the most caught-up of the eligible `followers` in `rack`. Returns `None` if there is none, or if
/// the leader is in that rack.
pub(crate) fn nearest(
    image: &ClusterImage,
    leader: BrokerId,
    rack: &str,
    followers: &[(BrokerId, Offset)],
) -> Option<BrokerId> {
    let is_in_rack = |id: BrokerId| {
        let broker = image.broker(id).filter(|broker| !broker.fenced);
        broker.is_some_and(|broker| broker.rack.as_deref() == Some(rack))
    };
    if followers.is_empty() || is_in_rack(leader) {
        return None;
    }
    let in_rack = followers.iter().filter(|(id, _)| is_in_rack(*id));
    in_rack.max_by_key(|(id, end)| (*end, Reverse(*id))).map(|(id, _)| *id)
}

/// Whether follower `me` may get no new records for a long time, because it is out of the ISR or its leader
/// is in `lost`. A caught-up consumer should then return to the leader, which redirects only to in-sync
/// replicas.
pub(crate) fn is_stale_follower(
    image: &ClusterImage,
    me: BrokerId,
    partition: PartitionKey,
    lost: &[BrokerId],
) -> bool {
    image.partition(partition).is_some_and(|known| {
        !known.isr.contains(&me) || known.leader.is_some_and(|leader| lost.contains(&leader))
    })
}

#[cfg(test)]
#[path = "replica_selector_test.rs"]
mod tests;
