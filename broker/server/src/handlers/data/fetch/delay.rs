//! Decides whether a fetch has enough data to complete, and delays it in the shards while it has not.

use super::session::FetchSession;
use super::slots::{CountedRead, FetchSlot};
use crate::context::{ColdReads, Context};
use crate::quotas::{Limit, QuotaType, Throttle};
use model::{BrokerEpoch, BrokerId, Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use shard::messages::Message;
use shard::messages::fetch::WatchedOffset;
use shard::messages::fetch::{DelayFetch, FetchPart, PartitionRead, Records, Wake};
use tokio::sync::mpsc;

/// The throttle of the followers that fetch from this broker, if a limit is in use.
fn leader_throttle(context: &Context) -> Option<Throttle> {
    let (listed, settings) = (context.request_settings().led_per_second, &context.settings);
    Throttle::new(QuotaType::LeaderReplication, listed, context.image(), (settings.node_id, &settings.given))
}

/// While the replication throttle is exceeded, withholds the records of throttled partitions from an
/// out-of-sync follower.
pub(super) async fn apply_replication_throttle(
    context: &Context,
    follower: Option<(BrokerId, Option<BrokerEpoch>)>,
    slots: &mut [FetchSlot],
) -> Option<Throttle> {
    let (id, _) = follower?;
    let mut throttle = leader_throttle(context)?;
    for slot in &mut *slots {
        slot.throttled = slot.part.as_ref().ok().and_then(|part| throttle.limit_of(part.partition, id));
    }
    if slots.iter().all(|slot| slot.throttled.is_none()) {
        return None;
    }
    for limit in Limit::ALL {
        let is_limited = slots.iter().any(|slot| slot.throttled == Some(limit));
        if !is_limited || throttle.charge(&context.quotas, limit, 0, context.now()).await.is_zero() {
            continue;
        }
        for slot in slots.iter_mut().filter(|slot| slot.throttled == Some(limit)) {
            let replica = slot.part.as_mut().ok().and_then(|part| part.replica.as_mut());
            replica.expect("only a follower's fetch is throttled").throttled = true;
        }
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
pub(super) async fn can_complete(
    reads: &ColdReads,
    slots: &[FetchSlot],
    found: &mut [Result<PartitionRead, ErrorCode>],
    counted: &mut [CountedRead],
    bytes_min: usize,
) -> bool {
    let urgent = |(slot, found): (&FetchSlot, &Result<PartitionRead, ErrorCode>)| match found {
        Ok(found) => found.divergence.is_some() || matches!(found.records, Records::Remote { .. }),
        Err(_) => slot.part.is_ok(),
    };
    if slots.iter().zip(found.iter()).any(urgent) {
        return true;
    }
    let known = found.iter().flatten().filter_map(|found| found.records.extent());
    let mut bytes: usize = known.map(|(bytes, _)| bytes).sum();
    bytes += counted.iter().map(|counted| counted.bytes).sum::<usize>();
    let is_follower = slots.iter().any(|slot| slot.part.is_ok_and(|part| part.replica.is_some()));
    for (slot, counted) in found.iter_mut().zip(counted.iter_mut()) {
        if bytes >= bytes_min {
            break;
        }
        let Ok(PartitionRead { records, read_limit: threshold, .. }) = slot else { continue };
        if !matches!(records, Records::Disk { .. }) {
            continue;
        }
        if let Records::Disk { read, .. } = std::mem::replace(records, Records::None) {
            let _open = reads.acquire().await;
            match read.await {
                Ok(Records::Replaced) => *records = Records::Replaced,
                Ok(read) => {
                    let Some((len, to)) = read.extent() else { continue };
                    bytes += len;
                    *counted = CountedRead { bytes: counted.bytes + len, to: Some(to) };
                    *records = read;
                    if to < *threshold || is_follower {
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
    if (1..bytes_min).contains(&bytes) {
        let all = slots.iter().zip(found.iter()).zip(counted.iter());
        let unused = all.filter_map(|((slot, found), counted)| {
            Some(unused_limit(&counted.remainder(slot.part.ok()?), found.as_ref().ok()?))
        });
        bytes = unused.fold(bytes, usize::saturating_add);
    }
    bytes >= bytes_min
}

/// The rest of a partition's limit, if a limit has cut its records short or left it unread. Whole batches
/// rarely fill a limit exactly, and waiting does not add to them.
fn unused_limit(part: &FetchPart, found: &PartitionRead) -> usize {
    let (bytes, to) = match found.records {
        Records::Memory { bytes, to, .. } => (bytes, to),
        Records::File { ref records, to } => (records.range.remaining(), to),
        Records::None if !part.replica.is_some_and(|replica| replica.throttled || replica.is_report) => {
            (0, part.from)
        }
        Records::None
        | Records::Disk { .. }
        | Records::Remote { .. }
        | Records::Throttled(_)
        | Records::Replaced => return 0,
    };
    if to < found.read_limit { part.bytes_max.saturating_sub(bytes) } else { 0 }
}

/// The offset up to which each partition was readable.
pub(super) fn watched(
    slots: &[FetchSlot],
    found: &[Result<PartitionRead, ErrorCode>],
) -> Vec<(PartitionKey, Offset)> {
    let seen = |(slot, found): (&FetchSlot, &Result<PartitionRead, ErrorCode>)| {
        Some((slot.part.ok()?.partition, found.as_ref().ok()?.read_limit))
    };
    slots.iter().zip(found).filter_map(seen).collect()
}

/// Waits until a partition may have more records, or until the deadline. A session has its watchers in the
/// shards already. A fetch without one waits in their purgatories for the `watched` offsets.
pub(super) async fn wait_for_change(
    context: &Context,
    session: Option<&mut FetchSession>,
    threshold: WatchedOffset,
    watched: Vec<(PartitionKey, Offset)>,
    deadline: Instant,
) -> Wake {
    let Some(session) = session else {
        return wait_in_purgatory(context, threshold, watched, deadline).await;
    };
    tokio::select! { biased;
        () = session.changed() => Wake::Retry,
        () = context.sleep_until(deadline) => Wake::Respond,
    }
}

/// Waits until a shard reports that a `watched` offset has advanced, or that the wait has ended. The entries
/// in other shards' purgatories are then stale, and those shards purge them.
async fn wait_in_purgatory(
    context: &Context,
    threshold: WatchedOffset,
    watched: Vec<(PartitionKey, Offset)>,
    deadline: Instant,
) -> Wake {
    let (wake, mut woken) = mpsc::channel(1);
    let mut by_shard: Vec<Vec<(PartitionKey, Offset)>> = vec![Vec::new(); context.shards.count()];
    for (partition, seen) in watched {
        by_shard[context.shards.shard_of(partition)].push((partition, seen));
    }
    for (shard, beyond) in by_shard.into_iter().enumerate().filter(|(_, beyond)| !beyond.is_empty()) {
        // A stopped shard drops its sender. The wait ends when all senders are dropped.
        context
            .shards
            .send(
                shard,
                Message::DelayFetch(DelayFetch { watched: threshold, beyond, deadline, wake: wake.clone() }),
            )
            .await;
    }
    drop(wake);
    woken.recv().await.unwrap_or(Wake::Respond)
}
