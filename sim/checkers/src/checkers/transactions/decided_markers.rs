//! Invariant I69: a leader appends a marker only after the decision is committed in `__transaction_state`.
//! Otherwise the next coordinator may lack the decision, and end the transaction the other way.
//!
//! The brokers' events give the times, and the read-back gives the records. A marker is compared with the
//! first decision of its producer epoch, unless compaction may have removed an earlier one.

use super::{BatchKind, Log, Observed, ProducerEpoch, STATE_TOPIC, StateRecord, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen};
use model::{BrokerId, Instant, LeaderEpoch, PartitionKey};
use runtime::Event;
use sim_scenario::scenario::transactions::KEPT;
use std::collections::{BTreeMap, BTreeSet};

const AFTER_DECISION: Rule = Rule::new(
    "after_decision",
    "A leader appends a marker only after the decision is committed in `__transaction_state`.",
);

/// The state of the `decided_markers` checker.
#[derive(Default)]
pub struct DecidedMarkers {
    /// The epochs in which each broker has led each partition.
    leaderships: BTreeSet<(PartitionKey, LeaderEpoch, BrokerId)>,
    /// The last time at which a leader appended at each offset of a topic with transactions.
    appended: BTreeMap<(PartitionKey, i64), Instant>,
    /// Each new maximum of a partition's high watermark, with its time.
    committed: BTreeMap<PartitionKey, Vec<(i64, Instant)>>,
    /// When the first decision of each epoch was committed.
    decided: BTreeMap<ProducerEpoch, Instant>,
}

impl Checker for DecidedMarkers {
    identify!("decided_markers", "I69", [AFTER_DECISION]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match (seen, observed(seen)) {
            (Seen::Event { broker, event }, _) => self.event(*broker, event, context),
            (_, Some((.., Observed::StateLog(index, records)))) => {
                self.find_decisions(*index, records, context)
            }
            (_, Some((.., Observed::Log(log)))) => self.check(log, context, report),
            _ => {}
        }
    }
}

impl DecidedMarkers {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context) {
        match *event {
            Event::BecameLeader { partition, epoch } => {
                _ = self.leaderships.insert((partition, epoch, broker))
            }
            Event::Appended { partition, epoch, base, end, .. }
                if self.leaderships.contains(&(partition, epoch, broker))
                    && context.topic(partition).is_some_and(|topic| topic.contains(KEPT)) =>
            {
                self.appended.extend((base.0..end.0.0).map(|offset| ((partition, offset), context.now())));
            }
            // No client may know the name of a new topic yet.
            Event::HighWatermark { partition, to }
                if context.topic(partition).is_none_or(|topic| topic == STATE_TOPIC) =>
            {
                let maxima = self.committed.entry(partition).or_default();
                if maxima.last().is_none_or(|(last, _)| *last < to.0) {
                    maxima.push((to.0, context.now()));
                }
            }
            _ => {}
        }
    }

    /// The key of a partition that has had a leader.
    fn key(&self, topic: &str, index: i32, context: &Context) -> Option<PartitionKey> {
        let mut keys = self.leaderships.iter().map(|(key, ..)| *key);
        keys.find(|key| key.index.0 == index && context.topic(*key) == Some(topic))
    }

    fn find_decisions(&mut self, index: i32, records: &[StateRecord], context: &Context) {
        let Some(maxima) = self.key(STATE_TOPIC, index, context).and_then(|key| self.committed.get(&key))
        else {
            return;
        };
        // Compaction leaves a gap wherever it has removed a record.
        for run in records.chunk_by(|a, b| a.offset + 1 == b.offset) {
            let (mut previous, mut begun) = (BTreeMap::new(), BTreeSet::new());
            for StateRecord { offset, id, producer, is_decision } in run {
                let is_new =
                    previous.insert(id, *producer).map_or(run[0].offset == 0, |before| before != *producer);
                begun.extend(producer.filter(|_| is_new));
                if let Some(producer) = producer.filter(|producer| *is_decision && begun.contains(producer))
                    && let Some((_, time)) = maxima.get(maxima.partition_point(|(to, _)| to <= offset))
                {
                    self.decided.entry(producer).or_insert(*time);
                }
            }
        }
    }

    fn check(&self, Log { tp: (topic, index), batches }: &Log, context: &Context, report: &mut Report) {
        let Some(key) = self.key(topic, *index, context) else { return };
        for marker in batches.iter().filter(|batch| matches!(batch.kind, BatchKind::Marker { .. })) {
            let (Some(appended), Some(decided)) =
                (self.appended.get(&(key, marker.base)), self.decided.get(&marker.producer))
            else {
                continue;
            };
            report.evaluated(AFTER_DECISION);
            if appended < decided {
                return report.violation(format!(
                    "{topic}-{index}: the marker of {} at offset {} was appended {} us before its decision was \
                     committed",
                    marker.producer,
                    marker.base,
                    (*decided - *appended).as_micros()
                ));
            }
        }
    }
}

#[cfg(test)]
#[path = "decided_markers_test.rs"]
mod tests;
