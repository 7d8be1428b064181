//! The steps of an append whose batches have their offsets.
//!
//! ```text
//! descriptors ─▶ a job, if the log must roll or open its file ─┬─▶ write buffer ─▶ appended
//!                                                              └─▶ write ────────▶ appended, or rejected
//! ```

use super::jobs::Job;
use super::queues::Resource;
use super::{Operation, Progress};
use crate::Shard;
use crate::produce::append::ProducedAppend;
use crate::replica::follower::Decision;
use log::{AppendBatch, AppendError, Preparation};
use model::config::Durability;
use model::{Instant, Offset, PartitionKey, Timestamp};
use runtime::{DiskError, Event, Runtime};
use storage::dir_failure::dir_failed_error;

/// The batches of one append.
pub(crate) struct Append {
    pub key: PartitionKey,
    pub batches: Vec<AppendBatch>,
    pub wall: Timestamp,
    pub source: Source,
    /// Whether the log has rolled for it.
    pub(crate) has_rolled: bool,
}

/// The sender of an append's batches.
pub enum Source {
    Producers(ProducedAppend),
    /// With the log end before the append.
    Leader(Decision, Offset),
}

impl Source {
    /// No commit waits for batches that the leader has committed without this follower. Small ones cost less
    /// in the journal than in a background fsync.
    fn is_catching_up(&self, batches: &[AppendBatch]) -> bool {
        let Source::Leader(decision, _) = self else { return false };
        let bytes: usize = batches.iter().map(|batch| batch.header.total_len()).sum();
        let is_committed =
            batches.last().is_some_and(|last| last.header.next_offset() <= decision.response.high_watermark);
        is_committed && bytes > log::TICKET_BYTES_MAX
    }
}

impl<R: Runtime> Shard<R> {
    /// Begins an append to an open log.
    pub(crate) fn begin_append(&mut self, append: Append) -> Progress {
        let key = append.key;
        let preparation = self.partitions[&key].log.preparation(&append.batches, Some(append.wall));
        let resources: &[Resource] = match preparation {
            Some(Preparation::Roll) => &[Resource::SealedFile, Resource::ActiveFile],
            _ => &[Resource::ActiveFile],
        };
        if let Some(resource) = self.lacking(key, resources) {
            return Progress::Blocked(resource, Operation::Append(Box::new(append)));
        }
        match preparation {
            Some(preparation) => self.start_job(key, Job::PrepareAppend(append, preparation)),
            None => self.write_append(append, Ok(())),
        }
    }

    /// Continues an append with the result of its preparation.
    pub(super) fn write_append(&mut self, mut append: Append, prepared: Result<(), AppendError>) -> Progress {
        let (key, now) = (append.key, self.rt.now());
        let prepared = prepared.and_then(|()| self.dir.failure.check().map_err(AppendError::Fenced));
        if prepared.is_err() {
            self.append_ended(append, prepared, now);
            return Progress::Done;
        }
        let partition = self.partitions.get_mut(&key).expect("a removal waits for the append");
        let log = partition.log.attached();
        let bytes: usize = append.batches.iter().map(|batch| batch.header.total_len()).sum();
        let wants_journal = self.scheduler.plan_append(key, bytes as u64, log.journal_backlog() as u64, now);
        // A write during the log's fsync would cost that fsync a commit of the file system of its own.
        let waits_for_fsync = !wants_journal
            && bytes <= log::TICKET_BYTES_MAX
            && partition.config.durability() == Durability::Durable;
        let is_durable_soon = log.choose_journal(bytes, wants_journal) || waits_for_fsync;
        if !(is_durable_soon && self.scheduler.may_buffer(bytes as u64, now)) {
            self.append_writes.push(log.begin_append(&append.batches), append);
            return Progress::Running;
        }
        if matches!(append.source, Source::Leader(..)) {
            // These small parts of a response must not keep all of it allocated.
            for batch in &mut append.batches {
                *batch = AppendBatch::whole(batch.header, [&batch.head[..], &batch.rest].concat().into());
            }
        }
        log.append_to_buffer(&append.batches, Some(append.wall));
        self.append_ended(append, Ok(()), now);
        Progress::Done
    }

    /// Starts the waiting writes, or fails them after a failure of the log directory.
    pub(crate) fn start_append_writes(&mut self, now: Instant) {
        if self.dir.failure.has_failed() {
            let appends = self.append_writes.take_unsent();
            let results = vec![Err(dir_failed_error()); appends.len()];
            self.appends_written(appends, results);
            self.run_operations();
        }
        self.append_writes.start(now);
    }

    /// Completes appends with the results of their writes.
    pub(crate) fn appends_written(&mut self, appends: Vec<Append>, results: Vec<Result<(), DiskError>>) {
        let now = self.rt.now();
        for (append, written) in appends.into_iter().zip(results) {
            let key = append.key;
            let log = self.partitions.get_mut(&key).expect("a removal waits for the append").log.attached();
            let written = written.and_then(|()| self.dir.failure.check());
            let progress = match log.finish_append(&append.batches, Some(append.wall), written) {
                Err(AppendError::NoSpace(error)) => self.start_job(key, Job::UndoAppend(append, error)),
                result => {
                    self.append_ended(append, result, now);
                    Progress::Done
                }
            };
            self.resume(key, progress);
        }
    }

    pub(super) fn append_ended(&mut self, append: Append, result: Result<(), AppendError>, now: Instant) {
        let Append { key, batches, source, has_rolled, .. } = append;
        if result.is_ok() {
            self.schedule_sync(key, source.is_catching_up(&batches), now);
        }
        match source {
            Source::Producers(produced) => self.leader_append_ended(key, &batches, produced, result, now),
            Source::Leader(decision, base) => self.follower_append_ended(&batches, &decision, base, result),
        }
        if has_rolled {
            self.rolled(key, now);
        }
    }

    /// A sealed segment is always fsynced.
    pub(crate) fn rolled(&mut self, key: PartitionKey, now: Instant) {
        let partition = &self.partitions[&key];
        self.rt.report(Event::Rolled { partition: key, base: partition.log.active_base() });
        if partition.config.durability() == Durability::Durable {
            self.scheduler.sync_now(key);
        } else {
            self.scheduler.sync_sealed(key, now);
        }
        self.log_starts.schedule_deletion(partition, now);
    }
}
