//! Metrics for the share sessions and share-partitions of this broker.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::{MetricsWriter, bounded};
use crate::context::Context;
use crate::share::ShareStats;

/// Maximum share-partitions with their own series.
const PARTITIONS_MAX: usize = 10_000;

pub(super) async fn write(text: &mut MetricsWriter, context: &Context) {
    // The service starts with the first request for a share group.
    let (service, unused) = (context.shares.started(), ShareStats::default());
    let stats = service.map_or(&unused, |service| &service.stats);
    let sessions = service.map_or(0, |service| service.session_count());
    text.single("tidemark_share_sessions", Gauge, "Open share sessions.", sessions);
    let help = "Records that members of share groups acquired, including repeated deliveries.";
    text.single("tidemark_share_records_acquired_total", Counter, help, stats.acquired.get());
    let name = "tidemark_share_records_acknowledged_total";
    text.family(name, Counter, "Records that members acknowledged, by type.");
    for (kind, count) in ["gap", "accept", "release", "reject", "renew"].into_iter().zip(&stats.acknowledged)
    {
        text.sample(name, &[("type", kind)], count.get());
    }
    let help = "Records whose acquisition lock expired.";
    text.single("tidemark_share_lock_timeouts_total", Counter, help, stats.lock_timeouts.get());
    let help = "Writes of share-partitions to their share coordinators.";
    text.single("tidemark_share_state_writes_total", Counter, help, stats.writes.get());
    let help = "Writes of share-partitions that failed or timed out.";
    text.single("tidemark_share_state_write_failures_total", Counter, help, stats.failed_writes.get());
    let (name, image) = ("tidemark_share_records_in_flight", context.image());
    text.family(
        name,
        Gauge,
        "Records of a share group that members hold, or that wait for another delivery.",
    );
    let Some(service) = service else { return };
    for (key, summary) in service.summaries(|_| true).await.iter().take(PARTITIONS_MAX) {
        let Some(topic) = image.topic(key.partition.topic) else { continue };
        let (group, index) = (bounded(&key.group), key.partition.index.to_string());
        for (state, records) in [("acquired", summary.acquired), ("released", summary.released)] {
            let labels =
                [("group", &*group), ("topic", &topic.name), ("partition", &index), ("state", state)];
            text.sample(name, &labels, records);
        }
    }
}
