//! The write scheduler, against logs that consist of byte positions.
//!
//! * No work begins on a removed or detached log, and a log has one fsync and one write at most.
//! * The buffers stay within their memory.
//! * After a plan, each append that must be durable is covered, or waits for running I/O.
//! * After two plans, nothing is due, so the shard does not spin.
//! * Without further appends, the scheduler's own deadlines lead to logs that hold nothing.
//!
//! The model does not predict the pace of background work, or which appends bypass the journal.

use crate::check::Checked;
use crate::driver::{Kinds, Machine};
use model::config::WriteBufferSettings;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey, TopicId, Uuid};
use proptest::prelude::*;
use scheduler::{JournalStatus, LogUsage, Logs, Priority, Scheduler, Settings, SyncResult};
use std::collections::{BTreeMap, VecDeque};

const LOGS: i32 = 20;
const PAGE: u64 = 4096;

#[derive(Clone, Debug)]
pub(crate) enum Step {
    Append { log: i32, bytes: u64, is_durable: bool },
    SyncWithin { log: i32, ms: u64 },
    JournalEnds { is_written: bool, lacks_bandwidth: bool },
    GroupCommitEnds { priority: usize, has_space: bool },
    WritesEnd { has_space: bool },
    SyncYielding { log: i32, is_sealed: bool },
    ToggleJob(i32),
    ToggleOpen(i32),
    Wait(u64),
}

/// The end of each stage of a log.
#[derive(Clone, Debug, Default)]
struct Log {
    end: u64,
    /// What must become durable now, and what must be fsynced in time.
    awaited: u64,
    flushed: u64,
    /// What a ticket of the journal or an fsync covers.
    issued: u64,
    durable: u64,
    on_file: u64,
    on_device: u64,
    synced: u64,
    /// The end of the last append that has bypassed the journal.
    bypassed: u64,
    pin: Option<u64>,
    is_detached: bool,
}

impl Log {
    fn usage(&self) -> LogUsage {
        LogUsage {
            buffer_memory: self.end - self.on_file,
            dirty_bytes: self.end - self.on_device,
            pinned_file: self.pin,
        }
    }
}

/// The logs and their running I/O. Each entry has the log as it was when the I/O began.
#[derive(Debug, Default)]
struct Directory {
    logs: BTreeMap<PartitionKey, Log>,
    journal: VecDeque<Vec<(PartitionKey, Log)>>,
    groups: [BTreeMap<PartitionKey, Log>; 3],
    writes: BTreeMap<PartitionKey, (u64, bool)>,
    checks_free_space: bool,
}

impl Directory {
    fn attached(&mut self, key: PartitionKey) -> &mut Log {
        self.logs.get_mut(&key).filter(|log| !log.is_detached).expect("work on a removed or detached log")
    }

    fn is_syncing(&self, key: PartitionKey) -> bool {
        self.groups.iter().any(|group| group.contains_key(&key))
    }

    fn uses_files(&self, key: PartitionKey) -> bool {
        self.is_syncing(key)
            || self.writes.contains_key(&key)
            || self.logs.get(&key).is_some_and(|log| log.is_detached)
    }

    fn running(&self) -> [usize; 4] {
        [
            self.groups[0].len(),
            self.groups[1].len(),
            self.groups[2].len(),
            self.writes.len() + usize::from(self.checks_free_space),
        ]
    }
}

impl Logs for Directory {
    fn begin_journal(&mut self, key: PartitionKey) -> Option<usize> {
        let log = self.attached(key);
        let bytes = Some(log.end - log.issued)
            .filter(|it| (1..=limits().ticket_bytes as u64).contains(it) && log.bypassed <= log.durable)?;
        let before = log.clone();
        log.issued = log.end;
        self.journal.back_mut().expect("a plan adds a request").push((key, before));
        Some(bytes as usize)
    }

    fn begin_sync(&mut self, key: PartitionKey, priority: Priority) -> bool {
        assert!(!self.is_syncing(key), "two fsyncs of one log");
        let log = self.attached(key);
        if log.synced == log.end {
            return false;
        }
        let before = log.clone();
        (log.issued, log.pin) = (log.end, None);
        self.groups[priority as usize].insert(key, before);
        true
    }

    fn begin_write(&mut self, key: PartitionKey, writes_back: bool) -> bool {
        assert!(!self.uses_files(key), "a write beside other I/O");
        let end = self.attached(key).end;
        self.writes.insert(key, (end, writes_back));
        true
    }

    fn check_free_space(&mut self) {
        self.checks_free_space = true;
    }
}

pub(crate) struct Shard {
    core: Scheduler,
    settings: Settings,
    log_count: i32,
    dir: Directory,
    status: JournalStatus,
    now: Instant,
}

impl Shard {
    fn key(&self, log: i32) -> PartitionKey {
        PartitionKey { topic: TopicId(Uuid::ZERO), index: PartitionIndex(log % self.log_count) }
    }

