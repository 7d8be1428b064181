//! Compares what a broker reports with its fsynced files, at the moment of the report (I108).
//!
//! A log is read at every recovery and truncation. Fsyncs, checkpoints and swaps are too frequent for that,
//! so each kind has a budget of bytes that grows with the broker's events.

use super::scrub::{check_epochs_below, check_sealed_indexes};
use super::{
    Files, LOG_STARTS, Log, METADATA, RECOVERY_POINTS, checkpoint, continue_from_journal, is_of, logs,
};
use crate::checkers::Rule;
use crate::checkers::durability::stored_files::{
    CHECKPOINTS, CLEAN_SHUTDOWN, COMPACTION, EPOCHS, INDEXES, LOG_START, QUORUM, RECORDS, RENAMES, TRUNCATION,
};
use crate::checkers::quorum::committed;
use crate::oracle::journal::{Journal, is_part};
use crate::oracle::replica_dirs::replica_of;
use crate::oracle::{compaction, metadata, transactions};
use bytes::Bytes;
use model::PartitionKey;
use records::batch::{BatchHeader, split};
use runtime::Event;
use sim_runtime::disk::{DiskView, DiskViews};
use std::collections::{BTreeMap, BTreeSet};

const HIGH_WATERMARKS: &str = "replication-offset-checkpoint";
const CLEANER_OFFSETS: &str = "cleaner-offset-checkpoint";
const CLEAN_SHUTDOWN_FILE: &str = ".kafka_cleanshutdown";
/// The bytes that each event adds to each budget.
const BYTES_PER_EVENT: i64 = 256;
/// The cost of a file in addition to its length.
const BYTES_PER_FILE: i64 = 1024;
/// The cost of a byte whose records are decoded.
const DECODING_COST: i64 = 4;

/// An evaluated rule, and a description of its violation.
pub type Verdict = (Rule, Option<String>);

/// The comparisons for one broker. Its first disk has the metadata log.
#[derive(Default)]
pub struct Reports {
    /// The disk of the first entry of `log.dirs`.
    first_data_disk: usize,
    incarnation: u32,
    disks: BTreeMap<usize, DiskReports>,
    /// The disks that the running process has reported as offline.
    offline: BTreeSet<usize>,
    /// The disk on which each log was last opened.
    placed: BTreeMap<PartitionKey, usize>,
}

#[derive(Default)]
struct DiskReports {
    /// The logs that this process has opened. Others may be torn or corrupt.
    open: BTreeMap<PartitionKey, OpenLog>,
    fsync_budget: i64,
    checkpoint_budget: i64,
    swap_budget: i64,
}

struct OpenLog {
    partition: PartitionKey,
    dir: String,
    end: i64,
    /// Whether a power loss left the checkpointed high watermark beyond the log end.
    has_stale_high_watermark: bool,
    /// Whether it is a second log. Until the first has left, an event may describe either.
    is_second: bool,
}

impl Reports {
    /// For a broker whose `log.dirs` begin with this disk.
    pub fn new(first_data_disk: usize) -> Reports {
        Reports { first_data_disk, ..Reports::default() }
    }

