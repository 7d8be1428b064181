//! Invariant I4: what the clients report agrees with one log.
//!
//! The [model](super) checks the brokers on the wire. This checker needs only the history, so it also covers
//! the retries and positions of a client library, and real clients against a real cluster. It leaves out the
//! offsets from the first one that a fault has destroyed.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::{ByValue, Dense};
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{COMPACTED, Call, Note, OUT_OF_RANGE, Reply, Value};
use std::collections::BTreeMap;

const ONE_OFFSET: Rule = Rule::new(
    "one_offset",
    "An offset has one record, which a producer sent without a definite error, and a record has one offset.",
);
const SEND_ORDER: Rule =
    Rule::new("send_order", "A producer's acknowledged records are stored in send order.");
const POLLS: Rule = Rule::new(
    "polls",
    "A consumer's records are valid, contiguous and below the high watermark. An offset that a client has seen \
     is not out of range.",
);
const READ_BACK: Rule = Rule::new("read_back", "Each read-back finds every acknowledged record.");

/// The state of the `client_records` checker.
#[derive(Default)]
pub(crate) struct ClientRecords {
    values: ByValue<Sent>,
    logs: BTreeMap<TopicPartition, Log>,
    /// The highest offset that clients had seen when each open fetch began.
    seen_before: BTreeMap<u64, i64>,
}

#[derive(Clone, Copy, Default)]
struct Sent {
    /// The attempts that have not definitely failed.
    attempts: u32,
    offset: Option<i64>,
    is_read: bool,
}

#[derive(Default)]
struct Log {
    values: Dense<Value>,
    /// The base offset of each acknowledged batch, by its first value. A retry may be acknowledged without
    /// one.
    acknowledged: BTreeMap<Value, Option<i64>>,
    acknowledged_end: i64,
    /// The highest offset that a consumer has seen.
    seen: i64,
    positions: BTreeMap<String, i64>,
    /// The first offset of the current read-back, and the offset after its last record.
    read_back: Option<(i64, i64)>,
}

impl Checker for ClientRecords {
    identify!("client_records", "I4", [ONE_OFFSET, SEND_ORDER, POLLS, READ_BACK]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        let (operation, outcome) = match seen {
            Seen::Invoked(operation) => (operation, None),
            Seen::Done(operation, outcome) => (operation, Some(*outcome)),
            Seen::Note(Note::ReadDone { .. }) => return self.check_read_back(context, report),
            _ => return,
        };
        let (Call::Produce { topic, partition, .. }
        | Call::Fetch { topic, partition, .. }
        | Call::Assign { topic, partition, .. }) = &operation.call
        else {
            return;
        };
        let tp = (topic.clone(), *partition);
        let checked = match operation.call {
            Call::Produce { .. } => self.check_produce(&tp, (operation, outcome), context, report),
            _ => self.check_consume(&tp, (operation, outcome), context, report),
        };
        if let Err(what) = checked {
            report.violation(format!("{topic}-{partition}: {} {what}", operation.client));
        }
    }
}

