//! The task that samples a broker's throughput, latency and consumer lag.
//!
//! Throughput and latency are a few counters, whatever the size of the cluster. Lag takes work for every
//! committed offset and every log, so a larger broker measures it less often, at the same CPU share.

use crate::context::Context;
use crate::diagnostics::samples::{Counts, INTERVAL_MS, Sample};
use coordinator::{GroupRequest, GroupResponse};
use model::time::Duration;
use model::{CollectByInsert, Offset, PartitionKey};
use protocol::ApiKey;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use sync::Snapshot;

/// Minimum pause between two measurements of the lag.
const LAG_PAUSE_MIN: Duration = Duration::from_millis(INTERVAL_MS as u64);
/// The pause for each group, committed offset and log that a measurement has visited.
const LAG_PAUSE_PER_ENTRY: Duration = Duration::from_millis(4);
/// The pause for each partition whose high watermark came from another broker.
const LAG_PAUSE_PER_REMOTE_PARTITION: Duration = Duration::from_millis(20);
/// The pause for each such broker, because it takes a connection and a login.
const LAG_PAUSE_PER_REMOTE_BROKER: Duration = Duration::from_secs(15);

/// Samples until the broker shuts down. Without the console, or on a runtime that keeps no metrics, there is
/// nothing to do.
pub(crate) fn start<R: Runtime>(rt: &R, context: &Arc<Context>) {
    if !context.settings.http().is_enabled || rt.latencies().is_none() {
        return;
    }
    let (sampling, context) = (rt.clone(), context.clone());
    rt.spawn_detached("history", async move {
        let lag = Snapshot::new(None);
        // Two loops, so that a slow measurement of the lag delays no sample.
        tokio::select! { biased;
            () = context.closing() => {}
            () = sample(&sampling, &context, &lag) => {}
            () = track_lag(&context, &lag) => {}
        }
    });
}

async fn sample<R: Runtime>(rt: &R, context: &Context, lag: &Snapshot<Option<u64>>) {
    let (mut began, mut before) = (rt.now(), totals(rt, context));
    loop {
        // The next multiple of the interval that is at least a second away.
        let wait_ms = 1_000 + (-rt.wall_ms() - 1_000).rem_euclid(INTERVAL_MS);
        rt.sleep_until(rt.now() + Duration::from_millis(wait_ms.unsigned_abs())).await;
        let (now, after) = (rt.now(), totals(rt, context));
        context.diagnostics.samples.push(Sample {
            time_ms: (rt.wall_ms() + INTERVAL_MS / 2).div_euclid(INTERVAL_MS) * INTERVAL_MS,
            elapsed_ms: u64::try_from(now.since(began).as_millis()).unwrap_or(u64::MAX),
            counts: after.since(&before),
            lag: *lag.load(),
        });
        (began, before) = (now, after);
    }
}

fn totals<R: Runtime>(rt: &R, context: &Context) -> Counts {
    let (traffic, latencies) = (&context.diagnostics.traffic, rt.latencies().unwrap_or_default());
    let produce = latencies.iter().find(|histogram| histogram.api == Some(ApiKey::Produce as i16));
    let of_kafka = latencies.iter().filter(|histogram| histogram.api.is_some());
    Counts {
        bytes_in: traffic.bytes_in.get(),
        bytes_out: traffic.bytes_out.get(),
        records_in: traffic.messages_in.get(),
        requests: of_kafka.flat_map(|histogram| histogram.within).sum(),
        produce: produce.map(|histogram| histogram.within).unwrap_or_default(),
    }
}

async fn track_lag(context: &Context, lag: &Snapshot<Option<u64>>) {
    loop {
        let (measured, pause) = measure_lag(context).await;
        lag.publish(measured);
        context.sleep_until(context.now() + pause.max(LAG_PAUSE_MIN)).await;
    }
}

/// The lag of the groups that this broker coordinates, and the pause that the measurement calls for. The lag
/// is unknown while a coordinator is loading. Partitions without a responding leader are left out.
async fn measure_lag(context: &Context) -> (Option<u64>, Duration) {
    let image = context.image();
    let (mut committed, mut entries, mut is_complete) = (Vec::<(PartitionKey, Offset)>::new(), 0, true);
    for pending in context.coordinators.broadcast(&GroupRequest::Survey).await {
        let Ok(GroupResponse::Surveyed(groups)) = pending.response().await.map(|it| it.body) else {
            is_complete = false;
            continue;
        };
        entries += groups.len();
        let offsets = groups.iter().flat_map(|group| &group.offsets).filter(|(_, _, offset)| offset.0 >= 0);
        committed.extend(
            offsets
                .filter_map(|(topic, index, offset)| Some((image.topic_named(topic)?.key(*index), *offset))),
        );
    }
    let logs = if committed.is_empty() { Vec::new() } else { context.shards.measure().await };
    entries += committed.len() + logs.len();
    // A follower outside the ISR may have an old high watermark.
    let me = context.settings.node_id;
    let is_in_sync = |key| image.partition(key).is_some_and(|partition| partition.isr.contains(&me));
    let mut ends: BTreeMap<PartitionKey, Offset> = logs
        .iter()
        .filter(|log| is_in_sync(log.partition))
        .map(|log| (log.partition, log.high_watermark))
        .collect_by_insert();
    let remote: BTreeSet<PartitionKey> =
        committed.iter().map(|(key, _)| *key).filter(|key| !ends.contains_key(key)).collect_by_insert();
    let leaders: BTreeSet<_> =
        remote.iter().filter_map(|key| image.partition(*key)?.leader).collect_by_insert();
    let times = |pause: Duration, count: usize| pause * u32::try_from(count).unwrap_or(u32::MAX);
    let pause = times(LAG_PAUSE_PER_ENTRY, entries)
        + times(LAG_PAUSE_PER_REMOTE_PARTITION, remote.len())
        + times(LAG_PAUSE_PER_REMOTE_BROKER, leaders.len());
    ends.extend(context.remote_offsets.lookup(remote).await);
    let lags = committed.iter().filter_map(|(key, offset)| u64::try_from(ends.get(key)?.0 - offset.0).ok());
    (is_complete.then(|| lags.fold(0, u64::saturating_add)), pause)
}
