//! Advances log start offsets for retention, DeleteRecords or the leader's log start.
//!
//! ```text
//! requested ──fsynced──▶ checkpointed ──────▶ log start advances: visible to fetches and the purgatory
//!                 └── disk full ─▶ whole segments are deleted first ─┘    │
//!                                                     garbage ◀───────────┘
//!                                                        └── after file.delete.delay.ms ──▶ files removed
//! ```
//!
//! Fetches in progress keep reading while the files exist. While a task covers a log, the log may be appended
//! to and fsynced, but not truncated or closed. The same tasks add sealed segments to the segment lists.

use super::io::{LogEvent, Outcome};
use super::operation::{LogOperation, Operation};
use super::state::{Report, Store};
use log::{PartitionName, ReadError, Removal, Removed, RetentionCheck, RetentionResult};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, DiskError, Event, OfflineReason};
use sync::Generation;
use tracing::{debug, error, warn};

/// Delay of a deletion that is due while a job has the log.
const DETACHED_BACKOFF: Duration = Duration::from_millis(10);
/// Backoff after the disk was full.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

impl<D: Disk> Store<D> {
    /// Requests that a log begin at `to`, which must be committed.
    pub fn request_start(&mut self, key: PartitionKey, to: Offset) {
        if let Some(stored) = self.logs.get_mut(key) {
            stored.requested_start = stored.requested_start.max(Some(to));
            self.log_starts.requested.insert(key);
        }
    }

    /// Deletes the local segments below `to`, which the object store has.
    pub fn offload(&mut self, key: PartitionKey, to: Offset, now: Instant) {
        let Some(stored) = self.logs.attached(key) else { return };
        let before = stored.start();
        stored.log.offload(to);
        if stored.start() > before {
            self.log_starts.schedule_deletion(key, stored, now);
            self.reports.push_back(Report::StartMoved {
                key,
                is_published: false,
                has_lost_remote_prefix: false,
            });
        }
    }

    /// Plans a task that reads what the checks need. `suspect` gets the segments that seem corrupt.
    pub fn check_retention(
        &mut self,
        checks: Vec<(PartitionKey, Generation, RetentionCheck<D>)>,
        suspect: impl Fn(PartitionKey, Offset) + Send + Sync + 'static,
    ) {
        assert!(!std::mem::replace(&mut self.is_checking_retention, true), "two retention checks run");
        self.spawn("retention", async move {
            let mut found = Vec::with_capacity(checks.len());
            for (key, generation, check) in checks {
                found.push((key, generation, check.read(|base| suspect(key, base)).await));
            }
            Outcome::RetentionChecked(found)
        });
    }

    pub fn is_checking_retention(&self) -> bool {
        self.is_checking_retention
    }

    pub(super) fn expiry_checked(&mut self, key: PartitionKey, result: Result<RetentionResult, ReadError>) {
        let Some(stored) = self.logs.attached(key) else { return };
        match result {
            Ok(result) => self.reports.push_back(Report::Expired(key, stored.log.finish_retention(result))),
            // The segment was compacted meanwhile. The next check reads the new one.
            Err(ReadError::Replaced) => {}
            Err(error) => {
                warn!(partition = %key, %error, "cannot determine the age of a segment; keeping it")
            }
        }
    }

    /// Deletes the records below `to`. If the active segment has some, it is rolled first.
    pub fn delete_expired(&mut self, key: PartitionKey, to: Offset) {
        let Some(stored) = self.logs.get_mut(key) else { return };
        if to <= stored.active_base() {
            self.delete_sealed_below(key, to);
        } else if !std::mem::replace(&mut stored.is_expiring, true) {
            let roll = LogOperation::RollExpired(to, stored.generation());
            self.push(key, Operation::Log(roll));
        }
    }

    pub(super) fn delete_sealed_below(&mut self, key: PartitionKey, to: Offset) {
        let Some(log) = self.logs.get(key) else { return };
        let to = to.min(log.active_base());
        if to > log.start() {
            self.request_start(key, to);
        }
    }

    /// Whether a deletion of the log's first records has been decided, and is not complete.
    pub fn is_deleting(&self, key: PartitionKey) -> bool {
        self.log_starts.covers(key)
            || self.logs.get(key).is_some_and(|stored| stored.is_expiring || stored.requested_start.is_some())
    }

