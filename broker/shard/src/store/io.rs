//! The store's I/O as values, and its outcomes. Those of the journal must return in the order of their
//! requests. All others may return in any order.

use super::job::{DetachedLog, Job, JobResult};
use super::open_log::{OpenLogError, OpenedLog};
use super::operation::Append;
use log::cleaner::{Cleaned, CleanerError};
use log::{
    Copied, JournalDone, JournalTicket, ReadError, Removed, Replacement, RetentionResult, Swap, Swapped,
    SyncDone, SyncTicket, Verdict, WriteTicket,
};
use model::{Offset, PartitionKey};
use runtime::{Disk, DiskError, Runtime};
use scheduler::Priority;
use std::pin::Pin;
use storage::checkpoints::LogOffsets;
use storage::deadline_timer::DeadlineTimer;
use storage::journal::JournalOutcome;
use storage::log_dir::LogDir;
use storage::set_aside::CopyResults;
use sync::Generation;
use tokio::sync::oneshot;

/// I/O that begins when it is polled.
pub type IoFuture<D> = Pin<Box<dyn Future<Output = Outcome<D>> + Send>>;

/// I/O that the store has planned. Each has one [`Outcome`].
pub enum Io<D: Disk> {
    /// The writes of appends to different logs, in one call.
    Appends(IoFuture<D>),
    /// A request to the journal.
    Journal(Vec<PartitionKey>, Vec<JournalTicket>),
    /// At most one of each priority runs at a time.
    GroupCommit(SyncGroup<D>),
    Job(Box<DetachedLog<D, Job>>),
    /// With the name of its task.
    Task(&'static str, IoFuture<D>),
}

/// One group commit. All its data was appended before it began.
pub struct SyncGroup<D: Disk> {
    pub priority: Priority,
    pub(super) keys: Vec<PartitionKey>,
    pub(super) tickets: Vec<SyncTicket<D>>,
    /// Whether requests may wait for it, so that it reports when it is overdue.
    pub(super) is_awaited: bool,
}

/// The end of some I/O.
pub enum Outcome<D: Disk> {
    Appended(Vec<Append>, Vec<Result<(), DiskError>>),
    Journaled(JournalOutcome),
    /// After an error, none of the group's data may be trusted.
    Synced(Priority, Vec<PartitionKey>, Result<Vec<SyncDone>, DiskError>),
    /// The background writes, and the free bytes of the disk if they were checked.
    Written(Vec<(PartitionKey, WriteTicket)>, Vec<Result<(), DiskError>>, Option<u64>),
    Job(Box<DetachedLog<D, JobResult>>),
    Opened(PartitionKey, Box<Result<OpenedLog<D>, OpenLogError>>),
    Closed(PartitionKey, Result<LogOffsets, DiskError>),
    /// The checkpoint task has the offsets of a closed log.
    CloseRecorded(PartitionKey),
    StartsCheckpointed(Vec<(PartitionKey, Offset)>, Result<(), DiskError>),
    /// The removal of the files below these offsets. A log with many files may have some left.
    SegmentsRemoved(Vec<(PartitionKey, Offset)>, Result<Vec<Removed>, DiskError>),
    RetentionChecked(Vec<(PartitionKey, Generation, Result<RetentionResult, ReadError>)>),
    SetAside(CopyResults),
    /// The logs whose active file seems to be missing or too short.
    ActiveFilesChecked(Vec<PartitionKey>),
    /// A compaction or a repair, which its own task runs, needs the log.
    Rewrite(PartitionKey, Box<RewriteRequest<D>>),
    /// The store needs no result.
    None,
}

/// A request of a compaction, or of a step of a repair.
pub enum RewriteRequest<D: Disk> {
    /// Replace segments. The reply is `None` if the log has changed.
    Swap(Replacement<D>, oneshot::Sender<Option<Swap<D>>>),
    /// The new segment files are in place.
    Swapped(Swapped),
    Cleaned(Result<Cleaned, CleanerError>),
    Repaired(RepairOutcome),
}

/// The end of a step of a repair.
pub struct RepairOutcome {
    /// The bytes that it has read or written.
    pub bytes: u64,
    pub result: Result<RepairResult, CleanerError>,
}

pub enum RepairResult {
    Inspected(Box<Verdict>),
    Copied(Copied),
}

/// The part of an outcome that concerns one log. It waits while a job has that log.
pub(super) enum LogEvent<D: Disk> {
    Appended(Append, Result<(), DiskError>),
    Journaled(JournalDone),
    Synced(SyncDone),
    SyncFailed(DiskError),
    Written(WriteTicket, Result<(), DiskError>),
    StartCheckpointed(Offset),
    /// Some of the segments below this offset are removed.
    SegmentsRemoved(Offset, Removed),
    RetentionChecked(Generation, Result<RetentionResult, ReadError>),
    Rewrite(Box<RewriteRequest<D>>),
    /// With the time, and the idle time in milliseconds.
    ExpireProducers(model::Timestamp, i64),
    /// With whether the log has rolled.
    JobEnded(Box<JobResult>, bool),
}

impl<D: Disk> SyncGroup<D> {
    /// Fsyncs the logs.
    pub async fn run<R: Runtime<Disk = D>>(
        self,
        rt: &R,
        dir: &LogDir<D>,
        timer: &mut DeadlineTimer<'_, R>,
    ) -> Outcome<D> {
        let SyncGroup { priority, keys, tickets, is_awaited } = self;
        let sync = async {
            let descriptors = log::group_commit_descriptors(&tickets);
            let in_background = if priority == Priority::Urgent { 0 } else { descriptors };
            let _share = dir.fd_permits.background_share(in_background).await;
            let _permit = dir.fd_permits.group_commit(descriptors).await;
            let commit = Box::pin(log::group_commit(&dir.disk, tickets));
            match priority {
                Priority::Urgent => commit.await,
                Priority::Background | Priority::Sealed => dir.disk.in_background(commit).await,
            }
        };
        let done = if is_awaited { dir.stall.watch(rt, timer, sync).await } else { sync.await };
        Outcome::Synced(priority, keys, done)
    }
}

impl<D: Disk> DetachedLog<D, Job> {
    /// Runs the job, and returns the log with its result.
    pub async fn finish<R: Runtime<Disk = D>>(self, rt: &R, dir: &LogDir<D>) -> Outcome<D> {
        Outcome::Job(Box::new(self.run(rt, dir).await))
    }
}
