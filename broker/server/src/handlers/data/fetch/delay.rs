//! Decides whether a fetch has enough data to complete, and delays it in the shards while it has not.

use crate::context::ColdReads;
use crate::context::Context;
use crate::handlers::data::fetch::Counted;
use crate::handlers::data::fetch::Slot;
use crate::handlers::data::fetch::leader_throttle;
use crate::quotas::Throttle;
use crate::shard::fetch::messages::FetchPart;
use crate::shard::fetch::messages::Found;
use crate::shard::fetch::messages::Park;
use crate::shard::fetch::messages::Records;
use crate::shard::fetch::messages::Wake;
use crate::shard::messages::Message;
use crate::shard::purgatory::Line;
use model::BrokerEpoch;
use model::BrokerId;
use model::Instant;
use model::Offset;
use model::PartitionKey;
use protocol::ErrorCode;
use tokio::sync::mpsc;

/// While the replication throttle is exceeded, withholds the records of throttled partitions from an
/// out-of-sync follower.
pub(super) async fn hold_back(
    context: &Context,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    slots: &mut [Slot],
) -> Option<Throttle> {
    let (id, _) = follower?;
    let mut throttle = leader_throttle(context)?;
    for slot in &mut *slots {
        slot.throttled = slot.part.as_ref().is_ok_and(|part| throttle.concerns(part.partition, id));
    }
    if !slots.iter().any(|slot| slot.throttled) {
        return None;
    }
    let owed = throttle.charge(&context.quotas, 0, context.now()).await;
    for slot in slots.iter_mut().filter(|slot| slot.throttled && !owed.is_zero()) {
        let replica = slot.part.as_mut().ok().and_then(|part| part.replica.as_mut());
        replica.expect("a follower asks").held_back = true;
    }
    Some(throttle)
}

/// Whether the fetch can complete now. That is the case if `found` and `counted` together have `bytes_min`,
/// or if a known partition has an error, a diverging log, or further records that the next fetch can read
/// immediately. The size of a cold read is known only after reading, so this performs the necessary reads,
/// counts them and keeps their records for the response.
///
/// A follower's fetch completes after any read from disk. A query after the counted records would make the
/// leader assume that the follower has them, because a follower has everything below its fetch offset.
pub(super) async fn is_worth_answering(
    reads: &ColdReads,
    slots: &[Slot],
    found: &mut [Result<Found, ErrorCode>],
    counted: &mut [Counted],
    bytes_min: usize,
) -> bool {
    let urgent = |(slot, found): (&Slot, &Result<Found, ErrorCode>)| match found {
        Ok(found) => found.parting.is_some(),
        Err(_) => slot.part.is_ok(),
    };
    if slots.iter().zip(found.iter()).any(urgent) {
        return true;
    }
    let in_memory = |found: &Found| match found.records {
        Records::Memory { bytes, .. } => bytes,
        Records::None | Records::Disk { .. } => 0,
    };
    let mut bytes: usize = found.iter().flatten().map(in_memory).sum();
    bytes += counted.iter().map(|counted| counted.bytes).sum::<usize>();
    if bytes > 0 {
        let all = slots.iter().zip(found.iter()).zip(counted.iter());
        let unused = all.filter_map(|((slot, found), counted)| {
            Some(unused_limit(&counted.behind(slot.part.ok()?), found.as_ref().ok()?))
        });
        bytes = unused.fold(bytes, usize::saturating_add);
    }
    let is_follower = slots.iter().any(|slot| slot.part.is_ok_and(|part| part.replica.is_some()));
    for (slot, counted) in found.iter_mut().zip(counted) {
        if bytes >= bytes_min {
            break;
        }
        let Ok(Found { records, line, .. }) = slot else { continue };
        if !matches!(records, Records::Disk { .. }) {
            continue;
        }
        if let Records::Disk { read, .. } = std::mem::replace(records, Records::None) {
            let _open = reads.place().await;
            match read.await {
                Ok((batches, _)) if batches.is_empty() => {}
                Ok((batches, to)) => {
                    bytes += batches.len();
                    *counted = Counted { bytes: counted.bytes + batches.len(), to: Some(to) };
                    *records = Records::Memory { bytes: batches.len(), pieces: vec![batches], to };
                    if to < *line || is_follower {
                        return true;
                    }
                }
                Err(code) => {
                    *slot = Err(code);
                    return true;
                }
            }
        }
    }
    bytes >= bytes_min
}

/// The rest of a partition's limit, if a limit has cut its records short. Whole batches rarely fill a limit exactly, and
/// waiting does not add to them.
fn unused_limit(part: &FetchPart, found: &Found) -> usize {
    let (bytes, to) = match found.records {
        Records::Memory { bytes, to, .. } => (bytes, to),
        Records::None if !part.replica.is_some_and(|replica| replica.held_back) => (0, part.from),
        Records::None | Records::Disk { .. } => return 0,
    };
    if to < found.line { part.bytes_max.saturating_sub(bytes) } else { 0 }
}

/// The offset up to which each partition was readable. Consumes `found`, so that a delayed fetch holds no
/// data.
pub(super) fn watched(slots: &[Slot], found: Vec<Result<Found, ErrorCode>>) -> Vec<(PartitionKey, Offset)> {
    let seen = |(slot, found): (&Slot, Result<Found, ErrorCode>)| {
        Some((slot.part.ok()?.partition, found.ok()?.line))
    };
    slots.iter().zip(found).filter_map(seen).collect()
}

/// Waits until a shard reports that a `watched` offset has advanced, or that the wait has ended. The entries
/// in other shards' purgatories are then stale, and those shards purge them.
pub(super) async fn park(
    context: &Context,
    line: Line,
    watched: Vec<(PartitionKey, Offset)>,
    deadline: Instant,
) -> Wake {
    let (wake, mut woken) = mpsc::channel(1);
    let mut by_shard: Vec<Vec<(PartitionKey, Offset)>> = vec![Vec::new(); context.shards.count()];
    for (partition, seen) in watched {
        by_shard[context.shards.of(partition)].push((partition, seen));
    }
    for (shard, beyond) in by_shard.into_iter().enumerate().filter(|(_, beyond)| !beyond.is_empty()) {
        // A stopped shard drops its sender. The wait ends when all senders are dropped.
        context.shards.send(shard, Message::Park(Park { line, beyond, deadline, wake: wake.clone() })).await;
    }
    drop(wake);
    woken.recv().await.unwrap_or(Wake::GiveUp)
}