    /// Schedules the deletion of segments below a log start offset that no pending deletion covers. Such a
    /// segment was still active when the start passed it, or its deletion was due during a compaction.
    pub fn schedule_leftover_segments(&mut self, now: Instant) {
        let scheduled = self.log_starts.deleting();
        for (key, stored) in &self.logs.0 {
            self.log_starts.schedule_listing(*key, stored, now);
            if !scheduled.contains(key) && !self.log_starts.covers(*key) {
                self.log_starts.schedule_deletion(*key, stored, now);
            }
        }
    }

    /// Plans a task, if there is work and none is running.
    pub fn plan_log_starts(&mut self, now: Instant) {
        if self.log_starts.is_empty() || self.log_starts.is_running() || self.check().is_err() {
            return;
        }
        if self.log_starts.backoff_until.is_none_or(|until| now >= until) {
            self.log_starts.backoff_until = None;
            self.checkpoint_log_starts();
        }
        if !self.log_starts.is_running() {
            self.remove_garbage(now);
        }
    }

    /// Checkpoints the requested start offsets of logs whose segments are durable up to them, and schedules
    /// an fsync for the others.
    fn checkpoint_log_starts(&mut self) {
        let (mut starts, mut by_name, mut has_tiered) = (Vec::new(), Vec::new(), false);
        self.log_starts.requested.retain(|&key| {
            let Some(stored) = self.logs.get_mut(key) else { return false };
            // A published log start offset never decreases.
            stored.requested_start = stored.requested_start.filter(|to| *to > stored.log_start());
            let Some(requested) = stored.requested_start else { return false };
            // If the disk has no space for the log's write buffer, the fsynced part goes first and frees
            // some.
            let to = stored.recovery_point().min(requested);
            if stored.job.is_some() {
                // Its previous log start offset may still be waiting for the job.
            } else if to < requested && !self.scheduler.lacks_space(key) {
                self.scheduler.sync_now(key);
            } else if to > stored.log_start() {
                (stored.pending_start, stored.requested_start) =
                    (Some(to), (to < requested).then_some(requested));
                has_tiered |= stored.may_have_remote_prefix();
                starts.push((key, to));
                by_name.push((stored.name.clone(), to));
            }
            stored.requested_start.is_some()
        });
        if starts.is_empty() {
            return;
        }
        self.log_starts.covered = starts.iter().map(|(key, _)| *key).collect();
        let dir = self.dir.clone();
        self.spawn("log starts", async move {
            loop {
                let (checkpoints, by_name) = (&dir.checkpoints, by_name.clone());
                let result = checkpoints.record_log_starts(by_name).await;
                match result {
                    // A tiered log deletes no segment before the checkpoint, which may use all of the
                    // reserve.
                    Err(error) if has_tiered && dir.space.release_for(&error).await => {}
                    result => return Outcome::StartsCheckpointed(starts, result),
                }
            }
        });
    }

    /// Removes the segments whose `file.delete.delay.ms` has passed, or all garbage if the disk is nearly
    /// full.
    fn remove_garbage(&mut self, now: Instant) {
        let due =
            self.log_starts.take_due(if self.dir.space.must_free_space() { Instant(u64::MAX) } else { now });
        // A list needs space, and the next retention check schedules it again.
        let may_list = !self.dir.space.rejects_records();
        let mut removals = Vec::new();
        for (key, below) in due {
            let Some(stored) = self.logs.get_mut(key) else { continue };
            if stored.job.is_some() {
                self.log_starts.delete_at(now + DETACHED_BACKOFF, key, below);
                continue;
            }
            // The log may have been reset since.
            let (below, log) = (below.min(stored.start()), &mut stored.log);
            let removal = log.begin_removal(below).or_else(|| may_list.then(|| log.begin_listing())?);
            removals.extend(removal.map(|removal| ((key, below), removal)));
        }
        self.remove_segments(removals, Vec::new());
    }

    /// Plans a task for the removals, if there are any. It then checkpoints `starts` if there is space, so
    /// that a recovery does not take the removal for a loss.
    fn remove_segments(
        &mut self,
        removals: Vec<((PartitionKey, Offset), Removal<D>)>,
        starts: Vec<(PartitionName, Offset)>,
    ) {
        if removals.is_empty() {
            return;
        }
        let (dir, (logs, removals)): (_, (Vec<_>, Vec<_>)) = (self.dir.clone(), removals.into_iter().unzip());
        self.log_starts.covered = logs.iter().map(|(key, _)| *key).collect();
        let remove = async move {
            let mut removed = Vec::with_capacity(removals.len());
            for removal in removals {
                removed.push(dir.disk.in_background(removal.run()).await?);
            }
            if !starts.is_empty()
                && let Err(error) = dir.checkpoints.record_log_starts(starts).await
                && !error.is_shortage()
            {
                return Err(error);
            }
            Ok(removed)
        };
        self.spawn("segment removals", async move { Outcome::SegmentsRemoved(logs, remove.await) });
    }

