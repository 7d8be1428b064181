//! Invariant I107: a broker never opens a log that a corrupt journal has left without fsynced records.
//!
//! It may give up the replica and fetch the rest again, or keep the log closed until the journal is restored.

use crate::checkers::audits::Observation;
use crate::checkers::context::Context;
use crate::checkers::{Audited, Checker, Report, Rule, Seen};
use model::{BrokerId, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const DETECTED: Rule = Rule::new(
    "detected",
    "If a corrupt journal frame had fsynced records of a log, the broker gives up that replica, or opens it \
     only after the journal is restored.",
);

/// The state of the `corrupt_journal` checker.
#[derive(Default)]
pub struct CorruptJournal {
    /// The durable end that each replica last reported.
    synced: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// The end that each log must reach whose records were corrupted since it was last opened.
    required: BTreeMap<(BrokerId, PartitionKey), Offset>,
}

impl Checker for CorruptJournal {
    identify!("corrupt_journal", "I107", [DETECTED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Event { broker, event: Event::Synced { partition, end } } => {
                self.synced.insert((*broker, *partition), end.0);
            }
            Seen::Audited(Audited {
                what: Observation::JournalCorrupted { broker, partition, end }, ..
            }) => {
                let replica = (*broker, *partition);
                self.required.extend(self.synced.get(&replica).map(|synced| (replica, *end.min(synced))));
            }
            // A process may end between the rename of a directory and its event.
            Seen::Replayed { broker, logs, .. } => {
                self.required.retain(|(id, partition), _| id != broker || logs.contains_key(partition));
            }
            Seen::Event {
                broker,
                event: event @ (Event::Left { partition } | Event::Recovered { partition, .. }),
            } => {
                let Some(required) = self.required.remove(&(*broker, *partition)) else { return };
                report.evaluated(DETECTED);
                if let Event::Recovered { end, .. } = event
                    && end.0 < required
                {
                    report.violation(format!(
                        "{}: broker {broker} opened the log with end offset {end} after its journal was \
                         corrupted, but had fsynced it up to {required}",
                        context.name(*partition)
                    ));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "corrupt_journal_test.rs"]
mod tests;
