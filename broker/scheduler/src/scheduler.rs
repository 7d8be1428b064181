//! The scheduler's interface. `syncs`, `writes` and `snapshots` have its rules.
//!
//! ```text
//! appended ─┬─ small ─▶ journal ─▶ durable, pins a journal file ─▶ background group commit ─▶ unpinned
//!           └─ large, or declined by the journal ─▶ urgent group commit ─▶ durable
//! ```

use crate::load::Load;
use crate::log_state::{LogUsage, Priority, Queue, Uncovered};
use crate::snapshots::Snapshots;
use crate::syncs::{SyncResult, Syncs};
use crate::table::LogTable;
use crate::writes::Writes;
use model::config::WriteBufferSettings;
use model::time::Duration;
use model::{Instant, PartitionKey};

/// The number of files into which `tidemark.journal.bytes` is divided.
pub const JOURNAL_FILES: u64 = 64;

/// The settings of a log directory.
#[derive(Clone, Copy, Debug)]
pub struct Settings {
    /// The number of its shards.
    pub shards: u32,
    /// The size of one journal file; 0 without a journal.
    pub journal_file_bytes: u64,
    /// The write buffer of all shards.
    pub write_buffer: WriteBufferSettings,
    /// `tidemark.recovery.point.bytes`.
    pub recovery_point_bytes: u64,
}

/// What the journal tells all shards of its directory.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct JournalStatus {
    /// The number of the next journal file.
    pub next_file: u64,
    /// The logs that pin a file below this number should be fsynced now, because space is short.
    pub release_below: u64,
    /// See [`DeviceLoad::lacks_bandwidth`](crate::DeviceLoad::lacks_bandwidth).
    pub lacks_bandwidth: bool,
    /// See [`DeviceLoad::latency`](crate::DeviceLoad::latency).
    pub latency: Duration,
}

/// Receives the work of one call. The caller then starts each kind of work as one request.
pub trait Logs {
    /// Adds the log's new appends to a request to the journal. Returns their size, or `None` if the journal
    /// cannot take them.
    fn begin_journal(&mut self, key: PartitionKey) -> Option<usize>;

    /// Adds the log to a group commit. Returns false if it needs none.
    fn begin_sync(&mut self, key: PartitionKey, priority: Priority) -> bool;

    /// Adds the write of the log's buffer to the background writes, and with `writes_back` its writeback.
    /// Returns false if it needs neither.
    fn begin_write(&mut self, key: PartitionKey, writes_back: bool) -> bool;

    /// Makes the background writes report the disk's free space.
    fn check_free_space(&mut self);
}

/// Decides when the logs of one shard are journaled, written and fsynced.
#[derive(Debug)]
pub struct Scheduler {
    logs: LogTable,
    load: Load,
    syncs: Syncs,
    writes: Writes,
    snapshots: Snapshots,
}

/// The logs.
impl Scheduler {
    /// A scheduler without logs.
    pub fn new(settings: Settings, now: Instant) -> Scheduler {
        Scheduler {
            logs: LogTable::default(),
            load: Load::new(settings.write_buffer.rate_min, settings.shards, now),
            syncs: Syncs::new(settings, now),
            writes: Writes::new(settings, now),
            snapshots: Snapshots::new(settings.recovery_point_bytes, now),
        }
    }

    /// Adds a log that has been opened.
    pub fn add(&mut self, key: PartitionKey) {
        self.logs.insert(key);
    }

    /// Removes a log. The caller still reports the end of its running fsync or write.
    pub fn remove(&mut self, key: PartitionKey) {
        self.logs.update(key, |state| {
            assert!(!state.is_detached, "{key} is removed while another task has it");
            *state = state.removed();
        });
    }

    /// Records what a log holds, after any change of it.
    pub fn set_usage(&mut self, key: PartitionKey, usage: LogUsage, now: Instant) {
        self.logs.update(key, |state| state.set_usage(usage, now));
    }

