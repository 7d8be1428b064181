//! Jobs: the changes of a log that wait for the disk in several steps. A task takes the log and returns it.
//! Meanwhile the shard serves the partition's reads from a copy, and keeps its other changes waiting.

use super::Progress;
use super::appends::Append;
use crate::Shard;
use crate::flush::tasks::Outcome;
use crate::replica::messages::RemoveReplica;
use crate::replica::truncation::{Truncation, TruncationError};
use bytes::Bytes;
use log::set_aside::LogSuffix;
use log::{ActiveFile, AppendError, Log, Preparation};
use model::{Offset, PartitionKey};
use runtime::{Disk, DiskError, Runtime};
use std::sync::Arc;
use storage::deadline_timer::DeadlineTimer;
use storage::log_dir::LogDir;
use storage::set_aside::LostRecords;

/// The work of a job, and what the shard needs to continue afterwards.
pub enum Job {
    PrepareAppend(Append, Preparation),
    /// Truncate the partial write of an append that has found the disk full.
    UndoAppend(Append, DiskError),
    /// With the checkpointed high watermark.
    PrepareSnapshot(Offset),
    /// Roll a log whose records have expired up to this offset.
    RollExpired(Offset),
    SealAll,
    CheckActiveFile,
    /// Store the producer snapshot at this offset.
    RestoreProducers(Offset, Bytes),
    Truncate(Truncation),
    /// Find the batches that a follower has to set aside.
    FindSuffix(LostRecords),
    /// Write the buffer of a log that is about to be removed.
    WriteBuffer(RemoveReplica),
}

/// The result of each kind of job.
pub(crate) enum JobResult {
    AppendPrepared(Append, Result<(), AppendError>),
    SnapshotPrepared(Result<(), AppendError>),
    ExpiredRolled(Offset, Result<(), AppendError>),
    /// With whether the log has rolled.
    AllSealed(bool, Result<(), AppendError>),
    ActiveFileChecked(Result<ActiveFile, AppendError>),
    ProducersRestored(Result<(), AppendError>),
    Truncated(Truncation, Result<(), TruncationError>),
    SuffixFound(LostRecords, Result<LogSuffix, AppendError>),
    BufferWritten(RemoveReplica, Result<(), AppendError>),
}

/// A log that its job returns.
pub(crate) struct JobDone<D: Disk> {
    key: PartitionKey,
    log: Log<D>,
    result: JobResult,
}

impl<R: Runtime> Shard<R> {
    /// Gives the log to a task. The partition's operation continues in [`Shard::job_done`].
    pub(crate) fn start_job(&mut self, key: PartitionKey, job: Job) -> Progress {
        if matches!(job, Job::PrepareAppend(_, Preparation::Roll) | Job::RollExpired(_) | Job::SealAll) {
            self.open_files.roll_began(key);
        }
        let is_truncating = matches!(&job, Job::Truncate(truncation) if truncation.removes_records());
        let mut log = self.partitions.get_mut(&key).expect("checked by the caller").log.detach(is_truncating);
        self.scheduler.set_detached(key, true);
        let (steps, outcomes) = (Steps { rt: self.rt.clone(), dir: self.dir.clone() }, self.io.sender());
        self.rt.spawn_detached("log job", async move {
            let result = job.run(&mut log, &steps).await;
            // The shard ends only with the process.
            let _ = outcomes.send(Outcome::Job(Box::new(JobDone { key, log, result })));
        });
        Progress::Running
    }

    /// Takes a log back, and continues its operation.
    pub(crate) fn job_done(&mut self, JobDone { key, log, result }: JobDone<R::Disk>) {
        let events = self.partitions.get_mut(&key).expect("a removal waits for the job").log.attach(log);
        let now = self.rt.now();
        self.scheduler.set_detached(key, false);
        self.track_usage(key, now);
        self.release_sealed_files(key);
        // These events need the replication state to match the log, which a truncation has changed.
        if let JobResult::Truncated(truncation, result) = &result {
            self.apply_truncation(truncation, result.is_ok());
        }
        events.into_iter().for_each(|event| self.apply_event(key, event, now));
        self.partitions.get_mut(&key).expect("no event removes a log").forget_stable_transactions();
        let mut progress = Progress::Done;
        match result {
            JobResult::AppendPrepared(append, result) => progress = self.write_append(append, result),
            JobResult::Truncated(truncation, result) => progress = self.truncation_ended(truncation, result),
            JobResult::SnapshotPrepared(result) => self.snapshot_prepared(key, result, now),
            JobResult::ExpiredRolled(to, result) => self.expired_rolled(key, to, result, now),
            JobResult::AllSealed(has_rolled, result) => self.roll_ended(key, has_rolled, result, now),
            JobResult::ActiveFileChecked(result) => self.active_file_checked(key, result),
            JobResult::ProducersRestored(result) => self.producers_restored(key, result),
            JobResult::SuffixFound(records, result) => self.suffix_found(records, result, now),
            JobResult::BufferWritten(removal, result) => self.remove_written_replica(removal, result, now),
        }
        self.resume(key, progress);
    }
}

