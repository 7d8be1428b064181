//! Invariant I14: committed metadata is identical on every broker, never changes, and is durable on a
//! majority before any broker treats it as committed (Kafka's MajorityReachedHighWatermark and
//! ConsistentCommittedData).
//!
//! The checker keeps a model of each broker's log: the offsets, epoch and CRC of each batch. Events update
//! the model. When a process starts, the model is replaced with what the simulator reads from the disk,
//! because a process may die between a write and its event. A snapshot covers only committed records, so a
//! log that starts at a snapshot is treated as having all committed batches below it.
//!
//! Committed batches leave a log only when its start offset advances. No leader makes a follower truncate
//! them, and no crash loses those that were durable. (Kafka's simulation assumes this too: truncation below
//! the high watermark is not permitted.)
//!
//! In a dynamic quorum, the majority is one of a voter set in the leader's log.

use super::voter_files::{VoterFiles, list};
use super::voter_sets::Observed;
use crate::checkers::audits::{Audited, Observation};
use crate::checkers::context::Context;
use crate::checkers::support::placement::LostDisk;
use crate::checkers::{Checker, Report, Rule, Seen};
use model::{BrokerId, LeaderEpoch, Offset, PartitionIndex, PartitionKey, TopicId, Uuid};
use runtime::Event;
use std::collections::{BTreeMap, BTreeSet};

const MAJORITY: Rule = Rule::new(
    "majority",
    "Committed metadata was first durable on a majority. In a dynamic quorum, that is a majority of the \
     voter set at its offset, or of a later set in the leader's log.",
);
const IDENTICAL: Rule = Rule::new("identical", "Committed metadata is the same on all nodes.");
const RECOVERY: Rule =
    Rule::new("recovery", "A restarted node has the committed metadata that it had fsynced.");
const TRUNCATION: Rule = Rule::new("truncation", "No truncation removes committed metadata.");
const SNAPSHOT: Rule =
    Rule::new("snapshot", "A snapshot ends, and a metadata log starts, at the end of a committed batch.");

/// The metadata log's one partition.
pub const METADATA: PartitionKey =
    PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };

/// A batch of the metadata log.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Batch {
    /// Offset of its first record.
    pub base: Offset,
    /// One past the offset of its last record.
    pub end: Offset,
    /// The batch's leader epoch.
    pub epoch: LeaderEpoch,
    /// CRC-32C, as stored.
    pub crc: u32,
}

/// One broker's log.
#[derive(Default)]
struct Log {
    /// Ascending, without gaps.
    batches: Vec<Batch>,
    durable: Offset,
    /// Number of leading batches known to match the committed log.
    matched: usize,
    /// The batches on disk, from which the next process starts.
    disk: Vec<Batch>,
    /// The broker's directory ID and voter sets, if the quorum is dynamic.
    voters: Option<VoterFiles>,
}

/// The state of the `committed` checker.
pub struct Committed {
    /// Size of a majority of the voters.
    majority: usize,
    logs: BTreeMap<BrokerId, Log>,
    /// Logs of replaced disks. The leader may still count an acknowledgement that was valid before the
    /// replacement.
    replaced: Vec<(BrokerId, Log)>,
    committed: Vec<Batch>,
    /// The end of the committed log when each epoch last extended it.
    committed_in: BTreeMap<LeaderEpoch, Offset>,
    /// The epoch of the leader that each broker last followed.
    follows: BTreeMap<BrokerId, LeaderEpoch>,
}

impl Committed {
    /// Creates a checker for a quorum of `voters` voters.
    pub fn new(voters: usize) -> Committed {
        Committed {
            majority: voters / 2 + 1,
            logs: BTreeMap::new(),
            replaced: Vec::new(),
            committed: Vec::new(),
            committed_in: BTreeMap::new(),
            follows: BTreeMap::new(),
        }
    }
}

impl Log {
    fn truncate(&mut self, end: Offset) {
        self.batches.truncate(self.batches.partition_point(|batch| batch.end <= end));
        self.durable = self.durable.min(end);
        self.matched = self.matched.min(self.batches.len());
    }

    /// Resets the log at process start to the committed batches `below` its snapshot, followed by those on
    /// disk.
    fn open(&mut self, below: &[Batch]) {
        self.batches = below.to_vec();
        self.batches.append(&mut self.disk);
        (self.durable, self.matched) = (Offset::ZERO, below.len());
    }

