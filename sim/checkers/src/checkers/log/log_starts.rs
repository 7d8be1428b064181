//! Invariant I28: a log start offset advances only past records that are committed and eligible for deletion.
//! Once a broker has reported it, it moves back only if the log is truncated or recreated.
//!
//! `allowed_starts` decides which records are eligible. A broker persists the offset before it reports it, so
//! a crash never brings deleted records back.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::{Checker, Report, Seen};
use crate::history::{Call, Note};
use model::{Offset, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

/// The state of the `log_starts` checker.
#[derive(Default)]
pub struct LogStarts {
    /// The log start offset that each broker has reported.
    reported: BTreeMap<(i32, PartitionKey), Offset>,
    /// Replicas that a reassignment may be removing. A broker drops a log's checkpoints before it renames the
    /// directory, so a crash in between leaves the log without its start offset.
    leaving: BTreeSet<(i32, PartitionKey)>,
    /// The highest high watermark ever reported for each partition.
    committed: BTreeMap<PartitionKey, Offset>,
}

impl Checker for LogStarts {
    fn name(&self) -> &'static str {
        "log_starts"
    }

    fn invariant(&self) -> &'static str {
        "I28"
    }

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::Wiped { broker } | Note::DiskLied { broker }) => {
                self.reported.retain(|(id, _), _| id != broker);
            }
            Seen::Invoked(operation) => {
                if let Call::MovePartition { topic, partition, brokers } = &operation.call {
                    let is_removed = |(broker, key): &&(i32, PartitionKey)| {
                        (context.topic(*key), key.index.0) == (Some(topic.as_str()), *partition)
                            && brokers.as_ref().is_none_or(|brokers| !brokers.contains(broker))
                    };
                    self.leaving.extend(self.reported.keys().filter(is_removed));
                }
            }
            Seen::Event { event: Event::HighWatermark { partition, to }, .. } => {
                let committed = self.committed.entry(*partition).or_default();
                *committed = (*committed).max(*to);
            }
            Seen::Event { broker, event: Event::Truncated { partition, end } } => {
                if let Some(reported) = self.reported.get_mut(&(*broker, *partition)) {
                    *reported = end.0.min(*reported);
                }
            }
            Seen::Event { broker, event: Event::Left { partition } } => {
                self.reported.remove(&(*broker, *partition));
                self.leaving.remove(&(*broker, *partition));
            }
            Seen::Event { broker, event: Event::Recovered { partition, start, end, .. } } => {
                let replica = (*broker, *partition);
                let reported =
                    self.reported.insert(replica, *start).filter(|_| !self.leaving.contains(&replica));
                // A crash can keep a follower from reporting that it has replaced its log with an empty one
                // at the base of the batch that contains the start offset.
                let may_be_replaced = end.0 == *start
                    && context.topic(*partition).is_some_and(|topic| context.replicated(topic));
                if let Some(reported) = reported.filter(|reported| reported > start && !may_be_replaced) {
                    report.violation(format!(
                        "{}: broker {broker} recovered with log start offset {start}, but had reported \
                         {reported}",
                        context.name(*partition)
                    ));
                }
            }
            Seen::Trimmed { broker, partition, start, .. } if *partition != METADATA => {
                self.reported.insert((*broker, *partition), *start);
                let name = context.name(*partition);
                let committed = self.committed.get(partition).copied().unwrap_or_default();
                if *start > committed {
                    report.violation(format!(
                        "{name}: broker {broker} advanced the log start offset to {start}, beyond the \
                         high watermark {committed}"
                    ));
                }
                let allowed = context.may_begin(*partition);
                if let Some(allowed) = allowed.filter(|allowed| start > allowed) {
                    report.violation(format!(
                        "{name}: broker {broker} advanced the log start offset to {start}; the highest \
                         allowed is {allowed}"
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "log_starts_test.rs"]
mod tests;