impl Job {
    async fn run<R: Runtime>(self, log: &mut Log<R::Disk>, steps: &Steps<R>) -> JobResult {
        match self {
            Job::PrepareAppend(mut append, preparation) => {
                let length = if preparation == Preparation::Roll { Length::Long } else { Length::Short };
                let segment = log.active_base();
                let result = steps.run(length, log.prepare_append(&append.batches, Some(append.wall))).await;
                append.has_rolled = log.active_base() != segment;
                JobResult::AppendPrepared(append, result.flatten())
            }
            Job::UndoAppend(append, error) => {
                let undone = steps.run(Length::Short, log.free_partial_write()).await;
                JobResult::AppendPrepared(append, undone.and(Err(AppendError::NoSpace(error))))
            }
            Job::PrepareSnapshot(high_watermark) => JobResult::SnapshotPrepared(
                steps.run(Length::Short, log.prepare_snapshot(high_watermark)).await.flatten(),
            ),
            Job::RollExpired(to) => {
                JobResult::ExpiredRolled(to, steps.run(Length::Long, log.roll()).await.flatten())
            }
            Job::SealAll => {
                let segment = log.active_base();
                let result = steps.run(Length::Long, log.seal_all()).await.flatten();
                JobResult::AllSealed(log.active_base() != segment, result)
            }
            Job::CheckActiveFile => {
                JobResult::ActiveFileChecked(steps.run(Length::Long, log.check_active_file()).await.flatten())
            }
            Job::RestoreProducers(at, content) => JobResult::ProducersRestored(
                steps.run(Length::Long, log.restore_producer_snapshot(at, content)).await.flatten(),
            ),
            Job::Truncate(truncation) => {
                let result = Box::pin(truncation.run(log, steps)).await;
                JobResult::Truncated(truncation, result)
            }
            Job::FindSuffix(records) => {
                let find = async {
                    log.write_buffered().await?;
                    Ok(log.suffix(records.offsets.start).await)
                };
                let found = steps.run(Length::Long, find).await.flatten();
                JobResult::SuffixFound(records, found)
            }
            Job::WriteBuffer(removal) => JobResult::BufferWritten(
                removal,
                steps.run(Length::Short, log.write_buffered()).await.flatten(),
            ),
        }
    }
}

/// How long a step of a job takes.
#[derive(Clone, Copy, PartialEq, Eq)]
pub enum Length {
    /// It usually needs only the page cache.
    Short,
    /// It waits for the device, as background I/O. Many logs can need one at once, so these leave
    /// descriptors for the short ones.
    Long,
}

/// Runs the steps of a job.
pub(crate) struct Steps<R: Runtime> {
    rt: R,
    pub dir: Arc<LogDir<R::Disk>>,
}

impl<R: Runtime> Steps<R> {
    /// Runs a step once it has its descriptors, unless the log directory has failed by then.
    pub fn run<T: Send>(
        &self,
        length: Length,
        step: impl Future<Output = T> + Send,
    ) -> impl Future<Output = Result<T, AppendError>> + Send {
        // The wrappers would otherwise each hold a copy of a large future.
        let step = Box::pin(step);
        async move {
            let _permits = self.dir.fd_permits.job(length == Length::Long).await;
            self.dir.failure.check().map_err(AppendError::Fenced)?;
            Ok(match length {
                Length::Short => self.watch(step).await,
                Length::Long => self.watch(self.dir.disk.in_background(step)).await,
            })
        }
    }

    /// Reports a stalled disk while `io` is overdue.
    pub async fn watch<T>(&self, io: impl Future<Output = T>) -> T {
        self.dir.stall.watch(&self.rt, &mut DeadlineTimer::new(&self.rt), io).await
    }
}
