//! Invariant I21, for logs that may be truncated: a consumer that validates leader epochs never continues in
//! a log that has diverged from what it has read (KIP-320).
//!
//! Between two seeks, each record that the consumer reads must directly follow the previous one. This is
//! checked at the read-back: a record that still exists has had the same predecessor ever since it was
//! written.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::{Checker, Outcome, Report, Rule, Seen};
use crate::history::{Call, Note, Reply, Value};
use std::collections::BTreeMap;

const DIVERGENCE: Rule = Rule::new(
    "divergence",
    "A consumer that sends leader epochs never continues in a diverged log without an error (KIP-320).",
);

/// A record and its offset.
type Record = (i64, Value);

/// The last record of one poll and the first record of the next.
struct PollBoundary {
    client: String,
    before: Record,
    after: Record,
}

/// The state of the `truncation_detection` checker.
#[derive(Default)]
pub struct TruncationDetection {
    /// For each epoch-validating consumer and partition: the last record read since its seek.
    last: BTreeMap<(String, TopicPartition), Option<Record>>,
    boundaries: BTreeMap<TopicPartition, Vec<PollBoundary>>,
    /// Records found by the current read-back, in partitions that have poll boundaries.
    found: BTreeMap<TopicPartition, BTreeMap<i64, Value>>,
}

impl Checker for TruncationDetection {
    identify!("truncation_detection", "I21", [DIVERGENCE]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Done(operation, Outcome::Ok(reply)) => match (&operation.call, reply) {
                (Call::Assign { topic, partition, in_epochs, .. }, _) => {
                    let key = (operation.client.clone(), (topic.clone(), *partition));
                    self.last.remove(&key);
                    if *in_epochs {
                        self.last.insert(key, None);
                    }
                }
                (Call::Fetch { topic, partition, .. }, Reply::Fetched { records, .. }) => {
                    self.read(&operation.client, (topic.clone(), *partition), records);
                }
                _ => {}
            },
            Seen::Note(Note::ReadAll { .. }) => self.found.clear(),
            Seen::Note(Note::ReadDone { .. }) => self.check(report),
            _ => {}
        }
    }
}

impl TruncationDetection {
    fn read(&mut self, client: &str, tp: TopicPartition, records: &[Record]) {
        if client.starts_with("reader-") {
            if self.boundaries.contains_key(&tp) {
                self.found.entry(tp).or_default().extend(records.iter().copied());
            }
            return;
        }
        let (Some(after), Some(end)) = (records.first(), records.last()) else { return };
        let Some(last) = self.last.get_mut(&(client.to_string(), tp.clone())) else { return };
        if let Some(before) = last.replace(*end) {
            let boundary = PollBoundary { client: client.to_string(), before, after: *after };
            self.boundaries.entry(tp).or_default().push(boundary);
        }
    }

    fn check(&self, report: &mut Report) {
        for ((topic, partition), found) in &self.found {
            let boundaries = self.boundaries.get(&(topic.clone(), *partition)).into_iter().flatten();
            let is_present = |(offset, value): Record| found.get(&offset) == Some(&value);
            for PollBoundary { client, before, after } in
                boundaries.filter(|boundary| is_present(boundary.after))
            {
                report.evaluated(DIVERGENCE);
                if let Some(other) = found.get(&before.0).filter(|other| **other != before.1) {
                    report.violation(format!(
                        "{topic}-{partition}: {client} read {} at offset {} and continued with {} at \
                         offset {}, but the log has {other} at the first offset",
                        before.1, before.0, after.1, after.0
                    ));
                }
            }
        }
    }
}

#[cfg(test)]
#[path = "truncation_detection_test.rs"]
mod tests;