    /// Whether a log that the broker has just opened in `directory` is its second one of the partition: the
    /// first is still open on another disk. Call it before [`Reports::event`].
    pub fn is_second_log(&self, partition: PartitionKey, directory: usize, disks: DiskViews<'_>) -> bool {
        let has_open_log = |disk: &DiskView<'_>| {
            let log = self.disks.get(&disk.index).and_then(|reports| reports.open.get(&partition));
            !self.offline.contains(&disk.index)
                && log.is_some_and(|log| belongs_to(*disk, &log.dir, partition))
        };
        self.incarnation == disks.incarnation
            && disks.iter().any(|disk| disk.index != self.first_data_disk + directory && has_open_log(&disk))
    }

    /// Checks the files that an event describes.
    pub fn event(&mut self, event: &Event, disks: DiskViews<'_>) -> Vec<Verdict> {
        self.begin(disks.incarnation);
        let mut online = disks.iter().filter(|disk| !self.offline.contains(&disk.index));
        if let Event::Recovered { partition, directory, .. } = *event {
            let index = directory.map_or(0, |directory| self.first_data_disk + directory);
            let is_second =
                directory.is_some_and(|directory| self.is_second_log(partition, directory, disks));
            self.placed.remove(&partition);
            self.disks.values_mut().for_each(|reports| _ = reports.open.remove(&partition));
            let Some(disk) = online.find(|disk| disk.index == index && dir_of(*disk, partition).is_some())
            else {
                return Vec::new();
            };
            self.placed.insert(partition, index);
            let reports = self.disks.entry(index).or_default();
            let verdicts = reports.event(event, disk);
            reports.open.entry(partition).and_modify(|log| log.is_second = is_second);
            return verdicts;
        }
        let mut verdicts = Vec::new();
        for disk in online {
            if let Some(reports) = self.disks.get_mut(&disk.index) {
                verdicts.extend(reports.event(event, disk));
            }
        }
        verdicts
    }

    /// Checks a file or a directory that has just got the name `path`.
    pub fn renamed(&mut self, path: &str, disk: DiskView<'_>) -> Vec<Verdict> {
        self.begin(disk.incarnation);
        self.disks.entry(disk.index).or_default().renamed(path, disk, &self.offline)
    }

    /// Stops the comparisons for a disk until the next start.
    pub fn set_offline(&mut self, incarnation: u32, disk: usize) {
        self.begin(incarnation);
        self.offline.insert(disk);
    }

    /// The disk on which a log was last opened, unless that disk ignores fsyncs.
    pub fn disk_of(&self, partition: PartitionKey) -> Option<usize> {
        self.placed.get(&partition).copied()
    }

    fn begin(&mut self, incarnation: u32) {
        if self.incarnation != incarnation {
            (self.incarnation, self.disks) = (incarnation, [(0, DiskReports::default())].into());
            self.offline.clear();
        }
    }
}

impl DiskReports {
    fn event(&mut self, event: &Event, disk: DiskView<'_>) -> Vec<Verdict> {
        let mut check = Check::on(disk);
        self.fsync_budget += BYTES_PER_EVENT;
        self.checkpoint_budget += BYTES_PER_EVENT;
        self.swap_budget += BYTES_PER_EVENT;
        match *event {
            Event::Recovered { partition, end, .. } => self.recovered(partition, end.0.0, &mut check),
            Event::Left { partition } => {
                // Of two logs, the first leaves. The next append shows the end of the second.
                let second = self.open.remove(&partition).filter(|log| log.is_second);
                self.open.extend(second.map(|log| (partition, OpenLog { end: 0, is_second: false, ..log })));
            }
            Event::Appended { partition, end, .. } => {
                self.open.entry(partition).and_modify(|log| log.end = end.0.0);
            }
            Event::Synced { partition, end } if self.fsync_budget > 0 => {
                if let Some(log) = self.comparable(partition, disk) {
                    check.fsynced(&log.dir, end.0.0);
                }
                self.fsync_budget -= check.cost;
            }
            Event::Truncated { partition, end } => {
                if let Some(log) = self.comparable(partition, disk).filter(|log| end.0.0 < log.end) {
                    check.truncated(log, end.0.0);
                }
                self.open.entry(partition).and_modify(|log| log.end = end.0.0);
            }
            Event::Trimmed { partition, start } => {
                if let Some(log) = self.comparable(partition, disk) {
                    check.log_start(&log.dir, start.0);
                }
            }
            Event::Voted { .. } | Event::SnapshotTaken { .. } | Event::SnapshotInstalled { .. }
                if disk.index > 0 => {}
            Event::Voted { .. } => check.vote(),
            Event::SnapshotTaken { end, .. } => check.snapshot(end.0),
            Event::SnapshotInstalled { partition, end, .. } => {
                check.snapshot(end.0);
                self.open.entry(partition).and_modify(|log| log.end = end.0);
            }
            Event::Stopped { .. } => check.clean_shutdown_file(true),
            _ => {}
        }
        check.verdicts
    }

