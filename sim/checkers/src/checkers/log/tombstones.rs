//! Invariant I18: a tombstone is kept for `delete.retention.ms`, a deleted value does not outlive its
//! tombstone, and a key disappears only if it was deleted.
//!
//! Checked at each read-back, for the keys that are written once and then deleted ([`Value::tombstone`]). I1
//! (`acked_durable`) checks that the last record of every other key is kept.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::read_back::ReadBack;
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, Note, Reply, Value};
use model::time::{Duration, Instant};
use std::collections::{BTreeMap, BTreeSet};

const DELETED_KEY: Rule = Rule::new(
    "deleted_key",
    "A tombstone stays for `delete.retention.ms`, and the records that it deletes do not outlive it.",
);
const LIVE_KEY: Rule = Rule::new("live_key", "A key disappears only after a tombstone.");

/// The state of the `tombstones` checker.
#[derive(Default)]
pub struct Tombstones {
    /// `delete.retention.ms` of topics that set it.
    retention: BTreeMap<String, Duration>,
    /// The state of each key, by partition and tombstone value.
    keys: BTreeMap<(TopicPartition, Value), Key>,
    /// The current read-back and its start time.
    reading: Option<(ReadBack, Instant)>,
}

/// The state of a key in one partition.
#[derive(Default)]
struct Key {
    /// The acknowledged value and its offset. A duplicate may be acknowledged without an offset.
    written: Option<(Value, Option<i64>)>,
    /// When the tombstone was first sent. Its retention period cannot start earlier.
    sent_at: Option<Instant>,
    /// Whether the tombstone was acknowledged, and where.
    deleted: Option<Option<i64>>,
    /// The topic's era when the first acknowledged record was sent. An unclean election of the partition
    /// since then may have lost the key's records.
    era: Option<u32>,
}

impl Checker for Tombstones {
    identify!("tombstones", "I18", [DELETED_KEY, LIVE_KEY]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => match &operation.call {
                Call::CreateTopic { topic, delete_retention_ms: Some(ms), .. } => {
                    self.retention.insert(topic.clone(), Duration::from_millis(*ms));
                }
                Call::Produce { topic, partition, values, .. } if topic.starts_with(COMPACTED) => {
                    for value in values.iter().filter(|value| value.tombstone() == Some(**value)) {
                        let key = self.keys.entry(((topic.clone(), *partition), *value)).or_default();
                        key.sent_at.get_or_insert(context.now());
                    }
                }
                _ => {}
            },
            Seen::Done(operation, Outcome::Ok(reply)) => match (&operation.call, reply) {
                (Call::Produce { topic, partition, values, acks }, Reply::Produced { base })
                    if topic.starts_with(COMPACTED) && context.durable(topic) =>
                {
                    let is_binding = (*acks == -1 || !context.replicated(topic))
                        && !context.may_have_lost(&(topic.clone(), *partition), operation.era);
                    for (n, value) in (0..).zip(values).filter(|_| is_binding) {
                        self.acked(
                            (topic.clone(), *partition),
                            *value,
                            (*base >= 0).then(|| base + n),
                            operation.era,
                        );
                    }
                }
                (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                    if let Some((reading, _)) = &mut self.reading
                        && topic.starts_with(COMPACTED)
                        && reading.has_reader(&operation.client)
                    {
                        reading
                            .found
                            .entry((topic.clone(), *partition))
                            .or_default()
                            .extend(records.iter().copied());
                    }
                }
                _ => {}
            },
            Seen::Note(Note::ReadAll { round }) => {
                self.reading = Some((ReadBack::new(*round), context.now()))
            }
            Seen::Note(Note::ReadDone { .. }) => {
                if let Some((reading, began)) = self.reading.take() {
                    self.check(&reading, began, context, report);
                }
            }
            _ => {}
        }
    }
}

impl Tombstones {
    fn acked(&mut self, tp: TopicPartition, value: Value, offset: Option<i64>, era: u32) {
        let Some(tombstone) = value.tombstone() else { return };
        let key = self.keys.entry((tp, tombstone)).or_default();
        key.era.get_or_insert(era);
        match value == tombstone {
            true => key.deleted = Some(offset),
            false => key.written = Some((value, offset)),
        }
    }

    fn check(&self, reading: &ReadBack, began: Instant, context: &Context, report: &mut Report) {
        let found: BTreeSet<(&TopicPartition, Value)> =
            reading.found.iter().flat_map(|(tp, all)| all.values().map(move |it| (tp, *it))).collect();
        for ((tp, tombstone), key) in &self.keys {
            let (topic, partition) = tp;
            let retention = self.retention.get(topic).copied().unwrap_or(Duration::MAX);
            let has_expired = |since: Instant| context.now() - since >= retention;
            let is_kept = |offset: Option<i64>| offset.unwrap_or(0) >= context.may_begin_at(tp).0;
            if key.era.is_none_or(|era| context.may_have_lost(tp, era)) {
                continue;
            }
            report.evaluated(if key.deleted.is_some() { DELETED_KEY } else { LIVE_KEY });
            if found.contains(&(tp, *tombstone)) {
                continue;
            }
            let may_have_expired = key.sent_at.is_some_and(has_expired);
            let wrong = match (key.written, key.deleted) {
                (_, Some(at)) if !may_have_expired && is_kept(at) => {
                    format!("its tombstone at {at:?} was removed before delete.retention.ms had passed")
                }
                // A read-back that takes longer than `delete.retention.ms` may see the value and miss the
                // tombstone.
                (Some((value, Some(at))), Some(Some(deleted)))
                    if found.contains(&(tp, value)) && at < deleted && !has_expired(began) =>
                {
                    format!("its value is still at offset {at}, but its tombstone at {deleted} was removed")
                }
                (Some((value, at)), _)
                    if !found.contains(&(tp, value)) && !may_have_expired && is_kept(at) =>
                {
                    format!("its value at {at:?} was removed without a tombstone")
                }
                _ => continue,
            };
            report.violation(format!("{topic}-{partition}, key {tombstone}: {wrong}"));
        }
    }
}

#[cfg(test)]
#[path = "tombstones_test.rs"]
mod tests;
