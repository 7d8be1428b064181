//! Invariant I19: the state that a broker recovers equals a replay of its disk.
//!
//! Before a broker starts, the simulator parses its disk batch by batch, and the `Recovered` event must match
//! the result. After a clean shutdown, every other file must be consistent with the segments: offset indexes,
//! time indexes, and epoch and offset checkpoints. Disks that have ignored fsyncs are exempt from the second
//! check, because each of their files may be arbitrarily stale. Such a disk can also lose a listed segment,
//! which then stays in the log until the broker has repaired it.
//!
//! A move to another log directory opens the log again. It must then have the offsets that it had before.
//! If several directories have a log of a replica, the one that the broker opens counts.

use crate::checkers::context::Context;
use crate::checkers::log_dirs::{self, Observed};
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::placement::LostDisk;
use crate::checkers::{Batch, Checker, Report, Rule, Seen};
use crate::time::START;
use bytes::Bytes;
use model::{BrokerId, LogEnd, Offset, PartitionKey};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const OFFSETS: Rule = Rule::new(
    "offsets",
    "A recovered log has the start and the end that its files have. A new topic's logs are empty, and a \
     move to another log directory changes neither offset.",
);
const DERIVED_FILES: Rule = Rule::new(
    "derived_files",
    "After a clean shutdown, indexes, checkpoints and producer snapshots match the segments.",
);
const VERIFIED: Rule = Rule::new(
    "verified",
    "After a kill, a power loss or a shutdown, `tidemark log verify` finds no corruption on a healthy disk.",
);

/// The result of replaying a partition's segments.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Replayed {
    /// The log start offset.
    pub start: Offset,
    /// One past the last record of the longest valid prefix.
    pub end: LogEnd,
    /// The end of the later segments, if that prefix ends within the segments of the log's segment list.
    pub end_after_repair: Option<LogEnd>,
    /// The batches of the prefix.
    pub batches: Vec<Batch>,
    /// The bytes of each.
    pub contents: Vec<Bytes>,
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
    /// Each log's start and end offsets on disk. With several disks, they follow the open log.
    expected: BTreeMap<(BrokerId, PartitionKey), (Offset, LogEnd)>,
    /// The same for each disk, if a replica that is not open yet has several logs.
    duplicates: BTreeMap<(BrokerId, PartitionKey), BTreeMap<usize, (Offset, LogEnd)>>,
    /// The offsets of the open logs' truncations. Each may have been a reset to a new start offset.
    truncations: BTreeMap<(BrokerId, PartitionKey), BTreeSet<Offset>>,
    /// Brokers whose disks have ignored fsyncs.
    lying_disks: BTreeSet<BrokerId>,
    /// The ends of the logs in which such a disk has lost records of a listed segment.
    ends_after_repair: BTreeMap<(BrokerId, PartitionKey), LogEnd>,
    /// Replicas whose directories are offline or hang, so that they may begin again in another.
    offline: BTreeSet<(BrokerId, PartitionKey)>,
    /// Replicas whose events may also come from the log of an earlier replica.
    overlapping: BTreeSet<(BrokerId, PartitionKey)>,
    /// Replicas whose offsets are not known, which I108 still checks. They were given up after a disk fault
    /// and may continue from a prefix, or were `overlapping`.
    unknown: BTreeSet<(BrokerId, PartitionKey)>,
}