    pub(super) fn starts_checkpointed(
        &mut self,
        starts: Vec<(PartitionKey, Offset)>,
        result: Result<(), DiskError>,
        now: Instant,
    ) {
        self.log_starts.covered.clear();
        match result {
            _ if self.check().is_err() => {}
            Ok(()) => {
                self.events.extend(starts.into_iter().map(|(key, to)| (key, LogEvent::StartCheckpointed(to))))
            }
            Err(error) if error.is_shortage() => {
                if self.full.record(now, &error) {
                    warn!(%error, "{}; deleting old segments before checkpointing the log start offsets", error.shortage());
                }
                self.make_space(starts, now);
            }
            Err(error) => self.start_failed(&error),
        }
    }

    pub(super) fn removals_ended(
        &mut self,
        logs: Vec<(PartitionKey, Offset)>,
        result: Result<Vec<Removed>, DiskError>,
    ) {
        self.log_starts.covered.clear();
        let event = |((key, below), removed)| (key, LogEvent::SegmentsRemoved(below, removed));
        match result {
            _ if self.check().is_err() => {}
            Ok(removed) => self.events.extend(logs.into_iter().zip(removed).map(event)),
            Err(error) => self.start_failed(&error),
        }
    }

    fn start_failed(&mut self, error: &DiskError) {
        error!(%error, "cannot advance log start offsets");
        self.fail(OfflineReason::WriteFailed);
    }

    pub(super) fn start_checkpointed(&mut self, key: PartitionKey, to: Offset, now: Instant) {
        let Some(stored) = self.logs.attached(key) else { return };
        stored.pending_start = None;
        let (before, needed, had_prefix) =
            (stored.log_start(), stored.first_needed(), stored.has_remote_prefix());
        stored.log.move_start(to);
        if stored.first_needed() > needed {
            self.log_starts.delete_at(now + stored.file_delete_delay(), key, stored.first_needed());
        }
        let (start, has_lost_remote_prefix) = (stored.log_start(), had_prefix && !stored.has_remote_prefix());
        self.start_moved(key, (start != before).then_some(start), has_lost_remote_prefix);
    }

    pub(super) fn files_removed(&mut self, key: PartitionKey, below: Offset, removed: Removed, now: Instant) {
        let Some(stored) = self.logs.attached(key) else { return };
        let before = stored.log_start();
        stored.log.finish_removal(removed);
        if stored.has_deletable_segments() && stored.segment_bases().nth(1) <= Some(below) {
            self.log_starts.delete_at(now, key, below);
        }
        let start = stored.log_start();
        self.start_moved(key, (start != before).then_some(start), false);
    }

    /// Deletes whole segments because there is no space for the checkpoint. That also advances the start
    /// durably, and frees space. In a tiered log they would count as a remote prefix after a crash, so it
    /// deletes only the segments that it has already given up.
    fn make_space(&mut self, starts: Vec<(PartitionKey, Offset)>, now: Instant) {
        self.log_starts.backoff_until = Some(now + RETRY_BACKOFF);
        let (mut removals, mut moved) = (Vec::new(), Vec::new());
        for (key, to) in starts {
            self.request_start(key, to);
            let Some(stored) = self.logs.get_mut(key) else { continue };
            stored.pending_start = None;
            let to = if stored.may_have_remote_prefix() { to.min(stored.start()) } else { to };
            if stored.job.is_none()
                && let Some(removal) = stored.log.begin_removal(to)
            {
                moved.extend((!stored.may_have_remote_prefix()).then(|| (stored.name.clone(), to)));
                removals.push(((key, to), removal));
            }
        }
        self.remove_segments(removals, moved);
    }

    /// `start` is the log start offset, if that has changed.
    fn start_moved(&mut self, key: PartitionKey, start: Option<Offset>, has_lost_remote_prefix: bool) {
        if let Some(start) = start {
            debug!(partition = %key, %start, "advanced the log start offset");
            self.report_event(Event::Trimmed { partition: key, start });
        }
        self.reports.push_back(Report::StartMoved {
            key,
            is_published: start.is_some(),
            has_lost_remote_prefix,
        });
    }
}
