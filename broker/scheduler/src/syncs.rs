//! Decides which logs go to the journal, and which join a group commit.
//!
//! A log's segments are fsynced once the journal has grown by `Limits::journal_bytes_per_log` for each
//! pinning log, within limits. So the number of fsyncs per gigabyte does not grow with the partitions until
//! the journal is half full, and a broker with few busy partitions keeps its journal, and its recovery,
//! short.
//!
//! Many logs become due at once. Their fsyncs are spread over time, unless the journal needs its files back.

use crate::log_state::{Priority, Queue, Uncovered};
use crate::pace::Pace;
use crate::scheduler::{JOURNAL_FILES, JournalStatus, Logs, Settings};
use crate::table::LogTable;
use model::limits::limits;
use model::time::Duration;
use model::{Instant, PartitionKey};
use std::collections::VecDeque;

/// The limits of the number of files that a log may pin.
const PINNED_FILES: (u64, u64) = (JOURNAL_FILES / 16, JOURNAL_FILES / 2);
/// Maximum time for which a log pins a file.
const PIN_AGE_MAX: Duration = Duration::from_secs(60);
/// The time over which the fsyncs of the due logs are spread, at most.
const RELEASE_PERIOD: Duration = Duration::from_secs(10);
/// The files by which the journal may grow while a due log waits for its fsync.
const RELEASE_FILES: u64 = JOURNAL_FILES / 8;

/// How a log's fsync has ended, unless it has failed the log directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum SyncResult {
    /// The segments are durable.
    Synced {
        /// The bytes that were appended since the previous fsync.
        bytes: u64,
    },
    /// The disk had no space for the write buffer, so nothing was fsynced.
    NoSpace,
}

/// A shard's requests to the journal, and its group commits.
#[derive(Debug)]
pub(crate) struct Syncs {
    settings: Settings,
    pub(crate) status: JournalStatus,
    /// The bytes of each outstanding request to the journal, oldest first.
    outstanding: VecDeque<usize>,
    outstanding_bytes: usize,
    /// Whether a group commit is running, by priority.
    running: [bool; 3],
    releases: Pace,
}

impl Syncs {
    pub(crate) fn new(settings: Settings, now: Instant) -> Syncs {
        let (status, outstanding, outstanding_bytes, running) = Default::default();
        let releases = Pace::new(1, RELEASE_PERIOD, now);
        Syncs { settings, status, outstanding, outstanding_bytes, running, releases }
    }

    pub(crate) fn is_running(&self, priority: Priority) -> bool {
        self.running[priority as usize]
    }

    pub(crate) fn is_idle(&self) -> bool {
        self.outstanding.is_empty() && self.running == [false; 3]
    }

    pub(crate) fn journal_request_ended(&mut self) {
        self.outstanding_bytes -= self.outstanding.pop_front().expect("each outcome has a request");
    }

    pub(crate) fn group_commit_ended(&mut self, priority: Priority) {
        assert!(
            std::mem::take(&mut self.running[priority as usize]),
            "no {priority:?} group commit is running"
        );
    }

    pub(crate) fn start(&mut self, logs: &mut LogTable, now: Instant, work: &mut dyn Logs) {
        self.start_journal(logs, work);
        self.release_pins(logs, now);
        if !self.is_running(Priority::Background) {
            self.start_background(logs, now, work);
        }
        if !self.is_running(Priority::Urgent) {
            while let Some((_, key)) =
                logs.first(Queue::Declined).or(logs.first(Queue::UrgentSync).filter(|(at, _)| *at <= now))
            {
                self.begin_sync(logs, key, Priority::Urgent, now, work);
            }
        }
        let mut room = if self.is_running(Priority::Sealed) { 0 } else { limits().sealed_sync_logs };
        while room > 0
            && let Some((_, key)) = logs.first(Queue::SealedSync)
        {
            room -= usize::from(self.begin_sync(logs, key, Priority::Sealed, now, work));
        }
    }

