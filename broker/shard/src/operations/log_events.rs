//! The changes of a log that need no order with its appends. They wait only while a job has the log.

use crate::Shard;
use crate::cleanup::compaction::CompactionRequest;
use crate::cleanup::retention::CheckedLog;
use log::{JournalDone, Removed, SyncDone, WriteTicket};
use model::{Instant, Offset, PartitionKey};
use runtime::{Disk, DiskError, Runtime};

/// The result of I/O for one log, or a periodic check.
pub(crate) enum LogEvent<D: Disk> {
    Journaled(JournalDone),
    Synced(SyncDone),
    SyncFailed(DiskError),
    Written(WriteTicket, Result<(), DiskError>),
    StartCheckpointed(Offset),
    /// Some of the segments below this offset are removed.
    SegmentsRemoved(Offset, Removed),
    RetentionChecked(CheckedLog),
    Compaction(CompactionRequest<D>),
    ExpireProducers,
}

impl<R: Runtime> Shard<R> {
    /// Applies the event now, or when the log's job ends. The partition may have been removed.
    pub(crate) fn apply_event(&mut self, key: PartitionKey, event: LogEvent<R::Disk>, now: Instant) {
        let partition = match self.partitions.get_mut(&key) {
            Some(partition) if partition.log.is_detached() => return partition.log.defer(event),
            partition => partition,
        };
        match event {
            LogEvent::Journaled(done) => self.log_journaled(key, done, now),
            LogEvent::Synced(done) => self.log_synced(key, done, now),
            LogEvent::SyncFailed(error) => {
                partition.into_iter().for_each(|it| it.log.attached().fail_sync(&error))
            }
            LogEvent::Written(ticket, result) => self.log_written(key, ticket, result, now),
            LogEvent::StartCheckpointed(to) => self.start_checkpointed(key, to, now),
            LogEvent::SegmentsRemoved(below, removed) => self.segments_removed(key, below, removed, now),
            LogEvent::RetentionChecked(checked) => self.retention_checked(key, checked),
            LogEvent::Compaction(request) => self.handle_compaction_request(key, request),
            LogEvent::ExpireProducers => self.expire_producers_of(key, now),
        }
    }

    /// Applies an event to every log.
    pub(crate) fn apply_to_all(&mut self, event: impl Fn() -> LogEvent<R::Disk>, now: Instant) {
        for key in self.partitions.keys().copied().collect::<Vec<_>>() {
            self.apply_event(key, event(), now);
        }
    }
}
