//! Invariant I63: the last stable offset is the first offset of the oldest open transaction, or else the high
//! watermark. After faults heal, every transaction ends, and the last stable offset of every replica reaches
//! the high watermark.
//!
//! A transaction whose commit is acknowledged was open until its producer requested the commit, so no earlier
//! response may have a last stable offset beyond one of its records. In a log from which nothing is removed,
//! the read-back shows where each transaction began and ended.

use super::tracker::Span;
use super::{BatchKind, Log, Name, Observed, Read, Unsequenced, observed};
use crate::checkers::{Checker, Context, Report, Rule, Seen, TopicPartition};
use crate::history::COMPACTED;
use std::collections::BTreeMap;

const BELOW_HIGH_WATERMARK: Rule =
    Rule::new("below_high_watermark", "The last stable offset is at most the high watermark.");
const BELOW_OPEN: Rule = Rule::new("below_open", "It passes no record of an open transaction.");
const AT_OPEN: Rule =
    Rule::new("at_open", "Below the high watermark, it is the start of an open transaction.");
const ALL_END: Rule = Rule::new(
    "all_end",
    "After faults heal, every transaction ends, and the last stable offset reaches the high watermark on \
     every replica (no unseen record).",
);
const OWN_MARKER: Rule = Rule::new("own_marker", "A batch keeps its own marker.");

/// The state of the `stable_offsets` checker.
#[derive(Default)]
pub struct StableOffsets {
    /// The highest last stable offset in any response.
    highest: BTreeMap<TopicPartition, i64>,
    /// For each last stable offset below the high watermark: the highest such high watermark.
    held: BTreeMap<TopicPartition, BTreeMap<i64, i64>>,
    /// The offsets of the batches of each transaction that has not requested its commit.
    written: BTreeMap<Name, Vec<(TopicPartition, i64)>>,
    /// The violation if a transaction turns out to have been open when it requested its commit.
    passed: BTreeMap<Name, String>,
}

impl Checker for StableOffsets {
    identify!("stable_offsets", "I63", [BELOW_HIGH_WATERMARK, BELOW_OPEN, AT_OPEN, ALL_END, OWN_MARKER]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let Some((client, began, observed)) = observed(seen) else { return };
        let tracker = &context.transactions;
        match observed {
            Observed::Written { values, base: Some(base) } => {
                let record = &tracker.records[&values[0]];
                if let Some(name) = record.transaction {
                    self.written.entry(name).or_default().push((record.tp.clone(), *base));
                }
            }
            Observed::StableOffset(tp, stable) => self.raise(tp, *stable),
            Observed::Read(Read { tp, ends: Some((stable, high_watermark)), .. }) => {
                self.raise(tp, *stable);
                report.evaluated(BELOW_HIGH_WATERMARK);
                if stable > high_watermark {
                    report.violation(format!(
                        "{}-{}: {client} got last stable offset {stable} at high watermark {high_watermark}",
                        tp.0, tp.1
                    ));
                } else if stable < high_watermark {
                    let highest = self.held.entry(tp.clone()).or_default().entry(*stable).or_default();
                    *highest = (*highest).max(*high_watermark);
                }
            }
            Observed::Requested(name, Unsequenced::Commit) => {
                for (tp, offset) in self.written.remove(name).unwrap_or_default() {
                    let stable = self.highest.get(&tp).copied().unwrap_or(0);
                    if stable > offset && offset >= context.may_begin_at(&tp).0 {
                        let (topic, partition) = tp;
                        let what = format!(
                            "{topic}-{partition}: the last stable offset was {stable} while {name} was open \
                             at offset {offset}"
                        );
                        self.passed.insert(*name, what);
                    }
                }
            }
            Observed::Committed(name) if tracker.transactions[name].is_atomic() => {
                report.evaluated(BELOW_OPEN);
                self.passed.remove(name).into_iter().for_each(|what| report.violation(what));
            }
            Observed::Log(log) => self.check_log(log, context, report),
            Observed::Unfinished(what) => {
                let waited_s = (context.now() - began).as_secs();
                report.violation(format!("after {waited_s} s without faults, {what}"));
            }
            _ => {}
        }
    }
}

impl StableOffsets {
    fn raise(&mut self, tp: &TopicPartition, stable: i64) {
        let highest = self.highest.entry(tp.clone()).or_default();
        *highest = stable.max(*highest);
    }

    fn check_log(&mut self, log: &Log, context: &Context, report: &mut Report) {
        let ((topic, partition), spans) = (&log.tp, log.spans());
        report.evaluated(ALL_END);
        if let Some(Span { first, .. }) = spans.iter().find(|span| span.marker.is_none()) {
            report.violation(format!(
                "{topic}-{partition}: the transaction at offset {first} has no marker, but is below the last \
                 stable offset"
            ));
        }
        report.evaluated(OWN_MARKER);
        if let Some((batch, marker)) = foreign_marker(log) {
            report.violation(format!(
                "{topic}-{partition}: the batch at offset {batch} has lost its marker; the next one, at offset \
                 {marker}, is of a later epoch"
            ));
        }
        let held = self.held.remove(&log.tp).unwrap_or_default();
        if topic.starts_with(COMPACTED) || context.may_begin_at(&log.tp).0 > 0 {
            return;
        }
        let ends: BTreeMap<i64, i64> = spans
            .iter()
            .map(|span| (span.first, span.marker.map_or(i64::MAX, |(offset, _)| offset)))
            .collect();
        if !held.is_empty() {
            report.evaluated(AT_OPEN);
        }
        let is_wrong = |(stable, high_watermark): &(i64, i64)| ends.get(stable) < Some(high_watermark);
        if let Some((stable, high_watermark)) = held.into_iter().find(is_wrong) {
            report.violation(format!(
                "{topic}-{partition}: the last stable offset was {stable} at high watermark {high_watermark}, \
                 but no open transaction began there"
            ));
        }
    }
}

/// The offsets of a batch and of its producer's next marker, if that marker ends a later transaction. A
/// marker has the epoch of its batches, or the next one.
fn foreign_marker(log: &Log) -> Option<(i64, i64)> {
    let mut open = BTreeMap::new();
    log.batches.iter().find_map(|batch| match batch.kind {
        BatchKind::Transactional if !batch.records.is_empty() => {
            open.entry(batch.producer.id).or_insert(batch);
            None
        }
        BatchKind::Marker { .. } => {
            let first = open.remove(&batch.producer.id)?;
            (batch.producer.epoch.saturating_sub(first.producer.epoch) > 1)
                .then_some((first.base, batch.base))
        }
        _ => None,
    })
}

#[cfg(test)]
#[path = "stable_offsets_test.rs"]
mod tests;
