//! Invariant I22: a definite error means that nothing was applied.
//!
//! The client that writes the history decides which errors are definite (`history::definite`). A record whose
//! send failed definitely must never be read, before or after the error arrived. This includes a broker
//! rejecting the retry of a batch that it has already written. The exception is a log that was reopened or
//! truncated since the first attempt, because the broker may no longer remember every batch in it.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::ByValue;
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply, Value};
use runtime::internal::Event;
use std::collections::BTreeMap;

const NO_EFFECT: Rule = Rule::new(
    "no_effect",
    "A record that got a definite error is never read. A duplicate of one of a producer's last five \
     batches is not rejected as out of order.",
);

/// The state of the `definite_error` checker.
#[derive(Default)]
pub struct DefiniteError {
    failed: ByValue<String>,
    read: ByValue<()>,
    /// By a batch's first value: the ID and time of the operation that first sent it.
    first_attempts: BTreeMap<Value, (u64, u64)>,
    /// The last time that a replica of each partition was opened or truncated.
    reopened: BTreeMap<TopicPartition, u64>,
}

impl DefiniteError {
    /// Whether this is a retry that the broker may not recognize, because a log was reopened after the first
    /// attempt.
    fn is_retry_after_reopen(&self, operation: &Operation) -> bool {
        let Call::Produce { topic, partition, values, .. } = &operation.call else { return false };
        let first = values.first().and_then(|value| self.first_attempts.get(value));
        let reopened = self.reopened.get(&(topic.clone(), *partition));
        first.zip(reopened).is_some_and(|((id, begun), reopened)| *id != operation.id && begun <= reopened)
    }
}

impl Checker for DefiniteError {
    identify!("definite_error", "I22", [NO_EFFECT]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                if let Some(first) = operation.values().first() {
                    self.first_attempts.entry(*first).or_insert((operation.id, context.now));
                }
            }
            Seen::Event {
                event: Event::Recovered { partition, .. } | Event::Truncated { partition, .. },
                ..
            } => {
                if let Some(topic) = context.topic(*partition) {
                    self.reopened.insert((topic.to_string(), partition.index.0), context.now);
                }
            }
            Seen::Done(operation, Outcome::Fail(_)) if self.is_retry_after_reopen(operation) => {}
            Seen::Done(operation, Outcome::Fail(error)) => {
                for value in operation.values() {
                    report.evaluated(NO_EFFECT);
                    if self.read.get(*value).is_some() {
                        report.violation(format!("{value} was rejected ({error}) after it had been read"));
                    }
                    self.failed.insert(*value, error.to_string());
                }
            }
            Seen::Done(operation, Outcome::Ok(Reply::Fetched { records, .. })) => {
                let Call::Fetch { topic, partition, .. } = &operation.call else { return };
                for (offset, value) in records {
                    if let Some(error) = self.failed.get(*value) {
                        report.violation(format!(
                            "{topic}-{partition}: {value} was rejected ({error}) but is at offset \
                             {offset}"
                        ));
                    }
                    self.read.insert(*value, ());
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "definite_error_test.rs"]
mod tests;
