//! Which replica a consumer had better fetch from: one that stands in its rack (KIP-392), unless that is left behind.

use controller::ClusterImage;
use model::{BrokerId, Offset, PartitionKey};
use std::cmp::Reverse;

/// Of the followers that could serve a consumer in `rack` the one there that is furthest; none where none is there, or the
/// leader is there itself.
pub(crate) fn nearest(
    image: &ClusterImage,
    leader: BrokerId,
    rack: &str,
    followers: &[(BrokerId, Offset)],
) -> Option<BrokerId> {
    let is_there = |id: BrokerId| {
        let broker = image.broker(id).filter(|broker| !broker.fenced);
        broker.is_some_and(|broker| broker.rack.as_deref() == Some(rack))
    };
    if followers.is_empty() || is_there(leader) {
        return None;
    }
    let there = followers.iter().filter(|(id, _)| is_there(*id));
    there.max_by_key(|(id, end)| (*end, Reverse(*id))).map(|(id, _)| *id)
}

/// Whether follower `me` may get nothing new for long: it is not in sync, or its leader is among those that it has `lost`. Then a
/// consumer that has everything here had better ask the leader, who sends nobody to a replica that is not in sync.
pub(crate) fn is_left_behind(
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