impl ClientRecords {
    fn check_produce(
        &mut self,
        tp: &TopicPartition,
        (operation, outcome): (&Operation, Option<Outcome<'_>>),
        context: &Context,
        report: &mut Report,
    ) -> Result<(), String> {
        let (log, kept) = (self.logs.entry(tp.clone()).or_default(), context.records.kept_offsets(tp));
        match (&operation.call, outcome) {
            (Call::Produce { values, .. }, None | Some(Outcome::Fail(_))) => {
                for value in values {
                    let mut sent = self.values.get(*value).copied().unwrap_or_default();
                    sent.attempts = if outcome.is_none() { sent.attempts + 1 } else { sent.attempts - 1 };
                    self.values.insert(*value, sent);
                    if sent.attempts == 0 && sent.is_read {
                        return Err(format!("got a definite error for {value}, which has been read"));
                    }
                }
            }
            // A new leader may lack a record with acks=1.
            (Call::Produce { acks, values, .. }, Some(Outcome::Ok(&Reply::Produced { base })))
                if *acks == -1 || *acks == 1 && !context.replicated(&tp.0) =>
            {
                let (Some(&first), true) = (values.first(), base < kept.end) else { return Ok(()) };
                if base < 0 {
                    log.acknowledged.entry(first).or_default();
                    return Ok(());
                }
                log.acknowledged.insert(first, Some(base));
                log.acknowledged_end = log.acknowledged_end.max(base + values.len() as i64);
                report.evaluated(SEND_ORDER);
                log.check_order(first, base, context.records.forgotten_below(tp)..kept.end)?;
                self.locate(tp, (base..).zip(values.iter().copied()), false, context, report)?;
            }
            _ => {}
        }
        Ok(())
    }

    fn check_consume(
        &mut self,
        tp: &TopicPartition,
        (operation, outcome): (&Operation, Option<Outcome<'_>>),
        context: &Context,
        report: &mut Report,
    ) -> Result<(), String> {
        let (log, kept) = (self.logs.entry(tp.clone()).or_default(), context.records.kept_offsets(tp));
        let is_gap =
            |next: i64, at: i64| at < next || at > next && at <= kept.end && !tp.0.starts_with(COMPACTED);
        match (&operation.call, outcome) {
            (Call::Assign { from, .. }, None) => _ = log.positions.insert(operation.client.clone(), *from),
            (&Call::Fetch { from, .. }, None) => {
                self.seen_before.insert(operation.id, log.seen);
                if let Some(next) = log.positions.get(&operation.client).filter(|next| is_gap(**next, from)) {
                    return Err(format!("fetched from offset {from}, but its position is {next}"));
                }
            }
            (&Call::Fetch { from, .. }, Some(outcome)) => {
                let was_seen =
                    self.seen_before.remove(&operation.id).is_some_and(|seen| from <= seen && seen > 0);
                match outcome {
                    Outcome::Ok(Reply::Fetched { high_watermark, records, .. }) => {
                        report.evaluated_if(!records.is_empty(), POLLS);
                        let mut next = from;
                        for (offset, value) in records {
                            if is_gap(next, *offset) || (0..=*offset).contains(high_watermark) {
                                return Err(format!(
                                    "got {value} at offset {offset}, at position {next} and high watermark {high_watermark}"
                                ));
                            }
                            next = offset + 1;
                        }
                        log.positions.insert(operation.client.clone(), next);
                        log.seen = log.seen.max(*high_watermark).max(records.last().map_or(0, |it| it.0 + 1));
                        if operation.client.starts_with("reader-") {
                            log.read_back.get_or_insert((from, next)).1 = next;
                        }
                        self.locate(tp, records.iter().copied(), true, context, report)?;
                    }
                    Outcome::Ok(Reply::Corrupt { why, .. })
                        if why != OUT_OF_RANGE || kept.contains(&from) =>
                    {
                        return Err(format!("fetched from offset {from} and got corrupt records: {why}"));
                    }
                    Outcome::Fail(why) | Outcome::Info(why)
                        if was_seen && why.starts_with("OffsetOutOfRange") && kept.contains(&from) =>
                    {
                        return Err(format!("got OFFSET_OUT_OF_RANGE for committed offset {from}"));
                    }
                    _ => {}
                }
            }
            _ => {}
        }
        Ok(())
    }

    /// Adds records that were read or acknowledged.
    fn locate(
        &mut self,
        tp: &TopicPartition,
        records: impl Iterator<Item = (i64, Value)>,
        is_read: bool,
        context: &Context,
        report: &mut Report,
    ) -> Result<(), String> {
        let (known, lost_from) =
            (&mut self.logs.get_mut(tp).expect("it was added").values, context.records.kept_offsets(tp).end);
        // A leader that has skipped a deleted batch cannot recognize its retry.
        let unique = context.records.forgotten_below(tp)..lost_from;
        report.evaluated(ONE_OFFSET);
        for (offset, value) in records.filter(|(offset, _)| *offset < lost_from) {
            let sent = self.values.get(value).copied().unwrap_or_default();
            if sent.attempts == 0 {
                return Err(format!(
                    "got {value} at offset {offset}, which no producer sent without a definite error"
                ));
            }
            if let Some(other) = known.get(offset as u64).filter(|other| **other != value) {
                return Err(format!("got {value} at offset {offset}, which was {other}"));
            }
            if let Some(other) =
                sent.offset.filter(|it| *it != offset && unique.contains(it) && unique.contains(&offset))
            {
                return Err(format!("got {value} at offset {offset}, which is also at offset {other}"));
            }
            known.insert(offset as u64, value);
            self.values
                .insert(value, Sent { offset: Some(offset), is_read: sent.is_read || is_read, ..sent });
        }
        Ok(())
    }

    /// The other rules have compared the records, so it is enough that the read-back has covered their
    /// offsets.
    fn check_read_back(&mut self, context: &Context, report: &mut Report) {
        for (tp @ (topic, partition), log) in &mut self.logs {
            let ((from, to), kept) =
                (log.read_back.take().unwrap_or_default(), context.records.kept_offsets(tp));
            let is_missing = |(value, base): &(&Value, &Option<i64>)| match base {
                Some(base) => kept.contains(base) && !(from..to).contains(base),
                None => kept == (0..i64::MAX) && self.values.get(**value).is_none_or(|it| !it.is_read),
            };
            if topic.starts_with(COMPACTED) || log.acknowledged.is_empty() {
                continue;
            }
            report.evaluated(READ_BACK);
            let end = log.acknowledged_end.min(kept.end);
            if log.acknowledged.iter().any(|it| is_missing(&it)) || to.max(kept.start) < end {
                report.violation(format!(
                    "{topic}-{partition}: acknowledged records lost: they end at offset {end}, and the read-back has \
                     found the offsets from {from} to {to}"
                ));
            }
        }
    }
}

impl Log {
    /// Compares an acknowledged batch with its producer's previous and next one, if all are at these offsets.
    fn check_order(&self, first: Value, base: i64, offsets: std::ops::Range<i64>) -> Result<(), String> {
        let located = |(value, base): (&Value, &Option<i64>)| Some((*value, (*base)?));
        let before = self.acknowledged.range(..first).rev().find_map(located);
        let after = self.acknowledged.range(first..).skip(1).find_map(located);
        let mut others = before.into_iter().chain(after).filter(|(value, _)| value.client == first.client);
        match others.find(|(value, other)| (*value < first) != (*other < base) && offsets.contains(other)) {
            Some((value, other)) if offsets.contains(&base) => Err(format!(
                "has records out of order: {value} is at offset {other}, and {first} at offset {base}"
            )),
            _ => Ok(()),
        }
    }
}

#[cfg(test)]
#[path = "client_records_test.rs"]
mod tests;