    /// Records that another task has taken or returned the log.
    pub fn set_detached(&mut self, key: PartitionKey, is_detached: bool) {
        let before = self.logs.update(key, |state| std::mem::replace(&mut state.is_detached, is_detached));
        assert_ne!(before, is_detached, "{key} is detached or returned twice");
    }

    /// Whether an fsync, a write or another task uses the log's files.
    pub fn uses_files(&self, key: PartitionKey) -> bool {
        self.logs.get(key).is_some_and(|state| state.uses_files())
    }

    /// Asserts the invariants whose check takes time in proportion to the logs.
    pub fn audit(&self) {
        self.logs.audit();
    }
}

/// Appends.
impl Scheduler {
    /// Counts an append, and returns whether it should use the journal. `backlog` is the size of the log's
    /// earlier appends that wait for the journal.
    pub fn plan_append(&mut self, key: PartitionKey, bytes: u64, backlog: u64, now: Instant) -> bool {
        self.load.appended(bytes, now);
        if let Some(bypass) = self.load.start_bypass(backlog + bytes, &self.syncs.status) {
            self.logs.update(key, |state| state.bypass = state.bypass.or(Some(bypass)));
        }
        self.logs.get(key).is_some_and(|state| state.bypass.is_none())
    }

    /// Whether a small append to a durable topic goes to the write buffer.
    pub fn may_buffer(&self, bytes: u64, now: Instant) -> bool {
        self.load.is_busy() && self.writes.has_room(self.logs.buffer_memory() + bytes, now)
    }

    /// Requests that the log's appends become durable now, by the journal or a group commit.
    pub fn make_durable(&mut self, key: PartitionKey) {
        self.logs.update(key, |state| state.uncovered = Some(Uncovered::New));
    }

    /// Requests that a large append becomes durable although no commit waits for it, as on a follower that
    /// is catching up.
    pub fn make_durable_in_background(&mut self, key: PartitionKey, now: Instant) {
        self.logs.update(key, |state| state.bypass = None);
        self.sync_in_background(key, now);
    }
}

/// The journal and the group commits.
impl Scheduler {
    /// Requests an fsync of the log's segments at `at`, unless one is due earlier.
    pub fn sync_by(&mut self, key: PartitionKey, at: Instant) {
        self.logs.update(key, |state| state.sync_by(at));
    }

    /// Adds the log to the next urgent group commit.
    pub fn sync_now(&mut self, key: PartitionKey) {
        self.sync_by(key, Instant(0));
    }

    /// Requests an fsync that no request waits for.
    pub fn sync_in_background(&mut self, key: PartitionKey, now: Instant) {
        self.logs.update(key, |state| state.background_since = state.background_since.or(Some(now)));
    }

    /// Requests the fsync of a segment that a page-cache topic has sealed.
    pub fn sync_sealed(&mut self, key: PartitionKey, now: Instant) {
        self.logs.update(key, |state| state.sealed_since = state.sealed_since.or(Some(now)));
    }

    /// Whether an fsync of the log is running or waits in the background.
    pub fn will_sync(&self, key: PartitionKey) -> bool {
        self.logs.get(key).is_some_and(|state| state.syncing.is_some() || state.background_since.is_some())
    }

    /// Whether the log's last fsync has found no space for its buffer.
    pub fn lacks_space(&self, key: PartitionKey) -> bool {
        self.logs.get(key).is_some_and(|state| state.lacks_space)
    }

    /// Whether that applies to any log.
    pub fn any_lacks_space(&self) -> bool {
        self.logs.len(Queue::LacksSpace) > 0
    }

    /// Whether a change of the journal's status may make an fsync due.
    pub fn pins_journal(&self) -> bool {
        self.logs.len(Queue::Pinning) > 0
    }

    /// Plans a request to the journal, and a group commit of each priority that has none running.
    pub fn start_syncs(&mut self, status: JournalStatus, now: Instant, work: &mut dyn Logs) {
        self.syncs.status = status;
        self.syncs.start(&mut self.logs, now, work);
    }

