//! Invariant I19: the state that a broker recovers equals a replay of its disk.
//!
//! Before a broker starts, the simulator parses its disk batch by batch, and the `Recovered` event must match
//! the result. After a clean shutdown, every other file must be consistent with the segments: offset indexes,
//! time indexes, and epoch and offset checkpoints. Disks that have ignored fsyncs are exempt from the second
//! check, because each of their files may be arbitrarily stale.

use crate::checkers::context::Context;
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::{Batch, Checker, Report, Rule, Seen, Sequenced};
use crate::history::Note;
use crate::time::START;
use model::{BrokerId, LogEnd, Offset, PartitionKey};
use runtime::internal::Event;
use std::collections::{BTreeMap, BTreeSet};

const OFFSETS: Rule = Rule::new(
    "offsets",
    "A recovered log has the start and the end that its files have. A new topic's logs are empty.",
);
const DERIVED_FILES: Rule = Rule::new(
    "derived_files",
    "After a clean shutdown, indexes, checkpoints and producer snapshots match the segments.",
);

/// The result of replaying a partition's segments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replayed {
    /// The log start offset.
    pub start: Offset,
    /// One past the last record of the longest valid prefix.
    pub end: LogEnd,
    /// The batches between them.
    pub batches: Vec<Batch>,
    /// The batches from idempotent producers.
    pub sequenced: Vec<Sequenced>,
}

/// A file that is inconsistent with the segments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InconsistentFile {
    /// Its path.
    pub path: String,
    /// A description of the inconsistency.
    pub why: String,
}

/// The state of the `recovered` checker.
#[derive(Default)]
pub struct Recovered {
    /// Each log's start and end offsets on disk.
    expected: BTreeMap<(BrokerId, PartitionKey), (Offset, LogEnd)>,
    /// Brokers whose disks have ignored fsyncs.
    lying_disks: BTreeSet<BrokerId>,
    /// Replicas that were given up after a disk fault. They may continue from a prefix, which I108 checks.
    repaired: BTreeSet<(BrokerId, PartitionKey)>,
}

impl Checker for Recovered {
    identify!("recovered", "I19", [OFFSETS, DERIVED_FILES]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        match seen {
            Seen::Note(Note::DiskLied { broker }) => _ = self.lying_disks.insert(BrokerId(*broker)),
            Seen::Scrubbed { broker, .. } if self.lying_disks.contains(broker) => {}
            Seen::Replayed { broker, logs, .. } => {
                self.expected.retain(|(id, _), _| id != broker);
                self.expected.extend(logs.iter().map(|(key, log)| ((*broker, *key), (log.start, log.end))));
            }
            Seen::Event { broker, event: Event::Recovered { partition, start, end, clean, .. } } => {
                // With nothing on disk, the log is new. Each log is opened once per start.
                let new = (*partition != METADATA).then_some((Offset::ZERO, LogEnd(Offset::ZERO)));
                let new = new.filter(|_| !self.repaired.remove(&(*broker, *partition)));
                let Some(expected) = self.expected.remove(&(*broker, *partition)).or(new) else { return };
                report.evaluated(OFFSETS);
                if expected != (*start, *end) {
                    report.violation(format!(
                        "{}: broker {broker} recovered {start}..{end} (clean: {clean}), but the disk \
                         holds {}..{}",
                        context.name(*partition),
                        expected.0,
                        expected.1
                    ));
                }
            }
            Seen::Event { broker, event: Event::Left { partition } } => {
                self.expected.remove(&(*broker, *partition));
                if context.conditions.faults.on_broker_since(
                    *broker,
                    &[FaultKind::DiskError, FaultKind::DataLoss],
                    START,
                ) {
                    self.repaired.insert((*broker, *partition));
                }
            }
            Seen::Scrubbed { broker, inconsistent } => {
                report.evaluated(DERIVED_FILES);
                for InconsistentFile { path, why } in *inconsistent {
                    report.violation(format!("broker {broker}: {path}: {why}"));
                }
            }
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "recovered_test.rs"]
mod tests;