    fn start_journal(&mut self, logs: &mut LogTable, work: &mut dyn Logs) {
        // The group commit that has ended may have made the journal usable for these logs.
        while !self.is_running(Priority::Urgent)
            && let Some((_, key)) = logs.first(Queue::Declined)
        {
            logs.update(key, |state| state.uncovered = Some(Uncovered::New));
        }
        let before = self.outstanding_bytes;
        while let Some((_, key)) = logs.first(Queue::Journal) {
            let has_room = self.outstanding_bytes < limits().outstanding_ticket_bytes;
            let bytes = has_room.then(|| work.begin_journal(key)).flatten();
            assert_ne!(bytes, Some(0), "{key} has an empty ticket");
            self.outstanding_bytes += bytes.unwrap_or(0);
            logs.update(key, |state| state.uncovered = bytes.is_none().then_some(Uncovered::Declined));
        }
        if self.outstanding_bytes > before {
            self.outstanding.push_back(self.outstanding_bytes - before);
        }
    }

    fn start_background(&mut self, logs: &mut LogTable, now: Instant, work: &mut dyn Logs) {
        let mut count = 0;
        while count < limits().background_sync_logs
            && let Some((_, key)) = logs.first(Queue::BackgroundSync)
        {
            let state = logs.get(key).expect("it is queued");
            // A log has one fsync at a time, so a request would wait for the slower kind.
            if state.bypass.is_some() || state.sync_at.is_some_and(|at| at <= now) {
                logs.update(key, |state| {
                    state.background_since = None;
                    state.sync_by(now);
                });
            } else {
                count += usize::from(self.begin_sync(logs, key, Priority::Background, now, work));
            }
        }
    }

    /// An fsync covers all appends, so it meets every request for one.
    fn begin_sync(
        &mut self,
        logs: &mut LogTable,
        key: PartitionKey,
        priority: Priority,
        now: Instant,
        work: &mut dyn Logs,
    ) -> bool {
        let has_begun = work.begin_sync(key, priority);
        self.running[priority as usize] |= has_begun;
        logs.update(key, |state| {
            assert!(state.syncing.is_none() && !state.is_detached, "{key} cannot be fsynced: {state:?}");
            (state.uncovered, state.sync_at, state.background_since, state.sealed_since) =
                (None, None, None, None);
            (state.usage.pinned_file, state.dirty_since, state.lacks_space) = (None, now, false);
            state.syncing = has_begun.then_some(priority);
        });
        has_begun
    }

    /// The number of the oldest file that a log may go on pinning.
    fn old_below(&self, logs: &LogTable) -> u64 {
        let bytes = logs.len(Queue::Pinning) as u64
            * u64::from(self.settings.shards)
            * limits().journal_bytes_per_log;
        let files = bytes / self.settings.journal_file_bytes.max(1);
        self.status.next_file.saturating_sub(files.clamp(PINNED_FILES.0, PINNED_FILES.1))
    }

    /// Requests fsyncs of the logs that have pinned a file for long enough.
    fn release_pins(&mut self, logs: &mut LogTable, now: Instant) {
        let old_below = self.old_below(logs);
        let urgent_below = old_below.saturating_sub(RELEASE_FILES).max(self.status.release_below);
        let mut count = pins(logs).take_while(|(file, _)| *file < urgent_below).count();
        if now >= self.releases.next() {
            let due = pins(logs).take_while(|(file, since)| *file < old_below || *since + PIN_AGE_MAX <= now);
            count = count.max(self.releases.take(due.count(), now));
        }
        for _ in 0..count {
            let (_, key) = logs.first(Queue::Pinning).expect("it was counted");
            logs.update(key, |state| state.background_since = Some(now));
        }
    }

    pub(crate) fn due(&self, logs: &LogTable) -> Option<Instant> {
        let release = pins(logs).next().map(|(file, since)| match file < self.old_below(logs) {
            true => self.releases.next(),
            false => self.releases.next().max(since + PIN_AGE_MAX),
        });
        let urgent = logs.first(Queue::UrgentSync).filter(|_| !self.is_running(Priority::Urgent));
        release.into_iter().chain(urgent.map(|(at, _)| at)).min()
    }
}

/// The file of each pinning log and since when it pins that, oldest first.
fn pins(logs: &LogTable) -> impl Iterator<Item = (u64, Instant)> {
    logs.iter(Queue::Pinning).filter_map(|(since, key)| Some((logs.get(key)?.usage.pinned_file?, since)))
}
