//! Retention by `retention.ms` and `retention.bytes`, checked every `log.retention.check.interval.ms` in any
//! role. `log::Retention` has the rules. The first check comes after `log.initial.task.delay.ms`, so that a
//! broker that restarts often deletes too. A full disk is checked every few seconds.
//!
//! Most logs are checked in memory. If files must be read, another task does that, and its result is used
//! unless the log was truncated meanwhile. If all records have expired, the active segment is rolled first.
//!
//! Compaction shrinks a log, so a log with `retention.bytes` is not checked and compacted at the same time.
//! Otherwise retention would delete segments for a size that the log no longer has.
//!
//! A deletion here spreads to all replicas and cannot be undone after a wrong clock is corrected: see
//! [`RetentionClock`].

use crate::Shard;
use crate::operations::jobs::Job;
use crate::operations::log_events::LogEvent;
use crate::operations::queues::Resource;
use crate::operations::{Operation, Progress};
use crate::partition::Partition;
use log::{AppendError, ReadError, Retention, RetentionResult};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey, RetentionClock, Timestamp};
use runtime::{Disk, OfflineReason, Runtime};
use std::collections::{BTreeSet, VecDeque};
use sync::Generation;
use tracing::{error, warn};

/// Maximum number of logs that one task checks.
const CHECKS_MAX: usize = 64;

/// Maximum interval between checks while a starting shard may still be opening its logs.
const STARTUP_INTERVAL_MAX: Duration = Duration::from_secs(30);

/// Maximum interval between checks while the disk is full.
const DISK_FULL_INTERVAL_MAX: Duration = Duration::from_secs(3);

/// Schedule and state of the retention checks.
pub(crate) struct RetentionChecker<R: Runtime> {
    schedule: Schedule,
    /// Logs still to be checked. Size limit: the shard's partitions.
    remaining: VecDeque<PartitionKey>,
    /// The running check task, if any.
    task: Option<R::Task<Vec<CheckedLog>>>,
    /// Logs that wait for the roll of their expired active segment. Size limit: the shard's partitions.
    expired: BTreeSet<PartitionKey>,
    /// Logs whose check waits for the end of their compaction. Size limit: the shard's partitions.
    deferred: BTreeSet<PartitionKey>,
    clock: RetentionClock,
}

/// The times of the checks.
struct Schedule {
    next: Instant,
    interval: Duration,
    /// The number of open logs at the previous check, until a check finds no more than the one before.
    logs_at_startup: Option<usize>,
}

impl Schedule {
    fn new(now: Instant, first_after: Duration, interval: Duration) -> Schedule {
        Schedule { next: now + first_after, interval, logs_at_startup: Some(0) }
    }

    /// Brings the next check forward, because a lowered retention limit must free a full disk soon.
    fn disk_is_full(&mut self, now: Instant) {
        self.next = self.next.min(now + DISK_FULL_INTERVAL_MAX);
    }

    /// Whether a check is due. If so, schedules the next one. Logs open only after the broker has registered,
    /// which may take longer than the first check's delay.
    fn take_due(&mut self, now: Instant, open_logs: usize) -> bool {
        if now < self.next {
            return false;
        }
        let is_starting = self.logs_at_startup.is_some_and(|before| open_logs == 0 || open_logs > before);
        self.logs_at_startup = is_starting.then_some(open_logs);
        self.next = now + if is_starting { self.interval.min(STARTUP_INTERVAL_MAX) } else { self.interval };
        true
    }
}

/// The result of checking one log.
pub(crate) struct CheckedLog {
    key: PartitionKey,
    /// Alive while the log has not been closed or truncated.
    open: Generation,
    result: Result<RetentionResult, ReadError>,
}

impl<R: Runtime> RetentionChecker<R> {
    pub fn new(now: Instant, settings: &BrokerSettings, clock: RetentionClock) -> RetentionChecker<R> {
        let first_after = Duration::from_millis(settings.first_retention_check_ms());
        let interval = Duration::from_millis(settings.retention_check_ms);
        let (remaining, expired) = (VecDeque::new(), BTreeSet::new());
        RetentionChecker {
            schedule: Schedule::new(now, first_after, interval),
            remaining,
            task: None,
            expired,
            deferred: BTreeSet::new(),
            clock,
        }
    }

