//! Selects the preferred read replica for a consumer: one in its rack (KIP-392), unless that replica lags.

use super::follower;
use super::slots::FetchSlot;
use crate::context::Context;
use crate::handlers::common::{RequestContext, metadata_view};
use controller::ClusterImage;
use model::time::Duration;
use model::{BrokerId, Offset, PartitionKey};
use protocol::ErrorCode;
use protocol::messages::fetch::FetchRequest;
use protocol::messages::offset_for_leader_epoch::DEBUGGER;
use shard::messages::fetch::{PartitionRead, Records, ServingReplicas};
use std::cmp::Reverse;

/// The first version in which a consumer can fetch from a follower (KIP-392).
const FOLLOWERS_FROM: i16 = 11;

/// How long after losing contact with its leader a follower sends consumers back to the leader. By then the
/// leader no longer redirects consumers to it, and after an ordinary failure there is a new leader.
const LEADER_LOST_AFTER: Duration = Duration::from_secs(5);

/// Which replicas may serve the request.
pub(super) fn eligible_replicas(
    context: &Context,
    request_ctx: &RequestContext,
    request: &FetchRequest,
) -> ServingReplicas {
    if follower(request).is_some() || request_ctx.version < FOLLOWERS_FROM {
        ServingReplicas::Leader
    } else if request.replica_id == DEBUGGER {
        ServingReplicas::AnyAsStored
    } else if context.settings.replication.by_rack && !request.rack_id.is_empty() {
        ServingReplicas::Nearest
    } else {
        ServingReplicas::Any
    }
}

/// Returns the preferred read replica for each slot, and drops the records of the slots that have one.
pub(super) fn preferred_read_replicas(
    context: &Context,
    request_ctx: &RequestContext,
    rack: &str,
    found: &mut [Result<PartitionRead, ErrorCode>],
) -> Vec<Option<BrokerId>> {
    let image = context.image();
    let one = |found: &mut Result<PartitionRead, ErrorCode>| {
        let found = found.as_mut().ok()?;
        retain_reachable(&image, request_ctx.listener_name(context), &mut found.followers);
        let nearest = nearest(&image, context.settings.node_id, rack, &found.followers)?;
        (found.records, found.is_isolated) = (Records::None, false);
        Some(nearest)
    };
    found.iter_mut().map(one).collect()
}

/// Removes the followers that lack the consumer's listener, because it cannot connect to them.
fn retain_reachable(image: &ClusterImage, listener: &str, followers: &mut Vec<(BrokerId, Offset)>) {
    followers.retain(|(id, _)| metadata_view::is_reachable(image, *id, listener));
}

/// Makes the leader the preferred read replica wherever this follower cannot serve a consumer with a rack:
/// its offset is beyond this log, or it is caught up and no records may arrive for a long time. KafkaJS and
/// franz-go would keep their preferred read replica after an error.
pub(super) fn redirect_to_leader(
    context: &Context,
    slots: &[FetchSlot],
    found: &mut [Result<PartitionRead, ErrorCode>],
    read_replicas: &mut [Option<BrokerId>],
) {
    if !found.iter().flatten().any(|found| !found.is_led) {
        return;
    }
    let (me, now, image) = (context.settings.node_id, context.now(), context.image());
    let lost = context.suspect_leaders.lost_for(now, LEADER_LOST_AFTER);
    // With a full disk, this broker does not even learn that it has left the ISR.
    let is_stuck = context.metadata.is_stuck(now);
    for ((slot, result), read_replica) in slots.iter().zip(found).zip(read_replicas) {
        let (Ok(part), Ok(found)) = (&slot.part, &mut *result) else { continue };
        if found.is_led || part.served_by != ServingReplicas::Nearest {
            continue;
        }
        let has_diverged = found.divergence.take().is_some();
        let is_stale = || is_stuck || is_stale_follower(&image, me, part.partition, &lost);
        if has_diverged || part.from >= found.read_limit && is_stale() {
            let leader = image.partition(part.partition).and_then(|known| known.leader);
            *read_replica = leader.filter(|leader| *leader != me);
        }
        if has_diverged && read_replica.is_none() {
            *result = Err(ErrorCode::NotLeaderOrFollower);
        }
    }
}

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
