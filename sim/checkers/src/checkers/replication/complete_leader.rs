//! Invariant I12: a leader has every record that a leader of an earlier epoch committed. A broker that learns
//! of its election late may lack records of later epochs, because it can no longer commit anything.
//!
//! Checked from events: each replica's log end offset and each leader's high watermark. In a page-cache
//! topic, a power loss may discard committed records. `log_matching` checks the contents at those offsets.

use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const COMMITTED_RECORDS: Rule =
    Rule::new("committed_records", "A leader has everything that earlier leaders committed.");

/// The state of the `complete_leader` checker.
#[derive(Default)]
pub struct CompleteLeader {
    /// Each replica's log end offset, as reported by the current incarnation.
    ends: BTreeMap<(BrokerId, PartitionKey), Offset>,
    leads: BTreeMap<(BrokerId, PartitionKey), LeaderEpoch>,
    /// Per partition: the era, and the highest high watermark of each leader epoch in it.
    committed: BTreeMap<PartitionKey, (u32, BTreeMap<LeaderEpoch, Offset>)>,
}

impl Checker for CompleteLeader {
    identify!("complete_leader", "I12", [COMMITTED_RECORDS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.ends.retain(|(id, _), _| id.0 != *broker);
                self.leads.retain(|(id, _), _| id.0 != *broker);
            }
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            _ => {}
        }
    }
}

impl CompleteLeader {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        match event {
            Event::Recovered { partition, end, .. }
            | Event::Appended { partition, end, .. }
            | Event::Truncated { partition, end } => {
                self.ends.insert((broker, *partition), end.0);
            }
            Event::SnapshotInstalled { partition, end, .. } => {
                _ = self.ends.insert((broker, *partition), *end)
            }
            Event::Left { partition } => {
                self.ends.remove(&(broker, *partition));
                self.leads.remove(&(broker, *partition));
            }
            Event::BecameFollower { partition, .. } => {
                self.leads.remove(&(broker, *partition));
            }
            Event::BecameLeader { partition, epoch } => {
                let Some(era) = context.era_by_id(*partition) else { return };
                self.leads.insert((broker, *partition), *epoch);
                let end = self.ends.get(&(broker, *partition)).copied().unwrap_or_default();
                let known = self.committed.get(partition).filter(|(known_era, _)| *known_era == era);
                let before = known.and_then(|(_, epochs)| epochs.range(..epoch).map(|(_, to)| *to).max());
                report.evaluated_if(before.is_some(), COMMITTED_RECORDS);
                if let Some(committed) = before.filter(|committed| *committed > end) {
                    report.violation(format!(
                        "{}: broker {broker} became leader in epoch {epoch} with log end offset {end}, \
                         but records up to {committed} were committed",
                        context.name(*partition)
                    ));
                }
            }
            Event::HighWatermark { partition, to } => {
                let Some(epoch) = self.leads.get(&(broker, *partition)) else { return };
                let Some(era) = context.era_by_id(*partition) else { return };
                let (known_era, epochs) = self.committed.entry(*partition).or_default();
                if *known_era != era {
                    (*known_era, *epochs) = (era, BTreeMap::new());
                }
                let highest = epochs.entry(*epoch).or_default();
                *highest = (*highest).max(*to);
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "complete_leader_test.rs"]
mod tests;
