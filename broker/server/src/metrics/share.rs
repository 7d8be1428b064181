//! Metrics for the share sessions and share-partitions of this broker.

use super::prometheus::MetricType::{Counter, Gauge};
use super::prometheus::{MetricsWriter, bounded};
use crate::context::Context;
use crate::share::{GroupDeadLetters, ShareStats};

/// Maximum share-partitions with their own series.
const PARTITIONS_MAX: usize = 10_000;
/// Maximum groups with series for their dead letters.
const GROUPS_MAX: usize = 1_000;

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
    write_dead_letters(text, context);
    let (name, image) = ("tidemark_share_records_in_flight", context.image());
    text.family(
        name,
        Gauge,
        "Records of a share group that members hold, or that wait for another delivery or a dead letter.",
    );
    let Some(service) = service else { return };
    for (key, summary, archiving) in service.summaries(|_| true).await.iter().take(PARTITIONS_MAX) {
        let Some(topic) = image.topic(key.partition.topic) else { continue };
        let (group, index) = (bounded(&key.group), key.partition.index.to_string());
        for (state, records) in
            [("acquired", summary.acquired), ("released", summary.released), ("archiving", *archiving)]
        {
            let labels =
                [("group", &*group), ("topic", &topic.name), ("partition", &index), ("state", state)];
            text.sample(name, &labels, records);
        }
    }
}

fn write_dead_letters(text: &mut MetricsWriter, context: &Context) {
    let groups = context.shares.started().map_or(Vec::new(), |it| it.dead_letter_groups(GROUPS_MAX));
    let mut family = |name, help, count: fn(&GroupDeadLetters) -> u64| {
        text.family(name, Counter, help);
        for (id, group) in &groups {
            text.sample(name, &[("group", &*bounded(id))], count(group));
        }
    };
    let help = "Dead letters that this broker has written, by share group.";
    family("tidemark_share_dead_letters_total", help, |it| it.written.get());
    let help = "Dead letters that lack the configured copy of their record.";
    family("tidemark_share_dead_letters_not_copied_total", help, |it| it.not_copied.get());
    let help = "Records that were archived without their dead letter.";
    family("tidemark_share_dead_letters_dropped_total", help, |it| it.dropped.get());
    let help = "Produce requests to dead-letter topics.";
    family("tidemark_share_dead_letter_requests_total", help, |it| it.requests.get());
    let help = "Attempts to write dead letters that failed.";
    family("tidemark_share_dead_letter_failures_total", help, |it| it.failures.get());
}