    /// Compares the unchecked batches with the committed log. Returns the first mismatch as (own, committed).
    fn first_mismatch(&mut self, committed: &[Batch]) -> Option<(Batch, Batch)> {
        while let (Some(own), Some(known)) = (self.batches.get(self.matched), committed.get(self.matched)) {
            if own != known {
                return Some((*own, *known));
            }
            self.matched += 1;
        }
        None
    }

    /// Reports a violation if truncating to `end` would remove a committed batch.
    fn check_truncation(
        &mut self,
        broker: BrokerId,
        end: Offset,
        committed: &[Batch],
        how: &str,
        report: &mut Report,
    ) {
        report.evaluated(TRUNCATION);
        self.first_mismatch(committed);
        if let Some(last) = self.batches[..self.matched].last().filter(|last| last.end > end) {
            report
                .violation(format!("broker {broker} {how} at {end}, which removes committed batch {last:?}"));
        }
    }

    /// Replaces everything below `start` with the committed batches `below`, which a snapshot covers.
    fn apply_snapshot(&mut self, below: &[Batch], start: Offset) {
        let own = self.batches.partition_point(|batch| batch.end <= start);
        self.batches.splice(..own, below.iter().copied());
        self.matched = below.len();
    }
}

/// The batches below `to`; `None` if `to` is not a batch boundary.
fn below(batches: &[Batch], to: Offset) -> Option<&[Batch]> {
    let batches = &batches[..batches.partition_point(|batch| batch.end <= to)];
    (batches.last().map_or(Offset::ZERO, |last| last.end) == to).then_some(batches)
}

impl Checker for Committed {
    identify!("committed", "I14", [MAJORITY, IDENTICAL, RECOVERY, TRUNCATION, SNAPSHOT]);

    fn see(&mut self, seen: &Seen<'_>, _: &Context, report: &mut Report) {
        let (broker, event) = match seen {
            Seen::Event { broker, event } => (broker, event),
            Seen::Replayed { broker, metadata, .. } => {
                self.logs.entry(*broker).or_default().disk = metadata.batches.clone();
                return;
            }
            Seen::Audited(Audited { what: Observation::Voters(Observed::Files(broker, files)), .. }) => {
                self.logs.entry(*broker).or_default().voters = Some(files.clone());
                return;
            }
            _ => {
                if let Some(LostDisk { broker, .. }) =
                    LostDisk::of(seen).filter(|it| it.had(it.broker, METADATA))
                {
                    self.replaced.extend(self.logs.remove(&broker).map(|log| (broker, log)));
                }
                return;
            }
        };
        let log = self.logs.entry(*broker).or_default();
        match event {
            Event::Recovered { partition: METADATA, start, end, .. } => {
                self.check_recovery(*broker, *start, end.0, report);
            }
            Event::SnapshotTaken { partition: METADATA, end, epoch } => {
                self.check_snapshot(*broker, *end, *epoch, report);
            }
            Event::SnapshotInstalled { partition: METADATA, end, epoch } => {
                self.install_snapshot(*broker, *end, *epoch, report);
            }
            Event::Trimmed { partition: METADATA, start } if below(&self.committed, *start).is_none() => {
                report.violation(format!(
                    "broker {broker}: the metadata log start offset advanced to {start}, which is not \
                     the end of a committed batch"
                ));
            }
            Event::Truncated { partition: METADATA, end } => {
                // A deposed leader may truncate a follower whose copy a later epoch's commit did not count.
                let is_spared = self.follows.get(broker).is_some_and(|epoch| {
                    self.committed_in.range(..=epoch).all(|(_, committed)| *committed <= end.0)
                });
                if !is_spared {
                    log.check_truncation(*broker, end.0, &self.committed, "truncated its log", report);
                }
                log.truncate(end.0);
            }
            Event::Appended { partition: METADATA, epoch, base, end, crc } => {
                log.truncate(*base);
                log.batches.push(Batch { base: *base, end: end.0, epoch: *epoch, crc: *crc });
            }
            Event::Synced { partition: METADATA, end } => log.durable = log.durable.max(end.0),
            Event::HighWatermark { partition: METADATA, to } => {
                self.advance(*broker, *to, report);
                self.committed_in.extend(self.committed.last().map(|last| (last.epoch, last.end)));
            }
            Event::BecameFollower { partition: METADATA, epoch, .. } => {
                _ = self.follows.insert(*broker, *epoch)
            }
            _ => {}
        }
    }
}

