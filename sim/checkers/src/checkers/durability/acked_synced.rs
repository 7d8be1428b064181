//! Invariant I6: in a durable topic, a leader commits and acknowledges only records that
//! its current incarnation has fsynced.
//!
//! Followers are exempt, because one that is catching up may learn the high watermark before it has fsynced
//! that far. This checker reports immediately what `records_kept` finds only if power is lost at the right
//! moment. It trusts the broker's events; `records_kept` catches a broker whose events are wrong.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, Offset, PartitionKey};
use runtime::{Acks, Event};
use std::collections::{BTreeMap, BTreeSet};

const FSYNCED: Rule = Rule::new(
    "fsynced",
    "In a durable topic, a leader commits and acknowledges only records that it has fsynced.",
);

/// The state of the `acked_synced` checker.
#[derive(Default)]
pub struct AckedSynced {
    /// Per broker and partition: the durable end offset reported by the current incarnation.
    synced: BTreeMap<(BrokerId, PartitionKey), Offset>,
    /// The partitions that each broker leads.
    leads: BTreeSet<(BrokerId, PartitionKey)>,
}

impl Checker for AckedSynced {
    identify!("acked_synced", "I6", [FSYNCED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.synced.retain(|(id, _), _| id.0 != *broker);
                self.leads.retain(|(id, _)| id.0 != *broker);
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl AckedSynced {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        let (partition, end, what) = match event {
            Event::Synced { partition, end } => {
                let synced = self.synced.entry((broker, *partition)).or_default();
                *synced = (*synced).max(end.0);
                return;
            }
            Event::BecameLeader { partition, .. } => {
                self.leads.insert((broker, *partition));
                return;
            }
            Event::BecameFollower { partition, .. } => {
                self.leads.remove(&(broker, *partition));
                return;
            }
            Event::HighWatermark { partition, to } if self.leads.contains(&(broker, *partition)) => {
                (*partition, *to, "advanced the high watermark to")
            }
            Event::Acknowledged { partition, end, acks: Acks::Leader | Acks::All, .. } => {
                (*partition, *end, "acknowledged records below")
            }
            _ => return,
        };
        let synced = self.synced.get(&(broker, partition)).copied().unwrap_or_default();
        if context.durable_by_id(partition) == Some(true) {
            report.evaluated(FSYNCED);
            if end > synced {
                let name = context.name(partition);
                report.violation(format!(
                    "{name}: broker {broker} {what} {end}, but has fsynced only up to {synced} since it started"
                ));
            }
        }
    }
}

#[cfg(test)]
#[path = "acked_synced_test.rs"]
mod tests;
