//! Metrics for the scrub of closed segments.

use super::prometheus::{MetricType, MetricsWriter};
use crate::shard::scrub::ScrubStats;

pub(super) fn write(text: &mut MetricsWriter, stats: &ScrubStats) {
    let counters = [
        ("tidemark_scrub_bytes_total", "Bytes of closed segments that the scrub has verified.", &stats.bytes),
        (
            "tidemark_scrub_corrupt_segments_total",
            "Corrupt segments that the scrub has found.",
            &stats.corrupt_segments,
        ),
        ("tidemark_scrub_passes_total", "Completed passes of the scrub.", &stats.passes),
    ];
    for (name, help, counter) in counters {
        text.single(name, MetricType::Counter, help, counter.get());
    }
}