    /// When the shard must next run retention work.
    pub fn due(&self) -> Instant {
        self.schedule.next
    }

    /// Whether a check task is running.
    pub fn is_running(&self) -> bool {
        self.task.is_some()
    }

    /// Waits for the task, which must be running. Cancel-safe.
    pub(crate) async fn done(&mut self) -> Vec<CheckedLog> {
        let task = self.task.as_mut().expect("no retention check is running");
        let found = task.await.expect("retention checks are never aborted");
        self.task = None;
        found
    }
}

impl<R: Runtime> Shard<R> {
    /// The current time of the retention clock.
    pub(crate) fn retention_time(&mut self) -> Timestamp {
        let clock = &mut self.retention.clock;
        let was_suspect = clock.has_unconfirmed_jump();
        let time = clock.read(self.rt.now(), Timestamp(self.rt.wall_ms()));
        if clock.has_unconfirmed_jump() && !was_suspect {
            warn!(
                "the wall clock has jumped ahead; time-based retention ignores the jump unless it lasts an \
             hour"
            );
        }
        time
    }

    /// Whether a retention check or its result may be about to delete segments of `key` for their size.
    pub(crate) fn may_delete_for_size(&self, key: PartitionKey) -> bool {
        let has_size_limit =
            |partition: &Partition<_>| partition.retention().is_some_and(|of| of.bytes.is_some());
        self.partitions.get(&key).is_some_and(|partition| has_size_limit(partition))
            && (self.retention.is_running()
                || self.retention.deferred.contains(&key)
                || self.retention.expired.contains(&key)
                || self.log_starts.is_pending(key))
    }

    /// Starts retention checks if they are due.
    pub(crate) fn start_retention_checks(&mut self, now: Instant) {
        let is_due = self.retention.schedule.take_due(now, self.partitions.len());
        let is_disk_full = self.dir.space.rejects_records();
        if is_disk_full {
            self.retention.schedule.disk_is_full(now);
        }
        if is_due {
            self.schedule_leftover_segments(now);
            if self.retention.remaining.is_empty() {
                self.retention.remaining = self.partitions.keys().copied().collect();
            }
        }
        if self.retention.is_running() {
            return;
        }
        for key in self.retention.deferred.extract_if(.., |key| !self.cleaning.covers(*key)) {
            self.retention.remaining.push_front(key);
        }
        if self.retention.remaining.is_empty() {
            return;
        }
        let wall = self.retention_time();
        let mut checks = Vec::new();
        while checks.len() < CHECKS_MAX
            && let Some(key) = self.retention.remaining.pop_front()
        {
            let Some(partition) = self.partitions.get(&key) else { continue };
            let (start, end) = (partition.log.start(), partition.log.end().0);
            // DeleteRecords has emptied the active segment, and no append can roll it now.
            if is_disk_full && start == end && partition.log.active_base() < end {
                self.queue_roll(key, end, partition.read_token());
                continue;
            }
            // Only sealed segments are compacted, and no append can roll this one now.
            if is_disk_full && partition.config.cleanup.compact && partition.log.is_roll_overdue(wall) {
                self.operations.push(key, Operation::SealAll);
            }
            let Some(retention) = partition.retention() else { continue };
            if retention.bytes.is_some() && self.cleaning.covers(key) {
                self.retention.deferred.insert(key);
                continue;
            }
            if let Some(check) = partition.log.plan_retention(retention, wall, partition.high_watermark()) {
                checks.push((key, partition.read_token(), check));
            }
        }
        if checks.is_empty() {
            return;
        }
        let corruption = self.others.corruption.clone();
        self.retention.task = Some(self.rt.spawn("retention", async move {
            let mut found = Vec::with_capacity(checks.len());
            for (key, open, check) in checks {
                let result = check.read(|base| corruption.report_at(key, base)).await;
                found.push(CheckedLog { key, open, result });
            }
            found
        }));
    }

    pub(crate) fn apply_retention_results(&mut self, found: Vec<CheckedLog>) {
        let now = self.rt.now();
        found
            .into_iter()
            .for_each(|checked| self.apply_event(checked.key, LogEvent::RetentionChecked(checked), now));
    }

