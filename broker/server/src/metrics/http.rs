//! The responses and connections of HTTP.

use super::prometheus::{MetricType, MetricsWriter};
use http::Stats;

pub(super) fn write(text: &mut MetricsWriter, stats: &Stats) {
    let name = "tidemark_http_responses_total";
    text.family(name, MetricType::Counter, "HTTP responses, by the class of their status.");
    for (class, total) in stats.responses() {
        text.sample(name, &[("status", class)], total);
    }
    text.single(
        "tidemark_http_connections",
        MetricType::Gauge,
        "Open HTTP connections.",
        stats.connections(),
    );
    let help =
        "HTTP connections that were closed because the client sent a head or read a response too slowly.";
    let name = "tidemark_http_stalled_connections_closed_total";
    text.single(name, MetricType::Counter, help, stats.stalled_connections());
}
