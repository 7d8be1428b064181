//! Invariant I22: a definite error means that nothing was applied.
//!
//! The client that writes the history decides which errors are definite (`history::definite`). A record whose
//! send failed definitely must never be read, before or after the error arrived. This includes a broker
//! rejecting the retry of a batch that it has already written. The exception is a log that was reopened or
//! truncated since the first attempt, because the broker may no longer remember every batch in it.
//!
//! NOT_LEADER_OR_FOLLOWER is also definite while the partition keeps its leader. A stock producer without
//! idempotence retries it at once, so a leader that appends first would store one copy for each attempt. A
//! leader that stops, or whose disk fails, may return it before the leader change.

use crate::checkers::context::{Context, TopicPartition};
use crate::checkers::support::dense::ByValue;
use crate::checkers::support::faults::FaultKind::{DataLoss, DiskError, Process};
use crate::checkers::{Checker, Operation, Outcome, Report, Rule, Seen};
use crate::history::{Call, Note, Reply, Value};
use model::Instant;
use runtime::Event;
use std::collections::BTreeMap;

const NO_EFFECT: Rule = Rule::new(
    "no_effect",
    "A record that got a definite error is never read. A duplicate of one of a producer's last five \
     batches is not rejected as out of order.",
);
const NO_COPY: Rule = Rule::new(
    "no_copy",
    "While a partition keeps its leader, a batch that gets NOT_LEADER_OR_FOLLOWER is not stored, so a retry \
     without idempotence adds no copy.",
);

/// The history's text for NOT_LEADER_OR_FOLLOWER.
const NOT_LEADER: &str = "NotLeaderOrFollower (6)";

/// The state of the `definite_error` checker.
#[derive(Default)]
pub struct DefiniteError {
    failed: ByValue<String>,
    read: ByValue<()>,
    /// By a batch's first value: the ID and time of the operation that first sent it.
    first_attempts: BTreeMap<Value, (u64, Instant)>,
    /// The last time that a replica of each partition was opened or truncated.
    reopened: BTreeMap<TopicPartition, Instant>,
    /// The first values of the batches that were sent more than once.
    resent: ByValue<()>,
    /// The first values of the batches that got [`NOT_LEADER`] without a leader change.
    redirected: Vec<Value>,
}

impl DefiniteError {
    /// The batch's first value, if its partition has had one healthy leader since the first attempt.
    fn sent_under_one_leader(&self, operation: &Operation, context: &Context) -> Option<Value> {
        let Call::Produce { topic, partition, values, .. } = &operation.call else { return None };
        let (first, &(_, sent)) = self.first_attempts.get_key_value(values.first()?)?;
        let leader = context.leaderships(topic, Some(*partition)).next()?.stable_leader(sent)?;
        let may_stop =
            context.conditions.faults.on_broker_since(leader, &[Process, DiskError, DataLoss], sent);
        (!may_stop && !context.leader_changed(topic, Some(*partition), sent)).then_some(*first)
    }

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
    identify!("definite_error", "I22", [NO_EFFECT, NO_COPY]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                if let Some(first) = operation.values().first()
                    && self.first_attempts.entry(*first).or_insert((operation.id, context.now())).0
                        != operation.id
                {
                    self.resent.insert(*first, ());
                }
            }
            Seen::Done(operation, Outcome::Info(error)) => {
                let first = self.sent_under_one_leader(operation, context);
                report.evaluated_if(first.is_some(), NO_COPY);
                self.redirected.extend(first.filter(|_| *error == NOT_LEADER));
            }
            Seen::Note(Note::ReadDone { .. }) => {
                for value in self.redirected.drain(..) {
                    if self.read.get(value).is_some() && self.resent.get(value).is_none() {
                        report.violation(format!("{value} got {NOT_LEADER} under one leader but was stored"));
                    }
                }
            }
            Seen::Event {
                event: Event::Recovered { partition, .. } | Event::Truncated { partition, .. },
                ..
            } => {
                if let Some(topic) = context.topic(*partition) {
                    self.reopened.insert((topic.to_string(), partition.index.0), context.now());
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