    /// Advances the log start offset past the expired records.
    pub(crate) fn retention_checked(
        &mut self,
        key: PartitionKey,
        CheckedLog { open, result, .. }: CheckedLog,
    ) {
        let Some(partition) = self.partitions.get_mut(&key).filter(|_| open.is_current()) else {
            return;
        };
        let to = match result {
            Ok(result) => partition.log.attached().finish_retention(result),
            // The segment was compacted meanwhile. The next check reads the new one.
            Err(ReadError::Replaced) => return,
            Err(error) => {
                warn!(partition = %key, %error, "cannot determine the age of a segment; keeping it");
                return;
            }
        };
        if to > partition.log.active_base() {
            self.queue_roll(key, to, open);
        } else {
            self.delete_sealed_below(key, to);
        }
    }

    fn queue_roll(&mut self, key: PartitionKey, to: Offset, open: Generation) {
        if self.retention.expired.insert(key) {
            self.operations.push(key, Operation::RollExpired(to, open));
        }
    }

    /// Rolls the active segment of a fully expired log, unless it has new records. The older segments are
    /// deleted either way.
    pub(crate) fn roll_expired(&mut self, key: PartitionKey, to: Offset, open: Generation) -> Progress {
        if !self.dir.failure.has_failed() && open.is_current() {
            let log = &self.partitions[&key].log;
            if log.end().0 == to && log.active_base() < to {
                return match self.lacking(key, &[Resource::SealedFile, Resource::ActiveFile]) {
                    Some(resource) => Progress::Blocked(resource, Operation::RollExpired(to, open)),
                    None => self.start_job(key, Job::RollExpired(to)),
                };
            }
            self.delete_sealed_below(key, to);
        }
        self.retention.expired.remove(&key);
        Progress::Done
    }

    pub(crate) fn expired_rolled(
        &mut self,
        key: PartitionKey,
        to: Offset,
        result: Result<(), AppendError>,
        now: Instant,
    ) {
        self.retention.expired.remove(&key);
        self.roll_ended(key, self.partitions[&key].log.active_base() == to, result, now);
        self.delete_sealed_below(key, to);
    }

    /// Rolls a log without an append, and stores its aborted transactions.
    pub(crate) fn seal_all(&mut self, key: PartitionKey) -> Progress {
        if self.dir.failure.has_failed() || !self.partitions.contains_key(&key) {
            return Progress::Done;
        }
        match self.lacking(key, &[Resource::SealedFile, Resource::ActiveFile]) {
            Some(resource) => Progress::Blocked(resource, Operation::SealAll),
            None => self.start_job(key, Job::SealAll),
        }
    }

    /// Applies the result of a roll without an append. If the disk is full, its cause requests it again.
    pub(crate) fn roll_ended(
        &mut self,
        key: PartitionKey,
        has_rolled: bool,
        result: Result<(), AppendError>,
        now: Instant,
    ) {
        if has_rolled {
            self.rolled(key, now);
        }
        match result {
            Ok(()) => {}
            Err(AppendError::NoSpace(error)) => self.dir.space.optional_write_failed(&error),
            Err(error) => {
                error!(partition = %key, %error, "cannot roll a segment");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }

    fn delete_sealed_below(&mut self, key: PartitionKey, to: Offset) {
        let log = &self.partitions[&key].log;
        let to = to.min(log.active_base());
        if to > log.start() {
            self.log_starts.request(key, to);
        }
    }
}

impl<D: Disk> Partition<D> {
    /// The topic's retention limits; `None` if only DeleteRecords removes records, or while the remote prefix
    /// has older ones.
    fn retention(&self) -> Option<Retention> {
        let config = &self.config;
        let ms = config.retention_ms.map(|ms| i64::try_from(ms).unwrap_or(i64::MAX));
        let retention = Retention { bytes: config.retention_bytes, ms };
        let has_limit = config.cleanup.delete && (retention.bytes.is_some() || ms.is_some());
        (has_limit && !self.log.has_remote_prefix()).then_some(retention)
    }
}

#[cfg(test)]
#[path = "retention_test.rs"]
mod tests;
