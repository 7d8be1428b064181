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

/// Has throttled partitions give nothing to a follower that is behind, while such followers have got too much.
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

/// Whether `found` has `bytes_min` with what is `counted`, or a known partition has an error, a log that parts from the
/// asker's, or records that the next fetch finds without waiting. Only reading tells how much a cold read gives: those
/// that matter are read, counted, and kept for the answer.
///
/// A follower gets at once what is read from disk. Counted and looked behind, it would be taken to have it: a follower has all
/// that is below where it fetches from.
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

/// The lines that a look saw. What it found is let go: whoever waits holds no data.
pub(super) fn watched(slots: &[Slot], found: Vec<Result<Found, ErrorCode>>) -> Vec<(PartitionKey, Offset)> {
    let seen = |(slot, found): (&Slot, Result<Found, ErrorCode>)| {
        Some((slot.part.ok()?.partition, found.ok()?.line))
    };
    slots.iter().zip(found).filter_map(seen).collect()
}

/// Waits until a shard says that one of the `watched` lines has moved, or that waiting is over. What is
/// still parked in other shards is dead from then on, and theirs to sweep.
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
        // A shard that is gone drops its sender; when all are gone the wait is over.
        context.shards.send(shard, Message::Park(Park { line, beyond, deadline, wake: wake.clone() })).await;
    }
    drop(wake);
    woken.recv().await.unwrap_or(Wake::GiveUp)
}