    /// Changes a log if it is open, and reports its usage.
    fn change(&mut self, key: PartitionKey, change: impl FnOnce(&mut Log, &mut Scheduler)) {
        if let Some(log) = self.dir.logs.get_mut(&key) {
            change(log, &mut self.core);
            self.core.set_usage(key, log.usage(), self.now);
        }
    }

    fn append(&mut self, key: PartitionKey, bytes: u64, is_durable: bool) {
        let now = self.now;
        self.change(key, |log, core| {
            let uses_journal = core.plan_append(key, bytes, log.end - log.durable, now) && is_durable;
            log.end += bytes;
            if !uses_journal {
                log.bypassed = log.end;
            }
            if !(uses_journal && core.may_buffer(bytes, now)) {
                log.on_file = log.end;
            }
            if is_durable {
                log.awaited = log.end;
                core.make_durable(key);
            }
            core.log_grew(key, log.end - log.synced, now);
        });
    }

    fn end_journal_request(&mut self, is_written: bool) {
        let Some(tickets) = self.dir.journal.pop_front() else { return };
        self.core.journal_request_ended();
        let file = self.status.next_file;
        self.status.next_file += 1;
        for (key, then) in tickets {
            self.change(key, |log, core| match is_written && then.issued <= log.durable {
                _ if then.end <= log.durable => {}
                true => (log.durable, log.pin) = (then.end, log.pin.or(Some(file))),
                false => core.sync_now(key),
            });
        }
        if !is_written {
            self.status.release_below = self.status.next_file;
        }
    }

    fn end_group_commit(&mut self, priority: usize, has_space: bool) {
        let group = std::mem::take(&mut self.dir.groups[priority]);
        if !group.is_empty() {
            self.core.group_commit_ended(Priority::ALL[priority]);
        }
        for (key, then) in group {
            if !has_space && then.on_file < then.end {
                self.core.synced(key, SyncResult::NoSpace, self.now);
                self.core.suspend_buffering(self.now);
                self.change(key, |log, _| log.pin = then.pin.or(log.pin));
                continue;
            }
            self.core.synced(key, SyncResult::Synced { bytes: then.end - then.synced }, self.now);
            self.change(key, |log, _| {
                for stage in [&mut log.durable, &mut log.on_file, &mut log.on_device, &mut log.synced] {
                    *stage = then.end.max(*stage);
                }
                log.pin.take_if(|_| log.durable == log.synced);
            });
        }
    }

    fn end_writes(&mut self, has_space: bool) {
        if self.dir.running()[3] > 0 {
            let free = if has_space { u64::MAX } else { 0 };
            self.core.writes_ended(std::mem::take(&mut self.dir.checks_free_space).then_some(free));
        }
        for (key, (end, writes_back)) in std::mem::take(&mut self.dir.writes) {
            self.core.written(key);
            if has_space {
                self.change(key, |log, _| {
                    log.on_file = log.on_file.max(end);
                    log.on_device = log.on_device.max(if writes_back { end } else { 0 });
                });
            }
        }
    }

    fn toggle_open(&mut self, key: PartitionKey) {
        match self.dir.logs.get(&key) {
            Some(log) if !log.is_detached => {
                self.dir.logs.remove(&key);
                self.dir.journal.iter_mut().for_each(|tickets| tickets.retain(|(other, _)| *other != key));
                self.core.remove(key);
            }
            None if !self.core.uses_files(key) => {
                self.dir.logs.insert(key, Log::default());
                self.core.add(key);
            }
            _ => {}
        }
    }

    fn toggle_job(&mut self, key: PartitionKey) {
        self.change(key, |log, core| {
            log.is_detached ^= true;
            core.set_detached(key, log.is_detached);
        });
    }

    /// Starts all work that is due, as the shard does after each input.
    fn plan(&mut self) -> Checked {
        self.plan_once()?;
        // The fsyncs that have begun leave fewer pinning logs, which may pin fewer files.
        if self.core.due().is_some_and(|due| due <= self.now) {
            self.plan_once()?;
        }
        ensure!(self.core.due().is_none_or(|due| due > self.now), "work is due right after two plans");
        Ok(())
    }

    fn plan_once(&mut self) -> Checked {
        let before = self.dir.running();
        while let snapshots @ [_, ..] = &self.core.start_snapshots(self.now)[..] {
            for key in snapshots {
                self.core.snapshot_prepared(*key);
                self.core.sync_in_background(*key, self.now);
            }
        }
        self.dir.journal.push_back(Vec::new());
        self.core.start_syncs(self.status, self.now, &mut self.dir);
        if self.dir.journal.back().is_some_and(Vec::is_empty) {
            self.dir.journal.pop_back();
        }
        self.core.start_writes(self.now, &mut self.dir);

        let after = self.dir.running();
        ensure!(
            before.iter().zip(after).all(|(before, after)| [0, after].contains(before)),
            "running I/O got more logs"
        );
        ensure_eq!(self.core.is_idle(), after == [0; 4] && self.dir.journal.is_empty());
        for (key, log) in &self.dir.logs {
            let may_wait = log.is_detached || self.dir.is_syncing(*key) || after[0] > 0;
            ensure!(log.awaited <= log.issued || may_wait, "an append of {key} waits for nothing");
        }
        let memory: u64 = self.dir.logs.values().map(|log| log.usage().buffer_memory).sum();
        ensure!(memory <= self.settings.write_buffer.bytes);
        Ok(())
    }
}