    /// Records the end of the oldest request to the journal, which may have been declined.
    pub fn journal_request_ended(&mut self) {
        self.syncs.journal_request_ended();
    }

    /// Records the end of a group commit. Each of its logs needs [`Scheduler::synced`], now or later.
    pub fn group_commit_ended(&mut self, priority: Priority) {
        self.syncs.group_commit_ended(priority);
    }

    /// Records the end of a log's fsync.
    pub fn synced(&mut self, key: PartitionKey, result: SyncResult, now: Instant) {
        /// Time after which a log whose buffer has found no space joins another group commit.
        const RETRY_AFTER: Duration = Duration::from_millis(250);
        self.logs.update(key, |state| {
            assert!(state.syncing.take().is_some(), "an fsync of {key} ended that was not begun");
            match result {
                _ if state.is_removed => {}
                SyncResult::Synced { bytes } => {
                    state.bypass = state
                        .bypass
                        .and_then(|bypass| self.load.continue_bypass(bypass, bytes, &self.syncs.status));
                }
                SyncResult::NoSpace => {
                    state.lacks_space = true;
                    state.sync_by(now + RETRY_AFTER);
                }
            }
        });
    }
}

/// Background writes and snapshots.
impl Scheduler {
    /// Plans the background writes that are due, unless some are running.
    pub fn start_writes(&mut self, now: Instant, work: &mut dyn Logs) {
        let is_buffering = self.load.is_busy() && self.load.is_active(now);
        self.writes.start(&mut self.logs, is_buffering, now, work);
    }

    /// Records the end of the background writes, and the free bytes if they were checked. Each of their logs
    /// needs [`Scheduler::written`], now or later.
    pub fn writes_ended(&mut self, free: Option<u64>) {
        self.writes.ended(free);
    }

    /// Records the end of a log's background write.
    pub fn written(&mut self, key: PartitionKey) {
        let was_writing = self.logs.update(key, |state| std::mem::take(&mut state.is_writing));
        assert!(was_writing, "a write of {key} ended that was not begun");
    }

    /// Stops the buffering for a while, because the write of a buffer has found no space.
    pub fn suspend_buffering(&mut self, now: Instant) {
        self.writes.suspend(now);
    }

    /// Records that a log was opened or appended to, and now has `bytes` after its latest snapshot.
    pub fn log_grew(&mut self, key: PartitionKey, bytes: u64, now: Instant) {
        self.snapshots.record(&mut self.logs, key, bytes, now);
    }

    /// Returns the logs that should prepare a snapshot now. Each needs [`Scheduler::snapshot_prepared`].
    pub fn start_snapshots(&mut self, now: Instant) -> Vec<PartitionKey> {
        if self.syncs.is_running(Priority::Background) {
            return Vec::new();
        }
        self.snapshots.start(&mut self.logs, now)
    }

    /// Records that a log has prepared its snapshot, or has failed to.
    pub fn snapshot_prepared(&mut self, key: PartitionKey) {
        self.logs.update(key, |state| state.snapshot = None);
    }

    /// Whether an idle shard has just stored its last snapshot, so that the recovery points should be
    /// checkpointed.
    pub fn take_checkpoint(&mut self) -> bool {
        let is_storing = !self.syncs.is_idle() || self.logs.len(Queue::BackgroundSync) > 0;
        !is_storing && self.snapshots.take_checkpoint(&self.logs)
    }

    /// Whether no request to the journal, no group commit and no background write is running.
    pub fn is_idle(&self) -> bool {
        self.syncs.is_idle() && !self.writes.is_running()
    }

    /// When work becomes due without a further input.
    pub fn due(&self) -> Option<Instant> {
        let snapshots =
            self.snapshots.due(&self.logs).filter(|_| !self.syncs.is_running(Priority::Background));
        [self.syncs.due(&self.logs), self.writes.due(&self.logs), snapshots].into_iter().flatten().min()
    }
}

#[cfg(test)]
#[path = "scheduler_test.rs"]
mod tests;
