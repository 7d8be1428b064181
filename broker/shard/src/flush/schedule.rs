//! Tells the scheduler what the logs need, and takes the tickets for the work that it plans.

use super::tasks::Work;
use crate::operations::Progress;
use crate::operations::jobs::Job;
use crate::partition::Partition;
use crate::{Partitions, Shard};
use log::{AppendError, Log};
use model::config::Durability;
use model::time::Duration;
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, OfflineReason, Runtime};
use scheduler::{LogUsage, Logs, Priority};
use tracing::error;

/// The value of `flush.ms` and `flush.messages` that means no limit.
const NO_LIMIT: u64 = i64::MAX as u64;

/// Collects the tickets.
struct Tickets<'a, R: Runtime> {
    rt: &'a R,
    partitions: &'a mut Partitions<R::Disk>,
    work: Work<R::Disk>,
}

fn scheduled<D: Disk>(partitions: &mut Partitions<D>, key: PartitionKey) -> &mut Partition<D> {
    partitions.get_mut(&key).expect("the scheduler plans nothing for a removed log")
}

impl<R: Runtime> Logs for Tickets<'_, R> {
    fn begin_journal(&mut self, key: PartitionKey) -> Option<usize> {
        let ticket = scheduled(self.partitions, key).log.attached().begin_journal()?;
        let bytes = ticket.bytes();
        self.work.journal.0.push(key);
        self.work.journal.1.push(ticket);
        Some(bytes)
    }

    fn begin_sync(&mut self, key: PartitionKey, priority: Priority) -> bool {
        let partition = scheduled(self.partitions, key);
        let log = partition.log.attached();
        log.prepare_journal(|| self.rt.draw());
        let Some(ticket) = log.begin_sync() else { return false };
        let group = &mut self.work.groups[priority as usize];
        group.keys.push(key);
        group.tickets.push(ticket);
        // No request waits for the fsync of a topic in page-cache mode, unless it frees a descriptor.
        group.is_awaited |= partition.durability == Durability::Durable || priority == Priority::Background;
        true
    }

    fn begin_write(&mut self, key: PartitionKey, writes_back: bool) -> bool {
        let log = scheduled(self.partitions, key).log.attached();
        let Some((write, ticket)) = log.begin_write(writes_back) else { return false };
        self.work.writes.push(write);
        self.work.write_tickets.push((key, ticket));
        true
    }

    fn check_free_space(&mut self) {
        self.work.checks_free_space = true;
    }
}

pub(super) fn usage<D: Disk>(log: &Log<D>) -> LogUsage {
    let pinned_file = log.needed_journal_file();
    LogUsage { buffer_memory: log.buffer_memory(), dirty_bytes: log.dirty_bytes(), pinned_file }
}

impl<D: Disk> Partition<D> {
    /// The bytes that a snapshot would save a recovery. It reads everything above the recovery point anyway.
    pub(crate) fn bytes_for_snapshot(&self) -> u64 {
        let is_ever_fsynced = self.config.flush_messages < NO_LIMIT || self.config.flush_ms < NO_LIMIT;
        let is_useful = is_ever_fsynced || self.log.recovery_point() == self.log.end().0;
        if is_useful { self.log.bytes_after_snapshot() } else { 0 }
    }
}

impl<R: Runtime> Shard<R> {
    /// Starts the requests to the journal and the group commits that are due, and with `writes` the
    /// background writes.
    pub(crate) fn start_io(&mut self, writes: bool, now: Instant) {
        if self.dir.failure.has_failed() {
            return;
        }
        let mut tickets = Tickets { rt: &self.rt, partitions: &mut self.partitions, work: Work::new() };
        self.scheduler.start_syncs(self.dir.journal.status(), now, &mut tickets);
        if writes {
            self.scheduler.start_writes(now, &mut tickets);
        }
        self.io.start(tickets.work);
    }

    /// Reports a change of a log's buffer, dirty bytes or journal pin.
    pub(crate) fn track_usage(&mut self, key: PartitionKey, now: Instant) {
        self.scheduler.set_usage(key, usage(&self.partitions[&key].log), now);
    }

    /// Schedules what a log needs after an append, as its topic's config requires.
    pub(crate) fn schedule_sync(&mut self, key: PartitionKey, is_catching_up: bool, now: Instant) {
        let partition = &self.partitions[&key];
        self.scheduler.set_usage(key, usage(&partition.log), now);
        self.scheduler.log_grew(key, partition.bytes_for_snapshot(), now);
        let unsynced = partition.log.end().0.0 - partition.log.durable_end().0.0;
        if unsynced.unsigned_abs() >= partition.config.flush_messages {
            match is_catching_up {
                false => self.scheduler.make_durable(key),
                true => self.scheduler.make_durable_in_background(key, now),
            }
        } else if partition.config.flush_ms < NO_LIMIT {
            self.scheduler.sync_by(key, now + Duration::from_millis(partition.config.flush_ms));
        }
    }

    /// Begins a snapshot that the scheduler has planned.
    pub(crate) fn prepare_snapshot(&mut self, key: PartitionKey) -> Progress {
        let Some(partition) = self.partitions.get(&key) else { return Progress::Done };
        self.start_job(key, Job::PrepareSnapshot(partition.checkpointed_watermark.unwrap_or(Offset::ZERO)))
    }

    /// Requests the fsync that stores a prepared snapshot.
    pub(crate) fn snapshot_prepared(
        &mut self,
        key: PartitionKey,
        result: Result<(), AppendError>,
        now: Instant,
    ) {
        self.scheduler.snapshot_prepared(key);
        let partition = &self.partitions[&key];
        let is_synced = partition.log.recovery_point() == partition.log.end().0;
        match result {
            Ok(()) if partition.durability == Durability::Durable || is_synced => {
                self.scheduler.sync_in_background(key, now);
            }
            Err(AppendError::NoSpace(error)) if partition.log.buffered_bytes() > 0 => {
                self.buffer_has_no_space(key, &error, now);
            }
            // The topic's next scheduled fsync stores it. After a full disk, the next append queues the log.
            Ok(()) | Err(AppendError::NoSpace(_)) => {}
            Err(error) => {
                error!(partition = %key, %error, "cannot write the indexes of a log");
                self.fail_dir(OfflineReason::WriteFailed);
            }
        }
    }
}
