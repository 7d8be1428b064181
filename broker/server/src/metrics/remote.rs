//! Metrics of tiered storage.

use super::prometheus::MetricType::Counter;
use super::prometheus::MetricsWriter;
use crate::context::Context;
use crate::remote_tier::RemoteStats;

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
}
