//! Invariant I14: a snapshot covers everything below the metadata log's start offset, and a leader never
//! installs another node's snapshot (SnapshotAtLogStart and LeaderNeverLoadSnapshot in Kafka's
//! RaftEventSimulationTest).
//!
//! A process may die after deleting records but before deleting obsolete snapshots, so at startup only the
//! latest snapshot must reach the log start offset. The scrub checks that no older ones remain after a clean
//! shutdown.

use super::committed::METADATA;
use crate::checkers::context::Context;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch, Offset};
use runtime::Event;
use std::collections::BTreeMap;

const COVERED: Rule =
    Rule::new("covered", "A snapshot covers everything below the start of the metadata log.");
const FOLLOWERS_ONLY: Rule = Rule::new("followers_only", "The quorum's leader installs no snapshot.");

/// The state of the `snapshot_below` checker.
#[derive(Default)]
pub struct SnapshotBelow {
    leading: BTreeMap<BrokerId, LeaderEpoch>,
}

impl Checker for SnapshotBelow {
    identify!("snapshot_below", "I14", [COVERED, FOLLOWERS_ONLY]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        match seen {
            Seen::Replayed { broker, metadata, .. } if metadata.start > Offset::ZERO => {
                report.evaluated(COVERED);
                let latest = metadata.snapshots.last().map(|snapshot| snapshot.end);
                if latest < Some(metadata.start) {
                    report.violation(format!(
                        "broker {broker}: the metadata log starts at {}, but the latest snapshot ends \
                         at {latest:?}",
                        metadata.start
                    ));
                }
            }
            Seen::Note(Note::Killed { broker } | Note::PowerLost { broker } | Note::Stopped { broker }) => {
                self.leading.remove(&BrokerId(*broker));
            }
            Seen::Event { broker, event } => match event {
                Event::BecameLeader { partition: METADATA, epoch } => {
                    self.leading.insert(*broker, *epoch);
                }
                Event::Resigned { partition: METADATA, .. } => _ = self.leading.remove(broker),
                Event::SnapshotInstalled { partition: METADATA, end, .. } => {
                    report.evaluated(FOLLOWERS_ONLY);
                    if let Some(epoch) = self.leading.get(broker) {
                        report.violation(format!(
                            "broker {broker} installed the snapshot ending at {end} while it was \
                             leader of epoch {epoch}"
                        ));
                    }
                }
                _ => {}
            },
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "snapshot_below_test.rs"]
mod tests;
