//! Metrics for the schema registry and for schema validation.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::MetricsWriter;
use crate::context::Context;

pub(super) async fn write(text: &mut MetricsWriter, context: &Context) {
    let (registry, stats) = (&context.registry, &context.registry.stats);
    let summary = registry.summary().await;
    let help = "Whether this broker leads _schemas and has loaded it.";
    text.single("tidemark_registry_loaded", Gauge, help, u8::from(summary.is_some()));
    let summary = summary.unwrap_or_default();
    text.single("tidemark_registry_subjects", Gauge, "Subjects in the loaded registry.", summary.subjects);
    text.single("tidemark_registry_schemas", Gauge, "Versions of all subjects.", summary.schemas);
    let help = "Records of _schemas that the loaded registry could not apply.";
    text.single("tidemark_registry_skipped_records", Gauge, help, summary.skipped);
    let help = "Registry requests sent to the leader on another broker.";
    text.single("tidemark_registry_forwarded_total", Counter, help, stats.forwarded.get());
    let help = "Registry requests that got no result from a leader.";
    text.single("tidemark_registry_failures_total", Counter, help, stats.failed.get());
    let help = "Lookups by id that found an entry in the cache.";
    text.single("tidemark_registry_cache_hits_total", Counter, help, stats.cache_hits.get());
    let help = "Lookups by id that found no entry in the cache.";
    text.single("tidemark_registry_cache_misses_total", Counter, help, stats.cache_misses.get());
    let help = "Estimated bytes of the cached schemas.";
    text.single("tidemark_registry_cache_bytes", Gauge, help, registry.cache.with(|cache| cache.bytes()));
    let help = "Batches that schema validation rejected with INVALID_RECORD.";
    text.single("tidemark_schema_validation_invalid_total", Counter, help, stats.invalid_batches.get());
    let help = "Batches rejected with a retriable error, because schema validation could not be completed.";
    text.single("tidemark_schema_validation_incomplete_total", Counter, help, stats.unchecked_batches.get());
}
