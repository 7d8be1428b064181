//! Invariant I1: every acknowledged record is still present, at the acknowledged offset.
//!
//! Checked at each read-back (`ReadAll` ... `ReadDone`): after the faults have healed, and again after a
//! power loss on all machines. In a durable topic, an acknowledgement is permanent, and in a page-cache topic
//! it holds until the next power loss. With several replicas, acks=1 holds from the time at which the same
//! leader commits the record. acks=0 guarantees nothing.
//!
//! A topic whose creation was acknowledged must exist with all its partitions, including added ones, whether
//! or not it is durable. A topic whose deletion was acknowledged must not exist, unless a client has tried to
//! create it since. After a creation, partition increase or deletion with an unknown outcome, the topic name
//! is no longer checked, because the operation may still take effect.
//!
//! A record may be missing if it is below the highest allowed log start offset or, in a compacted topic, if a
//! later record has the same key. The `tombstones` checker covers deleted keys.

use super::leader_acks::{AckedBatch, LeaderAcks};
use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::read_back::ReadBack;
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, Note, Reply, Value};
use std::collections::{BTreeMap, BTreeSet};

const RECORDS: Rule = Rule::new(
    "records",
    "An acknowledged record is present at its offset in every read-back. Compaction keeps each key's last \
     record.",
);
const ACKS_1: Rule = Rule::new(
    "acks_1",
    "A replicated topic loses a record with acks=1 only if the leadership changed before the record was \
     committed.",
);
const CREATED_TOPICS: Rule =
    Rule::new("created_topics", "A topic has the partitions whose creation was acknowledged.");
const DELETED_TOPICS: Rule =
    Rule::new("deleted_topics", "A topic whose deletion was acknowledged is not listed.");

/// The state of the `acked_durable` checker.
#[derive(Default)]
pub struct AckedDurable {
    /// Per partition and value: the acknowledged offset, if any, and the era in which the record was sent.
    /// Keyed by value so that a lost record is still detected when its offset is reused.
    acked: BTreeMap<TopicPartition, BTreeMap<Value, (Option<i64>, u32)>>,
    /// It needs each `Seen::Event`.
    leader_acks: LeaderAcks,
    /// Batches of `leader_acks` that wait for the end of a read-back, which may have passed their partition.
    newly_committed: Vec<AckedBatch>,
    /// Per partition: the offset and the era of the last batch that `leader_acks` has added to `acked`.
    last_leader_ack: BTreeMap<TopicPartition, (i64, u32)>,
    /// Partition counts of topics whose creation or partition increase was acknowledged.
    created: BTreeMap<String, i32>,
    /// Topics whose deletion was acknowledged.
    deleted: BTreeSet<String>,
    /// Topics with a creation or deletion whose outcome is unknown.
    unknown_outcome: BTreeSet<String>,
    /// The records read so far in the current read-back.
    reading: Option<ReadBack>,
}

impl Checker for AckedDurable {
    identify!("acked_durable", "I1", [RECORDS, ACKS_1, CREATED_TOPICS, DELETED_TOPICS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.newly_committed.extend(self.leader_acks.observe(seen, context).unwrap_or_default());
        let due = self.reading.is_none().then(|| std::mem::take(&mut self.newly_committed));
        for AckedBatch { operation, base, .. } in due.unwrap_or_default() {
            self.acknowledged(&operation, base);
            if let Call::Produce { topic, partition, .. } = operation.call {
                self.last_leader_ack.insert((topic, partition), (base, operation.era));
            }
        }
        match seen {
            Seen::Invoked(operation) => {
                if let Some(topic) = changed_topic(&operation.call) {
                    self.created.remove(topic);
                    self.deleted.remove(topic);
                }
            }
            Seen::Done(operation, Outcome::Info(_)) => {
                if let Some(topic) = changed_topic(&operation.call) {
                    self.unknown_outcome.insert(topic.to_string());
                    self.created.remove(topic);
                }
            }
            Seen::Done(operation, Outcome::Ok(reply)) => match (&operation.call, reply) {
                (Call::Produce { topic, acks, .. }, Reply::Produced { base })
                    if (*base >= 0 || *acks != 0) && context.binding(operation, topic) =>
                {
                    self.acknowledged(operation, *base);
                }
                (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                    if let Some(reading) = self.reading.as_mut().filter(|r| r.has_reader(&operation.client)) {
                        let found = reading.found.entry((topic.clone(), *partition)).or_default();
                        found.extend(records.iter().copied());
                    }
                }
                (call, Reply::Done)
                    if changed_topic(call).is_some_and(|topic| self.unknown_outcome.contains(topic)) => {}
                (
                    Call::CreateTopic { topic, partitions, .. } | Call::GrowTopic { topic, partitions },
                    Reply::Done,
                ) => {
                    // The responses to concurrent increases may arrive in any order.
                    let known = self.created.entry(topic.clone()).or_default();
                    *known = (*known).max(*partitions);
                }
                (Call::DeleteTopic { topic }, Reply::Done) => {
                    self.deleted.insert(topic.clone());
                }
                (Call::Metadata, Reply::Topics { topics })
                    if self.reading.as_ref().is_some_and(|r| r.has_reader(&operation.client)) =>
                {
                    self.check_topics(topics, report);
                }
                _ => {}
            },
            Seen::Note(Note::ReadAll { round }) => {
                self.reading = Some(ReadBack::new(*round));
            }
            Seen::Note(Note::ReadDone { .. }) => {
                if let Some(reading) = self.reading.take() {
                    self.check_records(&reading, context, report);
                }
            }
            _ => {}
        }
    }
}

/// The topic that a call creates, changes or deletes.
fn changed_topic(call: &Call) -> Option<&str> {
    match call {
        Call::CreateTopic { topic, .. } | Call::GrowTopic { topic, .. } | Call::DeleteTopic { topic } => {
            Some(topic)
        }
        _ => None,
    }
}

impl AckedDurable {
    fn acknowledged(&mut self, operation: &Operation, base: i64) {
        let Call::Produce { topic, partition, values, .. } = &operation.call else { return };
        let acked = self.acked.entry((topic.clone(), *partition)).or_default();
        for (n, value) in (0..).zip(values) {
            let offset = (base >= 0).then(|| base + n);
            // A duplicate acknowledged without an offset must still be at the offset acknowledged earlier.
            let before = acked.get(value).filter(|(_, era)| *era == operation.era);
            let offset = offset.or(before.and_then(|(offset, _)| *offset));
            acked.insert(*value, (offset, operation.era));
        }
    }