impl Committed {
    fn check_recovery(&mut self, broker: BrokerId, start: Offset, end: Offset, report: &mut Report) {
        let log = self.logs.entry(broker).or_default();
        log.first_mismatch(&self.committed);
        let safe = log.batches[..log.matched].iter().rposition(|batch| batch.end <= log.durable);
        let safe: Vec<Batch> = safe.map_or(Vec::new(), |last| log.batches[..=last].to_vec());
        let below = below(&self.committed, start).unwrap_or_else(|| {
            report.violation(format!(
                "broker {broker}: the metadata log starts at {start}, which is not the end of \
                 a committed batch"
            ));
            &[]
        });
        log.open(below);
        log.truncate(end);
        report.evaluated_if(!safe.is_empty(), RECOVERY);
        if let Some((had, _)) = safe.iter().zip(0..).find(|(had, at)| log.batches.get(*at) != Some(had)) {
            report.violation(format!(
                "broker {broker} recovered {start}..{end} without {had:?}, which was committed \
                 and durable on that broker"
            ));
        }
    }

    fn install_snapshot(&mut self, broker: BrokerId, end: Offset, epoch: LeaderEpoch, report: &mut Report) {
        let Some(below) = self.check_snapshot(broker, end, epoch, report) else { return };
        let log = self.logs.entry(broker).or_default();
        log.check_truncation(broker, end, &self.committed, "installed a snapshot that ends", report);
        log.truncate(end);
        log.apply_snapshot(&below, end);
        log.batches.truncate(below.len());
        log.durable = end;
    }

    /// The committed batches below a snapshot's `end`. Reports a violation if the snapshot does not match
    /// them.
    fn check_snapshot(
        &self,
        broker: BrokerId,
        end: Offset,
        epoch: LeaderEpoch,
        report: &mut Report,
    ) -> Option<Vec<Batch>> {
        report.evaluated(SNAPSHOT);
        let below = below(&self.committed, end);
        let below = below.filter(|below| below.last().is_some_and(|last| last.epoch == epoch));
        if below.is_none() {
            report.violation(format!(
                "broker {broker}: snapshot {end}-{epoch} does not match the committed log"
            ));
        }
        below.map(<[Batch]>::to_vec)
    }

    fn advance(&mut self, broker: BrokerId, to: Offset, report: &mut Report) {
        let log = self.logs.get_mut(&broker).expect("the caller inserted the log");
        let differs = log.first_mismatch(&self.committed);
        report.evaluated(IDENTICAL);
        let Some(own) = below(&log.batches, to) else {
            report.violation(format!(
                "broker {broker} has high watermark {to}, which is not the end of a batch in its log"
            ));
            return;
        };
        if let Some((other, known)) = differs.filter(|(other, _)| other.end <= to) {
            report.violation(format!(
                "broker {broker} treats {other:?} as committed, but {known:?} was committed at that \
                 offset"
            ));
            return;
        }
        if own.len() <= self.committed.len() {
            return;
        }
        let newly_committed = own[self.committed.len()..].to_vec();
        self.committed.extend(newly_committed);
        report.evaluated(MAJORITY);
        let (mut durable_on, mut replicas) = (BTreeSet::new(), BTreeSet::new());
        let replaced = self.replaced.iter_mut().map(|(broker, log)| (*broker, log));
        for (broker, log) in self.logs.iter_mut().map(|(broker, log)| (*broker, log)).chain(replaced) {
            let same = log.first_mismatch(&self.committed).is_none() && log.matched >= self.committed.len();
            if same && log.durable >= to {
                durable_on.insert(broker);
                replicas.extend(log.voters.as_ref().and_then(|files| Some((broker, files.directory?))));
            }
        }
        if let Some(files) = &self.logs[&broker].voters {
            if !files.may_commit(to, &replicas) {
                report.violation(format!(
                    "broker {broker} has high watermark {to}, but it is durable only on {} and the voters \
                     are {}",
                    list(&replicas),
                    files.below(to).map(list).unwrap_or_default()
                ));
            }
        } else if durable_on.len() < self.majority {
            let (majority, durable) = (self.majority, durable_on.len());
            report.violation(format!(
                "broker {broker} has high watermark {to}, but it is durable on only {durable} brokers \
                 and a majority is {majority}"
            ));
        }
    }
}

#[cfg(test)]
#[path = "committed_test.rs"]
mod tests;
