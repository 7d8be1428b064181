//! Jobs: the changes of a log that wait for the disk in several steps. A task takes the log and returns it.

use super::operation::{Append, Decision, Removal, Sequel};
use crate::messages::replica::RemoveReplica;
use bytes::Bytes;
use log::set_aside::LogSuffix;
use log::{ActiveFile, AppendError, Log, Preparation, TruncateError};
use model::{Offset, PartitionKey};
use runtime::{Disk, DiskError, Runtime};
use storage::checkpoints::LogOffsets;
use storage::deadline_timer::DeadlineTimer;
use storage::log_dir::LogDir;
use storage::set_aside::LostRecords;

/// A log outside its store, with a [`Job`] or a [`JobResult`].
pub struct DetachedLog<D: Disk, T> {
    pub(super) key: PartitionKey,
    pub(super) log: Log<D>,
    pub(super) job: T,
}

/// The work of a job, and what the store needs to continue afterwards.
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
pub enum JobResult {
    AppendPrepared(Append, Result<(), AppendError>),
    SnapshotPrepared(Result<(), AppendError>),
    /// With the offset of [`Job::RollExpired`].
    Rolled(Option<Offset>, Result<(), AppendError>),
    ActiveFileChecked(Result<ActiveFile, AppendError>),
    ProducersRestored(Result<(), AppendError>),
    Truncated(Truncation, Result<(), TruncationError>),
    SuffixFound(LostRecords, Result<LogSuffix, AppendError>),
    BufferWritten(RemoveReplica, Result<(), AppendError>),
}

impl<D: Disk> DetachedLog<D, Job> {
    /// Runs the job.
    pub(super) async fn run<R: Runtime<Disk = D>>(
        self,
        rt: &R,
        dir: &LogDir<D>,
    ) -> DetachedLog<D, JobResult> {
        let DetachedLog { key, mut log, job } = self;
        let job = job.run(&mut log, &Steps { rt, dir }).await;
        DetachedLog { key, log, job }
    }
}

impl Job {
    async fn run<R: Runtime>(self, log: &mut Log<R::Disk>, steps: &Steps<'_, R>) -> JobResult {
        use Length::{Long, Short};
        match self {
            Job::PrepareAppend(append, preparation) => {
                let length = if preparation == Preparation::Roll { Long } else { Short };
                let result = steps.run(length, log.prepare_append(&append.batches, Some(append.wall))).await;
                JobResult::AppendPrepared(append, result.flatten())
            }
            Job::UndoAppend(append, error) => {
                let undone = steps.run(Short, log.free_partial_write()).await;
                JobResult::AppendPrepared(append, undone.and(Err(AppendError::NoSpace(error))))
            }
            Job::PrepareSnapshot(high_watermark) => JobResult::SnapshotPrepared(
                steps.run(Short, log.prepare_snapshot(high_watermark)).await.flatten(),
            ),
            Job::RollExpired(to) => JobResult::Rolled(Some(to), steps.run(Long, log.roll()).await.flatten()),
            Job::SealAll => JobResult::Rolled(None, steps.run(Long, log.seal_all()).await.flatten()),
            Job::CheckActiveFile => {
                JobResult::ActiveFileChecked(steps.run(Long, log.check_active_file()).await.flatten())
            }
            Job::RestoreProducers(at, content) => JobResult::ProducersRestored(
                steps.run(Long, log.restore_producer_snapshot(at, content)).await.flatten(),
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
                let found = steps.run(Long, find).await.flatten();
                JobResult::SuffixFound(records, found)
            }
            Job::WriteBuffer(removal) => {
                JobResult::BufferWritten(removal, steps.run(Short, log.write_buffered()).await.flatten())
            }
        }
    }
}

/// A follower's truncation or reset of its log.
///
/// ```text
/// write the buffer ─▶ lower the checkpoints, durably ─▶ truncate or reset
/// ```
///
/// Jobs that wait for the checkpoints together share one write. The store reports no offset of the log
/// meanwhile, because that would raise them again. After a reset to a higher offset, a second write raises
/// the log start offset in the checkpoint.
pub struct Truncation {
    pub(super) removal: Removal,
    /// The log's offsets before it.
    pub(super) offsets: LogOffsets,
    pub(super) decision: Decision,
    pub(super) sequel: Sequel,
}

/// The step at which a truncation has failed.
#[derive(Debug, thiserror::Error)]
pub enum TruncationError {
    #[error(transparent)]
    Buffer(#[from] AppendError),
    /// After a lack of space, the log has all of its records.
    #[error(transparent)]
    Disk(#[from] DiskError),
    #[error(transparent)]
    Truncate(#[from] TruncateError),
}

impl Truncation {
    async fn run<R: Runtime>(
        &self,
        log: &mut Log<R::Disk>,
        steps: &Steps<'_, R>,
    ) -> Result<(), TruncationError> {
        steps.run(Length::Short, log.write_buffered()).await??;
        let (mut points, checkpoints) = (self.offsets.clone(), &steps.dir.checkpoints);
        match self.removal {
            Removal::EpochsFrom(to) => drop(log.truncate(to).await?),
            Removal::RecordsFrom(to) => {
                // A recovery must validate the records that are written there later.
                let end = steps.run(Length::Short, log.end_after_truncation(to)).await?;
                points.recovery_point = points.recovery_point.min(end);
                steps.watch(checkpoints.record_truncation(points, end)).await?;
                steps.run(Length::Long, log.truncate(to)).await??;
            }
            Removal::All(at) => {
                // A recovery must also not treat those records as deleted.
                points.recovery_point = points.recovery_point.min(at);
                points.log_start = points.log_start.min(at);
                steps.watch(checkpoints.record_truncation(points.clone(), at)).await?;
                steps.run(Length::Long, log.reset_to(at)).await??;
                // A start takes the offsets between the checkpoint and the first segment for remote or lost
                // ones. Raised before a reset that then fails, the checkpoint could delete later records.
                if std::mem::replace(&mut points.log_start, at) < at {
                    unless_full(steps.watch(checkpoints.record_truncation(points, at)).await)?;
                }
                if let Sequel::SkipTo(remote) = &self.sequel {
                    // On a full disk the log stays empty, and its next fetch leads here again.
                    unless_full(steps.run(Length::Long, log.skip_to(remote)).await?)?;
                }
            }
        }
        Ok(())
    }
}

/// Ignores a lack of space, because the job must succeed once it has reset the log.
fn unless_full(result: Result<(), DiskError>) -> Result<(), DiskError> {
    result.or_else(|error| if error.is_shortage() { Ok(()) } else { Err(error) })
}

/// How long a step of a job takes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Length {
    /// It usually needs only the page cache.
    Short,
    /// It waits for the device, as background I/O. Many logs can need one at once, so these leave
    /// descriptors for the short ones.
    Long,
}

/// Runs the steps of a job.
struct Steps<'a, R: Runtime> {
    rt: &'a R,
    dir: &'a LogDir<R::Disk>,
}

impl<R: Runtime> Steps<'_, R> {
    /// Runs a step once it has its descriptors, unless the log directory has failed by then.
    fn run<T: Send>(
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
    async fn watch<T>(&self, io: impl Future<Output = T>) -> T {
        self.dir.stall.watch(self.rt, &mut DeadlineTimer::new(self.rt), io).await
    }
}
