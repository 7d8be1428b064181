//! Invariant I5: an acknowledged creation, growth or deletion of a topic holds in every read-back.
//!
//! After such a request with an unknown outcome, the name is no longer checked, because the request may still
//! take effect.

use crate::checkers::{Checker, Context, Outcome, Report, Rule, Seen};
use crate::history::{Call, Reply};
use std::collections::{BTreeMap, BTreeSet};

const CREATED: Rule = Rule::new("created", "A topic has the partitions whose creation was acknowledged.");
const DELETED: Rule = Rule::new("deleted", "A topic whose deletion was acknowledged is not listed.");

/// The state of the `topic_changes` checker.
#[derive(Default)]
pub(crate) struct TopicChanges {
    /// The number of partitions that each topic must have; `None` after a deletion.
    expected: BTreeMap<String, Option<i32>>,
    unknown: BTreeSet<String>,
}

impl Checker for TopicChanges {
    identify!("topic_changes", "I5", [CREATED, DELETED]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Invoked(operation) => {
                _ = change(&operation.call).map(|(topic, _)| self.expected.remove(topic))
            }
            Seen::Done(operation, Outcome::Info(_)) => {
                self.unknown.extend(change(&operation.call).map(|(topic, _)| topic.clone()));
            }
            Seen::Done(operation, Outcome::Ok(Reply::Done)) => {
                if let Some((topic, partitions)) = change(&operation.call) {
                    // The responses to concurrent increases may arrive in any order.
                    let known = self.expected.entry(topic.clone()).or_default();
                    *known = partitions.and(partitions.max(*known));
                }
            }
            Seen::Done(operation, Outcome::Ok(Reply::Topics { topics }))
                if operation.client.starts_with("reader-") =>
            {
                for (name, expected) in self.expected.iter().filter(|(name, _)| !self.unknown.contains(*name))
                {
                    report.evaluated(if expected.is_some() { CREATED } else { DELETED });
                    let found =
                        topics.iter().find(|(listed, _)| listed == name).map(|(_, partitions)| *partitions);
                    if found != *expected {
                        report.violation(format!(
                            "topic {name} should have {expected:?} partitions, but has {found:?}"
                        ));
                    }
                }
            }
            _ => {}
        }
    }
}

/// The topic that a call creates, grows or deletes, and its partitions afterwards.
fn change(call: &Call) -> Option<(&String, Option<i32>)> {
    match call {
        Call::CreateTopic { topic, partitions, .. } | Call::GrowTopic { topic, partitions } => {
            Some((topic, Some(*partitions)))
        }
        Call::DeleteTopic { topic } => Some((topic, None)),
        _ => None,
    }
}

#[cfg(test)]
#[path = "topic_changes_test.rs"]
mod tests;