    fn renamed(&mut self, path: &str, disk: DiskView<'_>, offline: &BTreeSet<usize>) -> Vec<Verdict> {
        let mut check = Check::on(disk);
        // A move gives up the original only when a power loss would leave the whole copy. If the log still
        // has its name, the renamed directory was an unused copy, or that of an earlier replica.
        if let Some(dir) = replica_of(path, "-delete")
            && let Some(log) = self.open.values().find(|log| log.dir == dir && !log.is_second)
            && !belongs_to(disk, dir, log.partition)
            && let Some(target) = disk
                .machine
                .iter()
                .find(|it| !offline.contains(&it.index) && belongs_to(*it, dir, log.partition))
        {
            check = Check::on(target);
            check.fsynced(dir, log.end);
            return check.verdicts;
        }
        // A journal file is renamed when its contents are no longer needed. The boot file counts only
        // until the kernel restarts.
        if !path.contains(".journal") && path != ".tidemark-boot" {
            check
                .require(RENAMES, !disk.needs_fsync(path), || format!("{path} got its name before an fsync"));
        }
        if path == RECOVERY_POINTS && self.checkpoint_budget > 0 {
            let points =
                checkpoint(&Files::from([(path.to_owned(), disk.live(path).unwrap_or_default())]), path);
            for log in self.open.values() {
                if check.cost < self.checkpoint_budget
                    && let Some(point) = points.get(&log.dir)
                    && log.is_comparable(disk)
                {
                    check.recovery_point(&log.dir, *point);
                }
            }
            self.checkpoint_budget -= check.cost;
        }
        if let Some((dir, _)) = path.strip_suffix(".log.swap").and_then(|stem| stem.rsplit_once('/'))
            && self.swap_budget > 0
        {
            check.swap(dir);
            self.swap_budget -= check.cost;
        }
        check.verdicts
    }

    fn recovered(&mut self, partition: PartitionKey, end: i64, check: &mut Check<'_>) {
        check.clean_shutdown_file(false);
        let disk = check.disk;
        let Some(dir) = dir_of(disk, partition) else { return };
        let has_stale_high_watermark = check.offset(HIGH_WATERMARKS, dir) > end;
        if !disk.has_failed_fsync(dir) {
            check.fsynced(dir, end);
            check.producer_files(dir, end);
        }
        self.open.insert(
            partition,
            OpenLog { partition, dir: dir.to_owned(), end, has_stale_high_watermark, is_second: false },
        );
    }

    fn comparable(&self, partition: PartitionKey, disk: DiskView<'_>) -> Option<&OpenLog> {
        self.open.get(&partition).filter(|log| log.is_comparable(disk))
    }
}

impl OpenLog {
    fn is_comparable(&self, disk: DiskView<'_>) -> bool {
        !self.is_second && belongs_to(disk, &self.dir, self.partition) && !disk.has_failed_fsync(&self.dir)
    }
}

fn dir_of(disk: DiskView<'_>, partition: PartitionKey) -> Option<&str> {
    let suffix = format!("-{}", partition.index);
    disk.live_names("").find(|dir| dir.ends_with(&suffix) && belongs_to(disk, dir, partition))
}

fn belongs_to(disk: DiskView<'_>, dir: &str, partition: PartitionKey) -> bool {
    if partition == committed::METADATA {
        return dir.starts_with(METADATA);
    }
    disk.live(&format!("{dir}/partition.metadata")).is_some_and(|text| is_of(&text, partition.topic))
}

/// The comparisons at one moment.
struct Check<'a> {
    disk: DiskView<'a>,
    /// The bytes read so far.
    cost: i64,
    verdicts: Vec<Verdict>,
}

