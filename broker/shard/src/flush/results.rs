//! Applies the outcomes of the journal, of group commits and of background writes.

use super::schedule::usage;
use super::tasks::Outcome;
use crate::Shard;
use crate::operations::log_events::LogEvent;
use crate::partition::SyncProgress;
use log::{AppendError, JournalDone, SyncDone, WriteTicket};
use model::{DurableEnd, Instant, PartitionKey};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use scheduler::SyncResult;
use tracing::{error, warn};

impl<R: Runtime> Shard<R> {
    pub(crate) fn io_ended(&mut self, outcome: Outcome<R::Disk>) {
        let now = self.rt.now();
        match outcome {
            Outcome::JournalStatusChanged => {}
            Outcome::Journaled(outcome) => {
                self.scheduler.journal_request_ended();
                let Ok(done) = outcome else { return self.fail_dir(OfflineReason::SyncFailed) };
                done.into_iter()
                    .for_each(|(key, done)| self.apply_event(key, LogEvent::Journaled(done), now));
            }
            Outcome::Synced(priority, Ok(done)) => {
                self.scheduler.group_commit_ended(priority);
                done.into_iter().for_each(|(key, done)| self.apply_event(key, LogEvent::Synced(done), now));
            }
            Outcome::Synced(priority, Err(error)) => {
                self.scheduler.group_commit_ended(priority);
                error!(%error, "fsync failed: data written since the last fsync may be lost");
                self.apply_to_all(|| LogEvent::SyncFailed(error.clone()), now);
                self.fail_dir(OfflineReason::SyncFailed);
            }
            Outcome::Written { tickets, results, free } => {
                self.scheduler.writes_ended(free);
                for ((key, ticket), result) in tickets.into_iter().zip(results) {
                    self.apply_event(key, LogEvent::Written(ticket, result), now);
                }
            }
            Outcome::Job(done) => self.job_done(*done),
        }
    }

    pub(crate) fn log_journaled(&mut self, key: PartitionKey, done: JournalDone, now: Instant) {
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let (before, was_pinning) =
            (partition.sync_progress(), partition.log.needed_journal_file().is_some());
        let Some(end) = partition.log.attached().finish_journal(done) else {
            return self.scheduler.sync_now(key);
        };
        if !was_pinning {
            self.scheduler.set_usage(key, usage(&partition.log), now);
        }
        self.became_durable(key, end, before, now);
    }

    pub(crate) fn log_synced(&mut self, key: PartitionKey, done: SyncDone, now: Instant) {
        let (bytes, no_space) = (done.bytes(), done.no_space().cloned());
        let result = if no_space.is_some() { SyncResult::NoSpace } else { SyncResult::Synced { bytes } };
        self.scheduler.synced(key, result, now);
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let before = partition.sync_progress();
        let end = partition.log.attached().finish_sync(done);
        self.log_starts.schedule_listing(partition, now);
        match no_space {
            Some(error) => self.buffer_has_no_space(key, &error, now),
            None => self.recovery_points.add(key, bytes),
        }
        self.track_usage(key, now);
        self.became_durable(key, end, before, now);
        self.release_sealed_files(key);
        self.continue_closing(key);
    }

    /// Applies a log's new durable end. `before` is from before the log recorded the fsync.
    fn became_durable(&mut self, key: PartitionKey, end: DurableEnd, before: SyncProgress, now: Instant) {
        let partition = self.partitions.get_mut(&key).expect("checked by the caller");
        let step = partition.synced(end, now);
        if end != before.durable_end {
            self.rt.report(Event::Synced { partition: key, end });
        }
        // In page-cache mode the fetcher already has the position. Sending it again late would move the
        // fetcher back.
        if partition.position() != before.position {
            self.update_fetcher(key);
        }
        self.offsets_changed(key, step);
    }

    pub(crate) fn log_written(
        &mut self,
        key: PartitionKey,
        ticket: WriteTicket,
        result: Result<(), DiskError>,
        now: Instant,
    ) {
        self.scheduler.written(key);
        let Some(partition) = self.partitions.get_mut(&key) else { return };
        let finished = partition.log.attached().finish_write(ticket, result);
        self.track_usage(key, now);
        if let Err(error) = finished {
            self.buffer_write_failed(key, &error, now);
        }
    }

    /// Only a full disk allows another attempt.
    pub(crate) fn buffer_write_failed(&mut self, key: PartitionKey, error: &AppendError, now: Instant) {
        if let AppendError::NoSpace(error) = error {
            return self.buffer_has_no_space(key, error, now);
        }
        error!(partition = %key, %error, "cannot write buffered records");
        self.fail_dir(OfflineReason::WriteFailed);
    }

    /// Reports a full disk. The log keeps its buffer, and rejects appends until it can write it.
    pub(super) fn buffer_has_no_space(&mut self, key: PartitionKey, error: &DiskError, now: Instant) {
        self.scheduler.suspend_buffering(now);
        if self.full.record(now, error) {
            warn!(partition = %key, %error, "keeping records in memory and in the journal: {}", error.shortage());
        }
    }
}