    fn check_topics(&self, topics: &[(String, i32)], report: &mut Report) {
        report.evaluated_if(!self.deleted.is_empty(), DELETED_TOPICS);
        for (name, _) in topics.iter().filter(|(name, _)| self.deleted.contains(name)) {
            report.violation(format!("topic {name} was deleted but is still listed"));
        }
        for (name, partitions) in &self.created {
            report.evaluated(CREATED_TOPICS);
            let found = topics.iter().find(|(listed, _)| listed == name).map(|(_, partitions)| *partitions);
            if found != Some(*partitions) {
                report.violation(format!(
                    "topic {name} should have {partitions} partitions but is listed with {found:?}"
                ));
            }
        }
    }

    fn check_records(&self, reading: &ReadBack, context: &Context, report: &mut Report) {
        let empty = BTreeMap::new();
        for (tp, acked) in &self.acked {
            let (topic, partition) = tp;
            let found = reading.found.get(tp).unwrap_or(&empty);
            let max_log_start = context.may_begin_at(tp).0;
            let may_be_deleted =
                |offset: Option<i64>| offset.map_or(max_log_start > 0, |offset| offset < max_log_start);
            let current_era = context.era(topic);
            let is_present = |value: &Value, offset: Option<i64>| match offset {
                Some(offset) => found.get(&offset) == Some(value),
                // A duplicate acknowledged without an offset may be at any offset.
                None => found.values().any(|other| other == value),
            };
            // The last offset of each key; compaction may have removed earlier records.
            let mut last_offsets: BTreeMap<String, i64> = BTreeMap::new();
            if topic.starts_with(COMPACTED) {
                last_offsets.extend(found.iter().map(|(offset, value)| (value.key(), *offset)));
            }
            let is_superseded = |value: &Value, offset: Option<i64>| {
                let last = || last_offsets.get(&value.key());
                topic.starts_with(COMPACTED)
                    && (value.tombstone().is_some()
                        || last().is_some_and(|last| offset.is_none_or(|offset| offset < *last)))
            };
            report.evaluated_if(
                acked.values().any(|(offset, era)| *era == current_era && !may_be_deleted(*offset)),
                RECORDS,
            );
            let applies = |(base, era): &(i64, u32)| *era == current_era && *base >= max_log_start;
            report.evaluated_if(self.last_leader_ack.get(tp).is_some_and(applies), ACKS_1);
            let lost: Vec<_> = acked
                .iter()
                .filter(|(_, (offset, era))| *era == current_era && !may_be_deleted(*offset))
                .filter(|(value, (offset, _))| !is_present(value, *offset) && !is_superseded(value, *offset))
                .collect();
            let Some((value, (offset, _))) = lost.first() else { continue };
            let instead = match offset.and_then(|offset| found.get(&offset)) {
                Some(other) => format!("found {other} instead"),
                None => format!("the log was read up to {}", found.keys().next_back().map_or(0, |o| o + 1)),
            };
            report.violation(format!(
                "{topic}-{partition}: {} acknowledged records lost, first {value} at offset {}; {instead}",
                lost.len(),
                offset.unwrap_or(-1)
            ));
        }
    }
}

#[cfg(test)]
#[path = "acked_durable_test.rs"]
mod tests;