impl Checker for Recovered {
    identify!("recovered", "I19", [OFFSETS, DERIVED_FILES, VERIFIED]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        self.lying_disks.extend(LostDisk::of(seen).filter(|disk| disk.has_lied).map(|disk| disk.broker));
        if let Some(observed) = log_dirs::observed(seen) {
            self.see_disks(observed, context);
        }
        let had_disk_fault = |broker| {
            context.conditions.faults.on_broker_since(
                broker,
                &[FaultKind::DiskError, FaultKind::DataLoss],
                START,
            )
        };
        match seen {
            Seen::Verified { broker, error } if !had_disk_fault(*broker) => {
                report.evaluated(VERIFIED);
                error.iter().for_each(|why| report.violation(format!("broker {broker}: {why}")));
            }
            Seen::Scrubbed { broker, .. } if self.lying_disks.contains(broker) => {}
            Seen::Replayed { broker, logs, .. } => {
                self.expected.retain(|(id, _), _| id != broker);
                self.duplicates.retain(|(id, _), _| id != broker);
                self.offline.retain(|(id, _)| id != broker);
                self.overlapping.retain(|(id, _)| id != broker);
                self.truncations.retain(|(id, _), _| id != broker);
                self.ends_after_repair.retain(|(id, _), _| id != broker);
                let on_lying_disk = logs.iter().filter(|_| self.lying_disks.contains(broker));
                let ends =
                    on_lying_disk.filter_map(|(key, log)| Some(((*broker, *key), log.end_after_repair?)));
                self.ends_after_repair.extend(ends);
                self.expected.extend(logs.iter().map(|(key, log)| ((*broker, *key), (log.start, log.end))));
            }
            Seen::Event { broker, event: event @ Event::Recovered { .. } } => {
                self.check_opened(*broker, event, context, report);
            }
            Seen::Event { broker, event: Event::Left { partition } } => {
                self.expected.remove(&(*broker, *partition));
                self.duplicates.remove(&(*broker, *partition));
                if self.overlapping.remove(&(*broker, *partition)) || had_disk_fault(*broker) {
                    self.unknown.insert((*broker, *partition));
                }
            }
            Seen::Event { broker, event } if context.conditions.settings.has_several_disks() => {
                self.follow(*broker, event);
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

impl Recovered {
    fn check_opened(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        let Event::Recovered { partition, directory, start, end, clean, .. } = *event else { return };
        // With nothing on disk, the log is new. Only a move opens a log again.
        let new = (partition != METADATA).then_some((Offset::ZERO, LogEnd(Offset::ZERO)));
        let new = new.filter(|_| !self.unknown.remove(&(broker, partition)));
        let replica = (broker, partition);
        let stored = match context.conditions.settings.has_several_disks() && partition != METADATA {
            true => self.expected.insert(replica, (start, end)),
            false => self.expected.remove(&replica),
        };
        let disk = directory.map(|directory| context.conditions.settings.disk_of(directory));
        let stored = self.duplicates.remove(&replica).and_then(|mut logs| logs.remove(&disk?)).or(stored);
        let was_reset = self.truncations.remove(&replica).is_some_and(|all| all.contains(&start));
        let stored = stored.map(|(from, to)| (if was_reset { from.max(start) } else { from }, to));
        // A move may have completed just before its source failed, and the log is then not new.
        let may_be_new = self.offline.remove(&replica) && end.0 == Offset::ZERO;
        let Some(expected) = stored.filter(|_| !may_be_new).or(new) else { return };
        // An open log reports no change of its local start offset.
        let is_offloaded = context.is_tiered(partition) && context.conditions.settings.has_several_disks();
        let repaired = self.ends_after_repair.remove(&replica).filter(|repaired| *repaired == end);
        let expected = (if is_offloaded { start } else { expected.0 }, repaired.unwrap_or(expected.1));
        report.evaluated(OFFSETS);
        if expected != (start, end) {
            report.violation(format!(
                "{}: broker {broker} recovered {start}..{end} (clean: {clean}), but the disk \
                 holds {}..{}",
                context.name(partition),
                expected.0,
                expected.1
            ));
        }
    }

    fn see_disks(&mut self, observed: &Observed, context: &Context) {
        match *observed {
            Observed::Offline { broker, disk } => {
                // A replica that is removed and added again meanwhile begins in another directory.
                let offline = self
                    .expected
                    .keys()
                    .filter(|(id, key)| *id == broker && context.placement.may_be_on(disk, broker, *key));
                self.offline.extend(offline);
            }
            Observed::SecondLog { broker, partition } => {
                self.offline.insert((broker, partition));
                self.overlapping.insert((broker, partition));
            }
            Observed::Duplicate { broker, partition, disk, start, end } => {
                self.duplicates.entry((broker, partition)).or_default().insert(disk, (start, end));
            }
            _ => {}
        }
    }

    fn follow(&mut self, broker: BrokerId, event: &Event) {
        let (Event::Appended { partition, .. }
        | Event::Truncated { partition, .. }
        | Event::Trimmed { partition, .. }) = event
        else {
            return;
        };
        let Some((start, end)) = self.expected.get_mut(&(broker, *partition)) else { return };
        if let Event::Truncated { end: to, .. } = event {
            self.truncations.entry((broker, *partition)).or_default().insert(to.0);
        }
        match *event {
            Event::Trimmed { start: to, .. } => (*start, *end) = (to, LogEnd(end.0.max(to))),
            // A follower also reports a truncation when it replaces its log with an empty one.
            Event::Truncated { end: to, .. } if to.0 < *start || to > *end => (*start, *end) = (to.0, to),
            Event::Appended { end: to, .. } | Event::Truncated { end: to, .. } => *end = to,
            _ => {}
        }
    }
}

#[cfg(test)]
#[path = "recovered_test.rs"]
mod tests;