impl<'a> Check<'a> {
    fn on(disk: DiskView<'a>) -> Check<'a> {
        Check { disk, cost: 0, verdicts: Vec::new() }
    }

    fn fsynced(&mut self, dir: &str, end: i64) {
        let files = self.log_files(dir);
        let mut log = only_log(&files, dir);
        // During a swap, a segment and the indexes of its name may be of different versions.
        if !files.keys().any(|path| path.ends_with(".swap")) {
            self.verdicts.push((INDEXES, check_sealed_indexes(&files, &log)));
        }
        // An fsync of the journal does not write the leader epoch checkpoint.
        let below = if has_token(&files) { self.offset(RECOVERY_POINTS, dir) } else { end };
        log.start = log.start.max(self.offset(LOG_STARTS, dir));
        self.verdicts.push((EPOCHS, check_epochs_below(&files, &log, below)));
        if log.end < end {
            self.add_journal(&mut log, &files);
        }
        self.require(RECORDS, log.end >= end, || {
            format!(
                "{dir} is reported as fsynced up to {end}, but would end at {} after a power loss",
                log.end
            )
        });
    }

    fn truncated(&mut self, open: &OpenLog, end: i64) {
        let dir = open.dir.as_str();
        let files = self.log_files(dir);
        let mut log = only_log(&files, dir);
        self.add_journal(&mut log, &files);
        let last = log.end.max(self.named_offsets(dir, ".log").max().unwrap_or(0));
        self.require(TRUNCATION, last <= end, || {
            format!("{dir} was truncated to {end}, but its files would reach {last} after a power loss")
        });
        self.producer_files(dir, end);
        let high_watermarks = (!open.has_stale_high_watermark).then_some(HIGH_WATERMARKS);
        for name in [RECOVERY_POINTS, CLEANER_OFFSETS].into_iter().chain(high_watermarks) {
            let offset = self.offset(name, dir);
            self.require(CHECKPOINTS, offset <= end, || {
                format!("{dir} was truncated to {end}, but {name} has {offset}")
            });
        }
    }

    fn producer_files(&mut self, dir: &str, end: i64) {
        let snapshot = self.named_offsets(dir, ".snapshot").max().unwrap_or(0);
        self.require(TRUNCATION, snapshot <= end, || {
            format!("{dir} ends at {end}, but a power loss would leave a producer snapshot at {snapshot}")
        });
        for (path, bytes) in self.read(dir, |name| name.ends_with(".txnindex")) {
            let marker = transactions::last_marker(&bytes).unwrap_or(-1);
            self.require(TRUNCATION, marker < end, || {
                format!("{dir} ends at {end}, but {path} has an abort at {marker}")
            });
        }
    }

    fn recovery_point(&mut self, dir: &str, point: i64) {
        // Only a log with unsynced records is worth the budget.
        let last = self.disk.live_names(dir).filter(|name| name.ends_with(".log")).last();
        if last.is_some_and(|name| self.disk.needs_fsync(&format!("{dir}/{name}"))) {
            let end = only_log(&self.log_files(dir), dir).end;
            self.require(CHECKPOINTS, point <= end, || {
                format!("{dir} has the recovery point {point}, but its segments are fsynced up to {end}")
            });
        }
        self.cost += BYTES_PER_FILE;
    }

    fn log_start(&mut self, dir: &str, start: i64) {
        let stored = self.offset(LOG_STARTS, dir).max(self.named_offsets(dir, ".log").next().unwrap_or(0));
        self.require(LOG_START, stored >= start, || {
            format!("{dir} starts at {start}, but would start at {stored} after a power loss")
        });
    }

    fn vote(&mut self) {
        let path = format!("{METADATA}0/quorum-state");
        let is_stored = self.disk.durable(&path).is_some_and(|stored| Some(stored) == self.disk.live(&path));
        self.require(QUORUM, is_stored, || format!("a vote is reported, but {path} is not fsynced"));
    }

    fn snapshot(&mut self, end: i64) {
        let mut ids = self.disk.durable_names(&format!("{METADATA}0")).filter_map(metadata::snapshot_id);
        let is_stored = ids.any(|(stored, _)| stored.0 == end);
        self.require(QUORUM, is_stored, || format!("a power loss would lose the metadata snapshot at {end}"));
    }

    fn clean_shutdown_file(&mut self, expected: bool) {
        self.require(CLEAN_SHUTDOWN, self.disk.durable(CLEAN_SHUTDOWN_FILE).is_some() == expected, || {
            format!("a power loss would {} {CLEAN_SHUTDOWN_FILE}", if expected { "lose" } else { "leave" })
        });
    }

    /// The rename of the last `.cleaned` file commits a swap. All old segments still exist then.
    fn swap(&mut self, dir: &str) {
        let disk = self.disk;
        let named = |suffix: &'static str| {
            let names = disk.live_names(dir).filter(move |name| name.ends_with(suffix));
            names.filter_map(move |name| disk.live(&format!("{dir}/{name}")))
        };
        let first = disk.live_names(dir).find_map(|name| name.strip_suffix(".log.swap")?.parse().ok());
        if let (Some(first), None) = (first, named(".cleaned").next()) {
            let log = named(".log").inspect(|bytes| self.cost += DECODING_COST * bytes.len() as i64);
            let mut difference = compaction::check(log, first, named(".log.swap"));
            if difference.is_some() {
                // The marker of a transaction may be only in the write buffer and in the journal.
                let end = named(".log").filter_map(end_offset).max().unwrap_or(0);
                let log = named(".log").chain(self.journaled_after(dir, end));
                difference = compaction::check(log, first, named(".log.swap"));
            }
            self.verdicts.push((COMPACTION, difference.map(|why| format!("the cleaner of {dir} {why}"))));
        }
    }

