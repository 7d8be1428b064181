//! Invariant I106: a power loss just after a broker has removed, renamed or truncated a file would lose no
//! record that the broker has reported as fsynced. By I1, that includes the acknowledged records of durable
//! topics.
//!
//! A broker reports a truncation or a new log start offset only after it has changed the files. So missing
//! records become a violation when the broker goes on without that report. Other checkers decide whether the
//! reported change was allowed.

use crate::checkers::context::Context;
use crate::checkers::log_dirs::{self, Observed};
use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::placement::LostDisk;
use crate::checkers::{Checker, Report, Rule, Seen};
use crate::history::Note;
use crate::oracle::data_dir::power_loss::{FileKind, SurvivingLog};
use model::{BrokerId, Instant, Offset, PartitionKey};
use runtime::Event;
use std::collections::BTreeMap;

const SEGMENTS: Rule = Rule::new(
    "segments",
    "A power loss just after a segment is removed, replaced or truncated loses no fsynced record, unless the \
     broker reports a truncation or a new log start offset.",
);
const OFFLOADED: Rule =
    Rule::new("offloaded", "Without such a report, a tiered log removes only segments that the bucket has.");
const JOURNAL: Rule = Rule::new(
    "journal",
    "A power loss just after a journal file or a token is removed or reused loses no fsynced record.",
);
const SNAPSHOTS: Rule = Rule::new(
    "snapshots",
    "After such a power loss, a valid snapshot covers all records below the start of the metadata log.",
);
const KEYS: Rule = Rule::new(
    "keys",
    "A compacted segment has the last record of each key, except for tombstones and transactional records.",
);

/// The state of the `file_removals` checker.
#[derive(Default)]
pub struct FileRemovals {
    replicas: BTreeMap<(BrokerId, PartitionKey), Replica>,
    /// The start of the idle phase.
    idle_since: Instant,
}

#[derive(Default)]
struct Replica {
    /// The records from here to `synced` must survive.
    start: Offset,
    synced: Offset,
    /// The highest start above `start` that a power loss would have left.
    late_start: Option<Loss>,
    /// The lowest end below `synced` that a power loss would have left.
    early_end: Option<Loss>,
}

/// Missing records for which the broker has not reported a reason yet.
struct Loss {
    offset: Offset,
    time: Instant,
    text: String,
}

impl Checker for FileRemovals {
    identify!("file_removals", "I106", [SEGMENTS, OFFLOADED, JOURNAL, SNAPSHOTS, KEYS]);

    fn see(&mut self, seen: &Seen<'_>, context: &Context, report: &mut Report) {
        if let Some(disk) = LostDisk::of(seen).filter(|disk| disk.has_lied) {
            self.replicas.retain(|(id, partition), _| !disk.had(*id, *partition));
        }
        if let Some(&Observed::Offline { broker, disk }) = log_dirs::observed(seen) {
            // The broker changes no file there, and may begin an incomplete replica in another directory.
            self.replicas
                .retain(|(id, key), _| *id != broker || context.placement.disk(broker, *key) != Some(disk));
        }
        match seen {
            Seen::Event { broker, event } => self.event(*broker, event, context, report),
            Seen::FileRemoved { broker, operation, kind, log } => {
                let Some(replica) = self.replicas.get_mut(&(*broker, log.partition)) else { return };
                let (name, seconds) = (context.name(log.partition), context.now().0 as f64 / 1e9);
                let describe = |result: String| {
                    format!(
                        "{name}: broker {broker} {operation} at {seconds:.6} s; after a power loss, {result}"
                    )
                };
                if context.is_tiered(log.partition) && log.start > replica.start {
                    report.evaluated(OFFLOADED);
                    let missing = context.bucket.first_missing(log.partition, replica.start..log.start, None);
                    replica.start = missing.unwrap_or(log.start);
                }
                replica.check(*kind, log, context.now(), describe, report);
            }
            // The process may have ended before it could report a change, so start from what the disk has.
            Seen::Replayed { broker, logs, .. } => self.replicas.retain(|(id, partition), replica| {
                let Some(log) = logs.get(partition).filter(|_| id == broker) else { return id != broker };
                let (start, synced) = (replica.start.max(log.start), replica.synced.min(log.end.0));
                *replica = Replica { start, synced, ..Replica::default() };
                true
            }),
            Seen::Note(Note::RestBegins) => self.idle_since = context.now(),
            Seen::Note(Note::RestEnds) => {
                let losses =
                    self.replicas.values_mut().flat_map(|it| [&mut it.late_start, &mut it.early_end]);
                for loss in losses.filter_map(|loss| loss.take_if(|loss| loss.time < self.idle_since)) {
                    report.violation(loss.text);
                }
            }
            _ => {}
        }
    }
}

impl FileRemovals {
    fn event(&mut self, broker: BrokerId, event: &Event, context: &Context, report: &mut Report) {
        let (partition, start, truncated_to) = match *event {
            Event::Synced { partition, end } => {
                let replica = self.replicas.entry((broker, partition)).or_default();
                replica.synced = replica.synced.max(end.0);
                if let Some(loss) = replica.early_end.take() {
                    report.violation(loss.text);
                }
                return;
            }
            Event::Left { partition } => return drop(self.replicas.remove(&(broker, partition))),
            Event::Recovered { partition, start, .. } | Event::Trimmed { partition, start } => {
                (partition, start, None)
            }
            // A follower also reports a truncation when it replaces its log with an empty one at `end`.
            Event::Truncated { partition, end } => (partition, end.0, Some(end.0)),
            Event::SnapshotInstalled { partition, end, .. } => (partition, end, Some(end)),
            _ => return,
        };
        let replica = self.replicas.entry((broker, partition)).or_default();
        replica.start = replica.start.max(start);
        replica.late_start.take_if(|loss| loss.offset <= start);
        if let Some(end) = truncated_to {
            // A follower empties its log, and reports that only when it has skipped the remote segments.
            let has_skipped = context.is_tiered(partition) && end > replica.synced;
            replica.synced = replica.synced.min(end);
            replica.early_end.take_if(|loss| loss.offset >= end || has_skipped);
        }
    }
}

impl Replica {
    fn check(
        &mut self,
        kind: FileKind,
        log: &SurvivingLog,
        time: Instant,
        describe: impl Fn(String) -> String,
        report: &mut Report,
    ) {
        let (start, synced) = (log.start, self.synced);
        if synced == Offset::ZERO {
            return;
        }
        match kind {
            FileKind::Segment => report.evaluated(SEGMENTS),
            FileKind::Journal | FileKind::Token => report.evaluated(JOURNAL),
            FileKind::Snapshot => report.evaluated(SNAPSHOTS),
        }
        if let Some(end) = log.end.filter(|end| *end < self.early_end.as_ref().map_or(synced, |it| it.offset))
        {
            let text = describe(format!("the log would end at {end}, but it was fsynced up to {synced}"));
            self.early_end = Some(Loss { offset: end, time, text });
        }
        if log.partition == METADATA {
            if log.snapshot_end < start {
                report.violation(describe(format!("no snapshot would cover the records below {start}")));
            }
        } else if start > self.late_start.as_ref().map_or(self.start, |it| it.offset) {
            let text = describe(format!("the log would start at {start}, which the broker never reported"));
            self.late_start = Some(Loss { offset: start, time, text });
        }
        if let Some(lost) = &log.lost_keys {
            report.evaluated(KEYS);
            if let Some(offset) = lost.first() {
                report.violation(describe(format!("offset {offset}, the last of its key, would be missing")));
            }
        }
    }
}

#[cfg(test)]
#[path = "file_removals_test.rs"]
mod tests;
