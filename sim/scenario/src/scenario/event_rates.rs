//! Estimates how often a scenario's workload and configs cause each kind of event.
//!
//! The estimates are rough and low. A hunt prints the triggers that did not fire, which shows a wrong one.

use super::transactions::TransactionalClient;
use super::{AdminTask, ClientKind, ClientSpec, EventKind, Scenario, TopicSpec};
use std::collections::BTreeMap;

/// The most operations per second to expect of a client, which also waits for responses.
const CLIENT_RATE_MAX: f64 = 10.0;
/// The size of a batch with one empty record.
const BATCH_BYTES_MIN: f64 = 70.0;
/// The appends per second to expect of an auditor, a group member or an admin client.
const OTHER_APPEND_RATE: f64 = 0.3;
/// The most segments per second to expect in the bucket.
const COPY_RATE_MAX: f64 = 3.0;

/// The kinds of events that occur without a fault, each with its rate per second.
pub(super) fn of(scenario: &Scenario) -> Vec<(EventKind, f64)> {
    let rate_of = |is_counted: fn(&ClientKind) -> bool| -> f64 {
        scenario.clients.iter().filter(|client| is_counted(&client.kind)).map(rate).sum()
    };
    let batches = rate_of(|kind| batch_bytes(kind).is_some());
    let fetches = rate_of(|kind| matches!(kind, ClientKind::Consumer { .. } | ClientKind::Reader { .. }));
    let transactions =
        rate_of(|kind| matches!(kind, ClientKind::Transactional(TransactionalClient::Producer(_))));
    let offset_commits = rate_of(|kind| match kind {
        ClientKind::Transactional(TransactionalClient::Producer(producer)) => producer.input.is_some(),
        _ => matches!(kind, ClientKind::Member { .. }),
    });
    let removals = rate_of(|kind| {
        matches!(kind, ClientKind::Reassigner { .. } | ClientKind::Creator { deletes_percent: 1.., .. })
    });
    let deletions = rate_of(|kind| matches!(kind, ClientKind::Deleter)).min(batches);
    let movers = rate_of(|kind| *kind == ClientKind::Administrator(AdminTask::MoveReplicas));
    let moves = if scenario.settings.log_dir_paths().len() > 1 { movers / 3.0 } else { 0.0 };

    let topics = &scenario.topology.topics;
    let bytes: f64 = scenario.clients.iter().filter_map(|it| Some(rate(it) * batch_bytes(&it.kind)?)).sum();
    let rolls = |is_counted: fn(&TopicSpec) -> bool| -> f64 {
        let sizes = topics
            .iter()
            .filter(|it| is_counted(it))
            .filter_map(|it| number(&it.configs, "internal.segment.bytes"));
        sizes.map(|size| (bytes / size).min(batches) / topics.len() as f64).sum()
    };
    let expiries =
        rolls(|topic| ["retention.bytes", "retention.ms"].iter().any(|it| topic.configs.contains_key(*it)));
    let compactions =
        rolls(|topic| topic.configs.get("cleanup.policy").is_some_and(|it| it.contains("compact")));
    let copies = rolls(TopicSpec::may_be_tiered).min(COPY_RATE_MAX);
    let every = |config| number(&scenario.brokers.configs, config).map_or(0.0, |ms| 1000.0 / ms);
    let others =
        OTHER_APPEND_RATE * scenario.clients.iter().filter(|it| appends_rarely(&it.kind)).count() as f64;
    let fsyncs = if topics.iter().any(|topic| topic.durable) { batches / 2.0 } else { 0.0 };

    let mut rates = vec![
        (EventKind::Appended, others + batches / 2.0),
        (EventKind::HighWatermark, others + batches / 2.0),
        (EventKind::Synced, others + fsyncs),
        (EventKind::Acknowledged, batches / 2.0),
        (EventKind::Served, fetches.min(batches) / 2.0),
        (EventKind::Rolled, rolls(|_| true)),
        (EventKind::Trimmed, expiries.min(every("log.retention.check.interval.ms")) + deletions / 2.0),
        (EventKind::Cleaned, compactions.min(every("log.cleaner.backoff.ms"))),
        (EventKind::SnapshotTaken, every("metadata.log.max.snapshot.interval.ms")),
        (EventKind::Left, removals / 12.0),
        (EventKind::TransactionAppended, transactions / 4.0),
        (EventKind::CommitAppended, transactions / 16.0),
        (EventKind::OffsetsAppended, offset_commits / 16.0),
        (EventKind::Copied, moves * 3.0),
        (EventKind::Switching, moves),
        (EventKind::Moved, moves),
        (EventKind::Uploaded, copies),
        (EventKind::ObjectDeleted, copies.min(expiries) / 2.0),
    ];
    rates.retain(|(_, per_s)| *per_s > 0.0);
    rates
}

fn appends_rarely(kind: &ClientKind) -> bool {
    use ClientKind::{Auditor, ConfigAdmin, Member, Reassigner, TopicRecreator, Transactional};
    matches!(
        kind,
        Auditor { .. } | Member { .. } | Reassigner { .. } | TopicRecreator | Transactional(_) | ConfigAdmin
    )
}

fn rate(client: &ClientSpec) -> f64 {
    (1e6 / client.gap_us as f64).min(CLIENT_RATE_MAX)
}

/// The typical size of a producer's batches. Record counts and sizes are random up to their maximum.
fn batch_bytes(kind: &ClientKind) -> Option<f64> {
    let (records, value_bytes) = match *kind {
        ClientKind::Producer { batch_records, value_bytes, .. }
        | ClientKind::DuplicateProducer { batch_records, value_bytes, .. } => (batch_records, value_bytes),
        ClientKind::Writer { value_bytes, .. } => (1, value_bytes),
        _ => return None,
    };
    Some(BATCH_BYTES_MIN + f64::from(records) * f64::from(value_bytes) / 8.0)
}

fn number(configs: &BTreeMap<String, String>, config: &str) -> Option<f64> {
    configs.get(config)?.parse().ok().filter(|number| *number > 0.0)
}