    fn require(&mut self, rule: Rule, holds: bool, describe: impl FnOnce() -> String) {
        self.verdicts.push((rule, (!holds).then(describe)));
    }

    fn add_journal(&mut self, log: &mut Log<'_>, files: &Files) {
        if has_token(files) {
            continue_from_journal(log, files, &Journal::read(&self.read("", is_part)));
        }
    }

    /// The log's fsynced journal entries that end after `end`.
    fn journaled_after(&mut self, dir: &str, end: i64) -> Vec<Bytes> {
        let tokens = self.read(dir, |name| name.ends_with(".journal-token"));
        let journal = Journal::read(&self.read("", is_part));
        let later = journal.entries_of(&tokens, dir).filter(|entry| entry.to > end);
        later.map(|entry| entry.batches.clone()).collect()
    }

    fn log_files(&mut self, dir: &str) -> Files {
        self.read(dir, |name| !name.ends_with(".snapshot") && !name.contains(".checkpoint"))
    }

    fn read(&mut self, dir: &str, wanted: impl Fn(&str) -> bool) -> Files {
        let files = Files::from_iter(self.disk.durable_files(dir, wanted));
        self.cost += files.values().map(|bytes| bytes.len() as i64 + BYTES_PER_FILE).sum::<i64>();
        files
    }

    /// A log's entry in the fsynced checkpoint file `name`, or 0.
    fn offset(&mut self, name: &str, dir: &str) -> i64 {
        let bytes = self.disk.durable(name).unwrap_or_default();
        self.cost += bytes.len() as i64 + BYTES_PER_FILE;
        let entry = dir.rsplit_once('-').and_then(|(topic, index)| {
            let (_, rest) = std::str::from_utf8(&bytes).ok()?.split_once(&format!("\n{topic} {index} "))?;
            rest.split_whitespace().next()?.parse().ok()
        });
        entry.unwrap_or(0)
    }

    /// The offsets in the fsynced names that have this suffix, in order.
    fn named_offsets(&self, dir: &str, suffix: &'static str) -> impl Iterator<Item = i64> + use<'a> {
        self.disk.durable_names(dir).filter_map(move |name| name.strip_suffix(suffix)?.parse().ok())
    }
}

fn only_log<'a>(files: &'a Files, dir: &'a str) -> Log<'a> {
    logs(files, &BTreeMap::new()).pop().unwrap_or(Log { dir, segments: Vec::new(), start: 0, end: 0 })
}

/// The offset after the last whole batch of a segment.
fn end_offset(segment: Bytes) -> Option<i64> {
    let last = split(segment).map_while(Result::ok).last()?;
    Some(BatchHeader::parse(&last).ok()?.next_offset().0)
}

fn has_token(files: &Files) -> bool {
    files.keys().any(|path| path.ends_with(".journal-token"))
}

#[cfg(test)]
#[path = "reports_test.rs"]
mod tests;
