//! The task that samples a broker's throughput, latency and consumer lag.
//!
//! Throughput and latency are a few counters, whatever the size of the cluster. Lag takes work for every
//! committed offset and every log, so a larger broker measures it less often, at the same CPU share.

use crate::context::Context;
use crate::diagnostics::samples::{Counts, INTERVAL_MS, Sample};
use crate::metrics::lag;
use model::CollectByInsert;
use model::time::Duration;
use protocol::ApiKey;
use runtime::Runtime;
use std::collections::BTreeSet;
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
        disk_congested_ms: rt.disk_metrics().map_or(0, |disk| disk.congested_nanos / 1_000_000),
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
/// is unknown while a coordinator is loading, and while the lag of a partition is unknown.
async fn measure_lag(context: &Context) -> (Option<u64>, Duration) {
    let lag::Groups { groups, is_complete } = lag::groups(context).await;
    let image = context.image();
    let positions = groups.iter().flat_map(|group| &group.positions);
    let positions: Vec<_> = positions.filter(|position| position.key(&image).is_some()).collect();
    let logs = if positions.is_empty() { Vec::new() } else { context.shards.measure().await };
    let mut ends = lag::local_ends(&image, context.settings.node_id, logs.iter());
    let remote = lag::remote_partitions(&image, &groups, &ends);
    let leaders: BTreeSet<_> =
        remote.iter().filter_map(|key| image.partition(*key)?.leader).collect_by_insert();
    let times = |pause: Duration, count: usize| pause * u32::try_from(count).unwrap_or(u32::MAX);
    let pause = times(LAG_PAUSE_PER_ENTRY, groups.len() + positions.len() + logs.len())
        + times(LAG_PAUSE_PER_REMOTE_PARTITION, remote.len())
        + times(LAG_PAUSE_PER_REMOTE_BROKER, leaders.len());
    ends.extend(context.remote_offsets.lookup(remote).await);
    let sum = positions.iter().try_fold(0u64, |sum, at| Some(sum.saturating_add(at.lag(&image, &ends)?)));
    (sum.filter(|_| is_complete), pause)
}
