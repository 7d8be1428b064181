//! Metrics for the scrub and the repair of closed segments.

use super::prometheus::{MetricType, MetricsWriter};
use shard::handle::ScrubStats;

pub(super) fn write(text: &mut MetricsWriter, stats: &ScrubStats) {
    let counters = [
        ("tidemark_scrub_bytes_total", "Bytes of segments that the scrub has verified.", &stats.bytes),
        (
            "tidemark_scrub_corrupt_segments_total",
            "Corrupt segments that the scrub has found.",
            &stats.corrupt_segments,
        ),
        ("tidemark_scrub_passes_total", "Completed passes of the scrub.", &stats.passes),
        (
            "tidemark_segment_repairs_total",
            "Repairs of segments or their indexes in open logs.",
            &stats.repairs,
        ),
        (
            "tidemark_segment_repair_bytes_total",
            "Bytes that those repairs have copied from other replicas.",
            &stats.fetched_bytes,
        ),
    ];
    for (name, help, counter) in counters {
        text.single(name, MetricType::Counter, help, counter.get());
    }
}