impl Machine for Shard {
    type Setup = (i32, WriteBufferSettings);
    type Operation = Step;

    fn setup() -> BoxedStrategy<Self::Setup> {
        (1..=LOGS, fields!(WriteBufferSettings { bytes: 0..1u64 << 20, rate_min: 0..2u64 })).boxed()
    }

    fn operations() -> Kinds<Step> {
        let mostly = || prop::bool::weighted(0.85);
        kinds![
            12 => fields!(Step::Append { log: 0..LOGS, bytes: prop_oneof![4 => 1..9000u64, 1 => 1..600_000u64], is_durable: mostly() }),
            2 => fields!(Step::SyncWithin { log: 0..LOGS, ms: 0..2000u64 }),
            2 => fields!(Step::SyncYielding { log: 0..LOGS, is_sealed: any::<bool>() }),
            8 => fields!(Step::JournalEnds { is_written: mostly(), lacks_bandwidth: any::<bool>() }),
            8 => fields!(Step::GroupCommitEnds { priority: 0..3usize, has_space: mostly() }),
            5 => fields!(Step::WritesEnd { has_space: mostly() }),
            2 => (0..LOGS).prop_map(Step::ToggleJob),
            1 => (0..LOGS).prop_map(Step::ToggleOpen),
            4 => prop_oneof![9 => 0..200u64, 1 => 0..70_000u64].prop_map(Step::Wait),
        ]
    }

    fn create((log_count, write_buffer): Self::Setup) -> Checked<Shard> {
        let settings =
            Settings { shards: 1, journal_file_bytes: 1 << 20, write_buffer, recovery_point_bytes: 8 << 20 };
        let (dir, status, now) = Default::default();
        let mut shard = Shard { core: Scheduler::new(settings, now), settings, log_count, dir, status, now };
        (0..log_count).for_each(|log| shard.toggle_open(shard.key(log)));
        Ok(shard)
    }

    fn apply(&mut self, step: Step) -> Checked {
        match step {
            Step::Append { log, bytes, is_durable } => self.append(self.key(log), bytes, is_durable),
            Step::SyncWithin { log, ms } => {
                let (key, at) = (self.key(log), self.now + Duration::from_millis(ms));
                self.change(key, |log, core| {
                    log.flushed = log.end;
                    core.sync_by(key, at);
                });
            }
            Step::JournalEnds { is_written, lacks_bandwidth } => {
                self.status.lacks_bandwidth = lacks_bandwidth;
                self.end_journal_request(is_written);
            }
            Step::GroupCommitEnds { priority, has_space } => self.end_group_commit(priority, has_space),
            Step::WritesEnd { has_space } => self.end_writes(has_space),
            Step::SyncYielding { log, is_sealed } => {
                let (key, now) = (self.key(log), self.now);
                self.change(key, |log, core| {
                    log.flushed = log.end;
                    match is_sealed {
                        true => core.sync_sealed(key, now),
                        false => core.make_durable_in_background(key, now),
                    }
                });
            }
            Step::ToggleJob(log) => self.toggle_job(self.key(log)),
            Step::ToggleOpen(log) => self.toggle_open(self.key(log)),
            Step::Wait(ms) => self.now = self.now + Duration::from_millis(ms),
        }
        self.plan()
    }

    fn audit(&mut self) -> Checked {
        self.core.audit();
        for key in (0..self.log_count).map(|log| self.key(log)) {
            ensure_eq!(self.core.uses_files(key), self.dir.uses_files(key));
        }
        Ok(())
    }

    fn finish(&mut self) -> Checked {
        let detached: Vec<_> =
            self.dir.logs.iter().filter(|(_, log)| log.is_detached).map(|(key, _)| *key).collect();
        detached.into_iter().for_each(|key| self.toggle_job(key));
        for _ in 0..2000 {
            self.end_journal_request(true);
            (0..3).for_each(|priority| self.end_group_commit(priority, true));
            self.end_writes(true);
            self.plan()?;
            match self.core.due() {
                _ if !self.core.is_idle() => {}
                Some(due) => self.now = due,
                None => break,
            }
        }
        ensure!(self.core.is_idle() && self.core.due().is_none(), "the work does not end");
        for (key, log) in &self.dir.logs {
            let holds_nothing = log.on_file == log.end && log.end - log.on_device < PAGE && log.pin.is_none();
            ensure!(
                log.awaited <= log.durable && log.flushed <= log.synced && holds_nothing,
                "{key} is left as {log:?}"
            );
        }
        Ok(())
    }

    fn effects(&self) -> String {
        format!("{:?}", self.dir)
    }
}
