//! Advances log start offsets for retention, DeleteRecords or the leader's log start. The I/O runs in another
//! task, one job at a time.
//!
//! ```text
//! requested ──fsynced──▶ checkpointed ──────▶ log start advances: visible to fetches and the purgatory
//!                 └── disk full ─▶ whole segments are deleted first ─┘    │
//!                                                     garbage ◀───────────┘
//!                                                        └── after file.delete.delay.ms ──▶ files removed
//! ```
//!
//! Fetches in progress keep reading while the files exist. While a job covers a log, the log may be appended
//! to and fsynced, but not truncated or closed. The same jobs add sealed segments to the segment lists.

use crate::Shard;
use crate::operations::log_events::LogEvent;
use crate::partition::Partition;
use log::{PartitionName, Removal, Removed};
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use replica::Step;
use runtime::{Disk, DiskError, Event, OfflineReason, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use storage::checkpoints::Checkpoints;
use storage::disk_space::DiskSpaceMonitor;
use tracing::{debug, error, warn};

/// Maximum number of logs whose files one job removes. Each needs a few directory fsyncs.
const REMOVED_AT_ONCE_MAX: usize = 8;
/// Delay of a deletion that is due while a job has the log.
const DETACHED_BACKOFF: Duration = Duration::from_millis(10);
/// Delay of the write of a segment list, so that a log that rolls often writes it rarely.
const LISTING_DELAY: Duration = Duration::from_secs(1);
/// Backoff after the disk was full.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// Pending log start offsets and segment deletions of a shard.
pub(crate) struct LogStartAdvancer<R: Runtime> {
    /// The requested log start offsets. Size limit: the shard's partitions.
    requested: BTreeMap<PartitionKey, Offset>,
    /// End of the backoff after the disk was full.
    backoff_until: Option<Instant>,
    /// Segments to delete: by due time and log, the offset below which they lie. Size limit: the number of
    /// segments.
    garbage: BTreeMap<(Instant, PartitionKey), Offset>,
    /// The logs that have an entry in `garbage` for their segment lists. Size limit: those entries.
    unlisted: BTreeSet<PartitionKey>,
    /// The running job, if any.
    job: Option<R::Task<LogStartOutcome>>,
    /// The logs that the running job covers.
    covered: BTreeSet<PartitionKey>,
}

/// The result of a job.
pub(crate) enum LogStartOutcome {
    /// The result of checkpointing these log start offsets.
    Checkpointed(BTreeMap<PartitionKey, Offset>, Result<(), DiskError>),
    /// The result of removing files of these logs. A log with many files may have some left.
    Removed(Vec<(PartitionKey, Offset)>, Result<Vec<Removed>, DiskError>),
}

impl<R: Runtime> LogStartAdvancer<R> {
    pub fn new() -> LogStartAdvancer<R> {
        LogStartAdvancer {
            requested: BTreeMap::new(),
            backoff_until: None,
            garbage: BTreeMap::new(),
            unlisted: BTreeSet::new(),
            job: None,
            covered: BTreeSet::new(),
        }
    }

    /// Requests that a log begin at `to`, which must be committed.
    pub fn request(&mut self, key: PartitionKey, to: Offset) {
        let requested = self.requested.entry(key).or_insert(to);
        *requested = to.max(*requested);
    }

    /// Schedules the immediate deletion of a log's segments below `below`, such as those that a crash left
    /// behind.
    pub fn sweep(&mut self, key: PartitionKey, below: Offset, now: Instant) {
        self.garbage.insert((now, key), below);
    }

    /// Schedules the deletion of the closed segments below the log start offset, if there are any. A roll
    /// closes such a segment if all records of the log have been deleted.
    pub(crate) fn schedule_deletion(&mut self, partition: &Partition<R::Disk>, now: Instant) {
        if partition.log.has_deletable_segments() {
            let delay = Duration::from_millis(partition.config.file_delete_delay_ms);
            self.garbage.insert((now + delay, partition.key), partition.log.first_needed());
        }
    }

    /// Schedules the write of a log's segment list, if it needs one.
    pub(crate) fn schedule_listing(&mut self, partition: &Partition<R::Disk>, now: Instant) {
        if partition.log.needs_listing() && self.unlisted.insert(partition.key) {
            self.garbage.entry((now + LISTING_DELAY, partition.key)).or_insert(Offset::ZERO);
        }
    }

    /// Cancels the request of a log that is removed or truncated.
    pub(crate) fn cancel(&mut self, key: PartitionKey) {
        self.requested.remove(&key);
    }

    /// Whether the running job covers `key`.
    pub fn covers(&self, key: PartitionKey) -> bool {
        self.covered.contains(&key)
    }

    /// Whether a new log start offset of `key` is requested or being written.
    pub fn is_pending(&self, key: PartitionKey) -> bool {
        self.requested.contains_key(&key) || self.covers(key)
    }

    /// Whether a job is running.
    pub fn is_running(&self) -> bool {
        self.job.is_some()
    }

    /// Waits for the job, which must be running. Cancel-safe.
    pub(crate) async fn done(&mut self) -> LogStartOutcome {
        let job = self.job.as_mut().expect("no log start job is running");
        let outcome = job.await.expect("log start jobs are never aborted");
        self.job = None;
        self.covered.clear();
        outcome
    }

    /// When the shard must next start a job.
    pub fn due(&self) -> Option<Instant> {
        let garbage = self.garbage.first_key_value().map(|((at, _), _)| *at);
        let backoff_until = self.backoff_until.filter(|_| !self.requested.is_empty());
        backoff_until.into_iter().chain(garbage).min().filter(|_| self.job.is_none())
    }

    /// Starts a job that checkpoints `starts`. With a `reserve`, it may use all of that.
    fn checkpoint(
        &mut self,
        rt: &R,
        checkpoints: &Checkpoints,
        reserve: Option<DiskSpaceMonitor>,
        starts: Vec<(PartitionKey, PartitionName, Offset)>,
    ) {
        let by_key: BTreeMap<_, _> = starts.iter().map(|(key, _, to)| (*key, *to)).collect();
        self.covered = by_key.keys().copied().collect();
        let by_name = Vec::from_iter(starts.into_iter().map(|(_, name, to)| (name, to)));
        let checkpoints = checkpoints.clone();
        self.job = Some(rt.spawn("log starts", async move {
            loop {
                let (checkpoints, by_name) = (&checkpoints, by_name.clone());
                let result = checkpoints.record_log_starts(by_name).await;
                match (result, &reserve) {
                    (Err(error), Some(reserve)) if reserve.release_for(&error).await => {}
                    (result, _) => return LogStartOutcome::Checkpointed(by_key, result),
                }
            }
        }));
    }

    /// Starts a job that runs `removals`, if there are any. `below` has each log's offset. The job then
    /// checkpoints `starts` if there is space, so that a recovery does not take the removal for a loss.
    fn remove(
        &mut self,
        rt: &R,
        disk: R::Disk,
        below: Vec<(PartitionKey, Offset)>,
        removals: Vec<Removal<R::Disk>>,
        starts: Option<(Checkpoints, Vec<(PartitionName, Offset)>)>,
    ) {
        if removals.is_empty() {
            return;
        }
        self.covered = below.iter().map(|(key, _)| *key).collect();
        self.job = Some(rt.spawn("segment removals", async move {
            let mut removed = Vec::with_capacity(removals.len());
            for removal in removals {
                match disk.in_background(removal.run()).await {
                    Ok(done) => removed.push(done),
                    Err(error) => return LogStartOutcome::Removed(below, Err(error)),
                }
            }
            if let Some((checkpoints, starts)) = starts
                && let Err(error) = checkpoints.record_log_starts(starts).await
                && !error.is_shortage()
            {
                return LogStartOutcome::Removed(below, Err(error));
            }
            LogStartOutcome::Removed(below, Ok(removed))
        }));
    }
}

impl<R: Runtime> Shard<R> {
    /// Starts a job, if there is work and none is running.
    pub(crate) fn start_log_start_job(&mut self, now: Instant) {
        let idle = self.log_starts.requested.is_empty() && self.log_starts.garbage.is_empty();
        if idle || self.log_starts.is_running() || self.dir.failure.has_failed() {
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

    /// Schedules the deletion of segments below a log start offset that no pending deletion covers. Such a
    /// segment was still active when the start passed it, or its deletion was due during a compaction.
    pub(crate) fn schedule_leftover_segments(&mut self, now: Instant) {
        let scheduled: BTreeSet<PartitionKey> = self
            .log_starts
            .garbage
            .iter()
            .filter(|(_, below)| below.0 > 0)
            .map(|((_, key), _)| *key)
            .collect();
        for (key, partition) in &self.partitions {
            self.log_starts.schedule_listing(partition, now);
            if !scheduled.contains(key) && !self.log_starts.covers(*key) {
                self.log_starts.schedule_deletion(partition, now);
            }
        }
    }

    /// Checkpoints the requested start offsets of logs whose segments are durable up to them, and schedules
    /// an fsync for the others.
    fn checkpoint_log_starts(&mut self) {
        let mut starts = Vec::new();
        // A published log start offset never decreases.
        self.log_starts.requested.retain(|key, to| *to > self.partitions[key].log.log_start());
        for (key, to) in &self.log_starts.requested {
            let partition =
                self.partitions.get_mut(key).expect("requests of removed partitions are cancelled");
            // Its previous log start offset may still be waiting for the job.
            if partition.log.is_detached() {
                continue;
            }
            let synced = partition.log.recovery_point();
            if synced < *to && !self.scheduler.lacks_space(*key) {
                self.scheduler.sync_now(*key);
                continue;
            }
            // If the disk has no space for the log's write buffer, the fsynced part goes first and frees
            // some.
            let to = synced.min(*to);
            if to > partition.log.log_start() {
                partition.pending_log_start = Some(to);
                starts.push((*key, partition.name.clone(), to));
            }
        }
        if starts.is_empty() {
            return;
        }
        for (key, _, to) in &starts {
            if self.log_starts.requested[key] == *to {
                self.log_starts.requested.remove(key);
            }
        }
        let has_tiered = starts.iter().any(|(key, ..)| self.partitions[key].may_have_remote_prefix());
        let reserve = has_tiered.then(|| self.dir.space.clone());
        self.log_starts.checkpoint(&self.rt, &self.dir.checkpoints, reserve, starts);
    }

    /// Removes the segments whose `file.delete.delay.ms` has passed, or all garbage if the disk is nearly
    /// full.
    fn remove_garbage(&mut self, now: Instant) {
        let now = if self.dir.space.must_free_space() { Instant(u64::MAX) } else { now };
        // A list needs space, and the next retention check schedules it again.
        let may_list = !self.dir.space.rejects_records();
        let mut due: BTreeMap<PartitionKey, Offset> = BTreeMap::new();
        while due.len() < REMOVED_AT_ONCE_MAX
            && let Some(entry) = self.log_starts.garbage.first_entry()
            && entry.key().0 <= now
        {
            let ((_, key), below) = entry.remove_entry();
            let before = due.entry(key).or_insert(below);
            *before = below.max(*before);
        }
        let (mut logs, mut removals) = (Vec::new(), Vec::new());
        for (key, below) in due {
            self.log_starts.unlisted.remove(&key);
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let Some(log) = partition.log.get_mut() else {
                self.log_starts.garbage.insert((self.rt.now() + DETACHED_BACKOFF, key), below);
                continue;
            };
            // The log may have been reset since.
            let below = below.min(log.start());
            if let Some(removal) =
                log.begin_removal(below).or_else(|| may_list.then(|| log.begin_listing())?)
            {
                logs.push((key, below));
                removals.push(removal);
            }
        }
        self.log_starts.remove(&self.rt, self.dir.disk.clone(), logs, removals, None);
    }

    pub(crate) fn log_start_job_done(&mut self, outcome: LogStartOutcome) {
        if self.dir.failure.has_failed() {
            return;
        }
        let now = self.rt.now();
        match outcome {
            LogStartOutcome::Checkpointed(starts, Ok(())) => {
                for (key, to) in starts {
                    self.apply_event(key, LogEvent::StartCheckpointed(to), now);
                }
            }
            LogStartOutcome::Checkpointed(starts, Err(error)) if error.is_shortage() => {
                if self.full.record(now, &error) {
                    warn!(%error, "{}; deleting old segments before checkpointing the log start offsets", error.shortage());
                }
                self.make_space(starts);
            }
            LogStartOutcome::Removed(logs, Ok(removed)) => {
                for ((key, below), removed) in logs.into_iter().zip(removed) {
                    self.apply_event(key, LogEvent::SegmentsRemoved(below, removed), now);
                }
            }
            LogStartOutcome::Checkpointed(_, Err(error)) | LogStartOutcome::Removed(_, Err(error)) => {
                error!(%error, "cannot advance log start offsets");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }

    pub(crate) fn start_checkpointed(&mut self, key: PartitionKey, to: Offset, now: Instant) {
        // The partition may have been removed meanwhile.
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        partition.pending_log_start = None;
        let (before, needed) = (partition.log.log_start(), partition.log.first_needed());
        let had_remote_prefix = partition.log.has_remote_prefix();
        partition.log.attached().move_start(to);
        if partition.log.first_needed() > needed {
            let delay = Duration::from_millis(partition.config.file_delete_delay_ms);
            self.log_starts.garbage.insert((now + delay, key), partition.log.first_needed());
        }
        // A replica of a former tiered topic has lacked only the records of that prefix.
        if had_remote_prefix && !partition.log.has_remote_prefix() {
            self.set_lacks_records(key, false);
        }
        self.start_moved(key, before);
    }

    pub(crate) fn segments_removed(
        &mut self,
        key: PartitionKey,
        below: Offset,
        removed: Removed,
        now: Instant,
    ) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let before = partition.log.log_start();
        partition.log.attached().finish_removal(removed);
        if partition.log.has_deletable_segments() && partition.log.segment_bases().nth(1) <= Some(below) {
            self.log_starts.garbage.insert((now, key), below);
        }
        self.start_moved(key, before);
    }

    /// Deletes whole segments because there is no space for the checkpoint. That also advances the start
    /// durably, and frees space. In a tiered log they would count as a remote prefix after a crash, so it
    /// deletes only the segments that it has already given up.
    fn make_space(&mut self, starts: BTreeMap<PartitionKey, Offset>) {
        self.log_starts.backoff_until = Some(self.rt.now() + RETRY_BACKOFF);
        let (mut logs, mut removals, mut moved) = (Vec::new(), Vec::new(), Vec::new());
        for (key, to) in starts {
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            partition.pending_log_start = None;
            self.log_starts.request(key, to);
            let to = if partition.may_have_remote_prefix() { to.min(partition.log.start()) } else { to };
            if let Some(removal) = partition.log.get_mut().and_then(|log| log.begin_removal(to)) {
                moved.extend((!partition.may_have_remote_prefix()).then(|| (partition.name.clone(), to)));
                logs.push((key, to));
                removals.push(removal);
            }
        }
        let starts = (!moved.is_empty()).then(|| (self.dir.checkpoints.clone(), moved));
        self.log_starts.remove(&self.rt, self.dir.disk.clone(), logs, removals, starts);
    }

    /// Publishes a log's start offset, if it has changed.
    fn start_moved(&mut self, key: PartitionKey, before: Offset) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        if !partition.start_moved(before) {
            return;
        }
        let start = partition.log.log_start();
        debug!(partition = %key, %start, "advanced the log start offset");
        self.tail.remove_below(key, start);
        self.rt.report(Event::Trimmed { partition: key, start });
        if partition.position().is_some() {
            // The leader needs the follower's new log start offset for DeleteRecords.
            self.update_fetcher(key);
        }
        self.offsets_changed(key, Step::default());
    }
}
