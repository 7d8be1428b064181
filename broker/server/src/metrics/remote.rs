//! Metrics of tiered storage.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::MetricsWriter;
use super::tier_usage;
use crate::context::Context;
use shard::remote_reads::RemoteStats;
use std::collections::BTreeMap;

pub(super) fn write(text: &mut MetricsWriter, context: &Context) {
    let none = RemoteStats::default();
    let stats = context.remote.as_ref().map_or(&none, |remote| remote.stats());
    let help = "Bytes of segments that this broker has copied to the object store.";
    text.single("tidemark_remote_copied_bytes_total", Counter, help, stats.copied_bytes.get());
    let help = "Segments that this broker has copied to the object store.";
    text.single("tidemark_remote_copied_segments_total", Counter, help, stats.copied_segments.get());
    let help = "Segments that this broker has deleted from the object store.";
    text.single("tidemark_remote_deleted_segments_total", Counter, help, stats.deleted_segments.get());
    let help = "Bytes of batches that this broker has served from the object store.";
    text.single("tidemark_remote_fetched_bytes_total", Counter, help, stats.fetched_bytes.get());
    let help = "Fetches and offset lookups that have failed in the object store.";
    text.single("tidemark_remote_failed_reads_total", Counter, help, stats.failed_reads.get());
    let help = "Attempts to copy, delete or skip remote segments that have failed and are repeated.";
    text.single("tidemark_remote_failed_jobs_total", Counter, help, stats.failed_jobs.get());
    let help = "1 while this broker fails to use the object store. `tidemark status` has the cause.";
    text.single(
        "tidemark_remote_store_failing",
        Gauge,
        help,
        u8::from(tier_usage::store_failure(context).is_some()),
    );
}

/// As in Kafka, each broker reports the sums over the partitions that it leads.
pub(super) async fn write_topics(text: &mut MetricsWriter, context: &Context) {
    let logs = tier_usage::measure(context, |_| true).await;
    let mut topics: BTreeMap<&str, [u64; 4]> = BTreeMap::new();
    for log in &logs {
        let Some(stored) = log.remote.map(|remote| remote.stored) else { continue };
        let values = [stored.bytes, stored.count, log.copy_lag.bytes, log.copy_lag.count];
        for (sum, value) in topics.entry(&log.log.partition.name).or_default().iter_mut().zip(values) {
            *sum += value;
        }
    }
    let families = [
        ("tidemark_remote_log_size_bytes", "Bytes in the object store"),
        ("tidemark_remote_log_segments", "Segments in the object store"),
        ("tidemark_remote_copy_lag_bytes", "Bytes of closed segments that wait for their copy"),
        ("tidemark_remote_copy_lag_segments", "Closed segments that wait for their copy"),
    ];
    for (at, (name, subject)) in families.into_iter().enumerate() {
        text.family(name, Gauge, &format!("{subject}, of the partitions that this broker leads."));
        for (topic, sums) in &topics {
            text.sample(name, &[("topic", topic)], sums[at]);
        }
    }
}
