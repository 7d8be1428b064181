//! Invariant I28: a log start offset advances only past records that are committed and eligible for deletion.
//! Once a broker has reported it, it moves back only if the log is truncated or recreated.
//!
//! `allowed_starts` decides which records are eligible. A broker persists the offset before it reports it, so
//! a crash never brings deleted records back.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::placement::LostDisk;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::{Call, Note};
use model::{BrokerId, Offset, PartitionEpoch, PartitionKey, TopicId};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const COMMITTED: Rule = Rule::new("committed", "A log start offset passes only committed records.");
const ELIGIBLE: Rule =
    Rule::new("eligible", "It passes only records that retention or DeleteRecords allows deleting.");
const DURABLE: Rule = Rule::new(
    "durable",
    "It decreases only if the log is truncated or replaced, or if the broker was removing the replica for a \
     reassignment.",
);

/// The state of the `log_starts` checker.
#[derive(Default)]
pub struct LogStarts {
    /// The log start offset that each broker has reported.
    reported: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// The replicas that a requested reassignment or cancellation may remove.
    requested: BTreeSet<(BrokerId, PartitionKey)>,
    /// Those whose removal may have begun, because they were outside the ISR while their broker ran. A broker
    /// drops a log's checkpoints before it renames the directory, so a crash in between leaves the log
    /// without its start offset. The exemption ends when the replica is removed or is in the ISR again.
    leaving: BTreeSet<(BrokerId, PartitionKey)>,
    /// The latest ISR of each partition.
    isrs: BTreeMap<PartitionKey, (PartitionEpoch, Vec<BrokerId>)>,
    /// The brokers that have stopped, and have not served clients since.
    down: BTreeSet<BrokerId>,
    /// The highest high watermark ever reported for each partition.
    committed: BTreeMap<PartitionKey, Offset>,
    /// The topics that a client has tried to delete. Their remote segments may be deleted, and the log start
    /// offset follows those on a broker that has not learned of the deletion.
    deleted: BTreeSet<TopicId>,
}

impl Checker for LogStarts {
    identify!("log_starts", "I28", [COMMITTED, ELIGIBLE, DURABLE]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some(disk) = LostDisk::of(seen) {
            self.reported.retain(|(id, partition), _| !disk.had(*id, *partition));
        }
        match seen {
            Seen::Invoked(operation) => {
                if let Call::MovePartition { topic, partition, brokers } = &operation.call {
                    let is_removed = |(broker, key): &&(BrokerId, PartitionKey)| {
                        (context.topic(*key), key.index.0) == (Some(topic.as_str()), *partition)
                            && brokers.as_ref().is_none_or(|brokers| !brokers.contains(&broker.0))
                    };
                    self.requested.extend(self.reported.keys().filter(is_removed));
                    self.update_leaving();
                } else if let Call::DeleteTopic { topic } = &operation.call {
                    let named = context.names.iter().filter(|(_, name)| *name == topic);
                    self.deleted.extend(named.map(|(id, _)| *id));
                }
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                // A broker also removes replicas while it starts.
                self.down.remove(&BrokerId(*broker));
                self.update_leaving();
                self.down.insert(BrokerId(*broker));
            }
            Seen::Event { broker, event: Event::Started { .. } } => {
                self.down.remove(broker);
                self.update_leaving();
            }
            Seen::Event {
                event:
                    Event::IsrWritten { partition, partition_epoch, members, .. }
                    | Event::InSync { partition, partition_epoch, members, .. },
                ..
            } if self.isrs.get(partition).is_none_or(|(known, _)| known <= partition_epoch) => {
                self.isrs.insert(*partition, (*partition_epoch, members.clone()));
                self.update_leaving();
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
                self.requested.remove(&(*broker, *partition));
            }
            Seen::Event { broker, event: Event::Recovered { partition, start, end, .. } } => {
                self.check_recovery((*broker, *partition), *start, end.0, context, report);
            }
            Seen::Trimmed { broker, partition, start, .. } if *partition != METADATA => {
                self.reported.insert((*broker, *partition), *start);
                self.check_advance((*broker, *partition), *start, context, report);
            }
            _ => {}
        }
    }
}

impl LogStarts {
    fn check_recovery(
        &mut self,
        replica: (BrokerId, PartitionKey),
        start: Offset,
        end: Offset,
        context: &Context,
        report: &mut Report,
    ) {
        let (broker, partition) = replica;
        // The local start offset of a tiered log may move back, but not below the log start offset.
        let reported = match context.is_tiered(partition) {
            true => self.reported.get(&replica).copied(),
            false => self.reported.insert(replica, start),
        };
        let reported = reported.filter(|_| !self.leaving.contains(&replica));
        self.reported.entry(replica).and_modify(|it| *it = start.min(*it)).or_default();
        // A crash can keep a follower from reporting that it has replaced its log with an empty one
        // at the base of the batch that contains the start offset.
        let may_be_replaced =
            end == start && context.topic(partition).is_some_and(|topic| context.replicated(topic));
        let Some(reported) = reported.filter(|_| !may_be_replaced) else { return };
        report.evaluated(DURABLE);
        if reported > start {
            report.violation(format!(
                "{}: broker {broker} recovered with log start offset {start}, but had reported \
                 {reported}",
                context.name(partition)
            ));
        }
    }

    fn check_advance(
        &self,
        (broker, partition): (BrokerId, PartitionKey),
        start: Offset,
        context: &Context,
        report: &mut Report,
    ) {
        let name = context.name(partition);
        let committed = self.committed.get(&partition).copied().unwrap_or_default();
        report.evaluated(COMMITTED);
        if start > committed {
            report.violation(format!(
                "{name}: broker {broker} advanced the log start offset to {start}, beyond the \
                 high watermark {committed}"
            ));
        }
        if context.is_tiered(partition) && self.deleted.contains(&partition.topic) {
            return;
        }
        let Some(allowed) = context.may_begin(partition) else { return };
        report.evaluated(ELIGIBLE);
        if start > allowed {
            report.violation(format!(
                "{name}: broker {broker} advanced the log start offset to {start}; the highest \
                 allowed is {allowed}"
            ));
        }
    }

    fn update_leaving(&mut self) {
        for replica @ (broker, key) in &self.requested {
            if self.isrs.get(key).is_none_or(|(_, isr)| isr.contains(broker)) {
                self.leaving.remove(replica);
            } else if !self.down.contains(broker) {
                self.leaving.insert(*replica);
            }
        }
    }
}

#[cfg(test)]
#[path = "log_starts_test.rs"]
mod tests;
