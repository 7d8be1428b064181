//! I20 for partitions: a leader writes only in its own epoch, and followers have only batches that the
//! epoch's leader wrote.
//!
//! A replica that has learned of a later epoch stops appending as leader of an earlier one. Each replicated
//! batch must have been written by the leader of its epoch, as shown by that leader's event or, if it died
//! between the write and the event, by its disk. `stale_epochs` checks the metadata log.
//!
//! A role belongs to a log. While a disk hangs, its log of a removed replica stays the leader of its epoch,
//! even if the broker has become a replica again on another disk.

use crate::checkers::context::Context;
use crate::checkers::log_dirs::{self, Observed};
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const OWN_EPOCH: Rule = Rule::new(
    "own_epoch",
    "A leader appends only in its own epoch, and a follower only what that epoch's leader wrote.",
);

/// The state of the `partition_epochs` checker.
#[derive(Default)]
pub struct PartitionEpochs {
    /// The partitions that each broker leads, with the epoch.
    leading: BTreeMap<(BrokerId, PartitionKey), LeaderEpoch>,
    /// The same for logs that a second log of their broker has replaced, until they are removed.
    replaced: BTreeMap<(BrokerId, PartitionKey), LeaderEpoch>,
    /// The leader of each epoch.
    leaders: BTreeMap<(PartitionKey, LeaderEpoch), BrokerId>,
    /// The highest end offset written in each epoch.
    written: BTreeMap<(PartitionKey, LeaderEpoch), Offset>,
}

impl Checker for PartitionEpochs {
    identify!("partition_epochs", "I20", [OWN_EPOCH]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some(&Observed::SecondLog { broker, partition }) = log_dirs::observed(seen) {
            self.replaced.extend(self.leading.remove_entry(&(broker, partition)));
        }
        match seen {
            Seen::Event { event: Event::BecameLeader { partition: METADATA, .. }, .. } => {}
            Seen::Event { event: Event::Appended { partition: METADATA, .. }, .. } => {}
            Seen::Event { broker, event: Event::BecameLeader { partition, epoch } } => {
                self.leading.insert((*broker, *partition), *epoch);
                self.leaders.entry((*partition, *epoch)).or_insert(*broker);
            }
            Seen::Event { broker, event: Event::BecameFollower { partition, .. } } => {
                self.leading.remove(&(*broker, *partition));
            }
            Seen::Event { broker, event: Event::Left { partition } } => {
                self.replaced.remove(&(*broker, *partition));
            }
            Seen::Event { broker, event: Event::Appended { partition, epoch, end, .. } } => {
                let name = || context.name(*partition);
                report.evaluated(OWN_EPOCH);
                let replaced = self.replaced.get(&(*broker, *partition)).filter(|leads| *leads == epoch);
                match replaced.or(self.leading.get(&(*broker, *partition))) {
                    Some(leads) if leads == epoch => self.wrote(*partition, *epoch, end.0),
                    Some(leads) => report.violation(format!(
                        "{}: broker {broker} is leader in epoch {leads} but appended in epoch {epoch}",
                        name()
                    )),
                    None if self.written.get(&(*partition, *epoch)) >= Some(&end.0) => {}
                    None => report.violation(format!(
                        "{}: broker {broker} replicated up to {end} in epoch {epoch}, but the end \
                         offset written in that epoch is {:?} (leader {:?})",
                        name(),
                        self.written.get(&(*partition, *epoch)),
                        self.leaders.get(&(*partition, *epoch)).map(|id| id.0),
                    )),
                }
            }
            Seen::Replayed { broker, logs, .. } => {
                for (key, log) in *logs {
                    for batch in &log.batches {
                        if self.leaders.get(&(*key, batch.epoch)) == Some(broker) {
                            self.wrote(*key, batch.epoch, batch.end);
                        }
                    }
                }
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.leading.retain(|(id, _), _| id.0 != *broker);
                self.replaced.retain(|(id, _), _| id.0 != *broker);
            }
            _ => {}
        }
    }
}

impl PartitionEpochs {
    fn wrote(&mut self, partition: PartitionKey, epoch: LeaderEpoch, end: Offset) {
        let written = self.written.entry((partition, epoch)).or_insert(end);
        *written = (*written).max(end);
    }
}

#[cfg(test)]
#[path = "partition_epochs_test.rs"]
mod tests;
