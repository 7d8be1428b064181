//! The store's state, what it reports, and the failure of its directory.

use super::active_files::ActiveFileChecks;
use super::io::{Io, LogEvent, Outcome, RepairOutcome};
use super::open_files::OpenFiles;
use super::open_log::{OpenLogError, OpenedLog};
use super::operation::{Append, Decision, Operation, Removal, Sequel};
use super::queues::OperationQueues;
use super::recovery_points::PendingRecoveryPoints;
use super::start_queue::StartQueue;
use super::stored_log::{Logs, StoredLog};
use crate::messages::replica::RemoveReplica;
use log::AppendError;
use model::config::BrokerSettings;
use model::{DurableEnd, Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use runtime::{Disk, DiskError, Event, FileWrite, OfflineReason};
use scheduler::Scheduler;
use std::collections::{BTreeMap, BTreeSet, VecDeque};
use std::fmt::Display;
use std::sync::Arc;
use storage::disk_full::DiskFullReporter;
use storage::disk_space::DiskSpaceMonitor;
use storage::log_dir::LogDir;
use storage::set_aside::CopyRequest;
use tokio::sync::SetOnce;
use tracing::{error, warn};

/// A shard's logs. The collections other than `logs` describe I/O, which can outlast its log.
pub struct Store<D: Disk> {
    pub(super) dir: Arc<LogDir<D>>,
    pub(super) logs: Logs<D>,
    pub(super) operations: OperationQueues<Operation>,
    pub(super) scheduler: Scheduler,
    pub(super) open_files: OpenFiles,
    pub(super) append_writes: AppendWrites<D>,
    pub(super) log_starts: StartQueue,
    pub(super) recovery_points: PendingRecoveryPoints,
    pub(super) active_files: ActiveFileChecks,
    pub(super) copies: Copies,
    /// The logs that tasks are opening or closing.
    pub(super) in_transit: BTreeSet<PartitionKey>,
    /// Size limit: `log.cleaner.threads`, and the two steps of repairs.
    pub(super) rewrites: BTreeMap<PartitionKey, Rewrite>,
    pub(super) is_checking_retention: bool,
    /// Whether the shutdown has left a log that the next start must recover.
    pub(super) needs_recovery: bool,
    /// Whether it reports [`Event::Appending`].
    pub reports_batches: bool,
    pub(super) full: DiskFullReporter,
    /// The three queues are empty between two turns of the shard.
    pub(super) events: VecDeque<(PartitionKey, LogEvent<D>)>,
    pub(super) reports: VecDeque<Report<D>>,
    pub(super) io: VecDeque<Io<D>>,
}

/// Size limit: one append for each partition.
pub(super) struct AppendWrites<D: Disk> {
    pub(super) unsent: (Vec<FileWrite<D::File>>, Vec<Append>),
    pub(super) calls: usize,
}

/// The copies of divergent records. Size limit: one for each partition.
#[derive(Debug, Default)]
pub(super) struct Copies {
    pub(super) running: BTreeSet<PartitionKey>,
    /// The number of jobs that are looking for their records.
    pub(super) searching: usize,
    /// The requests that wait for those jobs.
    pub(super) unsent: Vec<CopyRequest>,
}

/// A compaction, or a step of a repair.
#[derive(Debug, Default)]
pub(super) struct Rewrite {
    pub(super) is_swapping: bool,
    pub(super) cancelled: Arc<SetOnce<()>>,
}

/// What has happened to the logs. The store changes no log by itself until the shard takes the next report.
pub enum Report<D: Disk> {
    Appended(Append, Result<(), NotApplied>),
    /// An fsync or a write of the journal has ended.
    Durable(PartitionKey, DurableEnd),
    /// A truncation has ended, with what it has removed. The log's other events follow, then `Continue`.
    Truncated(PartitionKey, Option<Removal>),
    /// The partition's operation is still running, and continues with the leader's response.
    Continue(Decision, Result<Sequel, NotApplied>),
    /// The local start offset may have advanced.
    StartMoved {
        key: PartitionKey,
        /// Whether the log start offset has too.
        is_published: bool,
        has_lost_remote_prefix: bool,
    },
    /// The directory has failed.
    Failed,
    Opened(PartitionKey, Box<Result<OpenedLog<D>, OpenLogError>>),
    /// A job has returned the log.
    Returned(PartitionKey),
    /// The log has no write buffer that could still be written.
    Removable(RemoveReplica),
    /// A copy of divergent records has ended, with whether the follower may truncate.
    SetAside(PartitionKey, bool),
    /// The segment at this offset may be corrupt.
    Suspected(PartitionKey, Offset),
    /// The records below this offset have expired.
    Expired(PartitionKey, Offset),
    /// A compaction has rewritten the log below this offset.
    Cleaned(PartitionKey, Offset),
    /// A step of a repair has ended. The log stays reserved until [`Store::end_rewrite`].
    Repaired(PartitionKey, Box<RepairOutcome>),
    Event(Event),
}

/// Why an append or a truncation has not changed the log. The store has reported the cause.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum NotApplied {
    /// It can be repeated.
    NoSpace,
    DirectoryFailed,
}

impl<D: Disk> Store<D> {
    pub fn new(dir: Arc<LogDir<D>>, settings: &BrokerSettings, open_files_max: usize, now: Instant) -> Self {
        let for_scheduler = scheduler::Settings {
            shards: settings.shards,
            journal_file_bytes: dir.journal.file_bytes(),
            write_buffer: settings.write_buffer(),
            recovery_point_bytes: settings.recovery_point_bytes,
        };
        Store {
            logs: Logs(BTreeMap::new()),
            operations: OperationQueues::new(),
            scheduler: Scheduler::new(for_scheduler, now),
            open_files: OpenFiles::new(open_files_max),
            append_writes: AppendWrites { unsent: Default::default(), calls: 0 },
            log_starts: StartQueue::default(),
            recovery_points: PendingRecoveryPoints::new(now, settings.recovery_point_bytes),
            active_files: ActiveFileChecks::new(now),
            copies: Copies::default(),
            in_transit: BTreeSet::new(),
            rewrites: BTreeMap::new(),
            is_checking_retention: false,
            needs_recovery: false,
            reports_batches: false,
            full: DiskFullReporter::with_monitor(dir.space.clone()),
            events: VecDeque::new(),
            reports: VecDeque::new(),
            io: VecDeque::new(),
            dir,
        }
    }

    /// An open log, also after the directory has failed.
    pub fn log(&self, key: PartitionKey) -> Option<&StoredLog<D>> {
        self.logs.get(key)
    }

    pub fn log_mut(&mut self, key: PartitionKey) -> Option<&mut StoredLog<D>> {
        self.logs.get_mut(key)
    }

    /// The open logs, in order.
    pub fn logs(&self) -> impl ExactSizeIterator<Item = (PartitionKey, &StoredLog<D>)> {
        self.logs.0.iter().map(|(key, stored)| (*key, &**stored))
    }

    /// Fails after a failure of the directory, which any of its tasks can have found.
    pub fn check(&self) -> Result<(), ErrorCode> {
        if self.dir.failure.has_failed() { Err(ErrorCode::KafkaStorageError) } else { Ok(()) }
    }

    pub fn space(&self) -> &DiskSpaceMonitor {
        &self.dir.space
    }

    /// Whether a write or an fsync is overdue.
    pub fn is_stalled(&self, now: Instant) -> bool {
        self.dir.stall.is_stalled(now)
    }

    /// I/O for the shard to start.
    pub fn next_io(&mut self) -> Option<Io<D>> {
        self.io.pop_front()
    }

    /// When the store has work without a further input.
    pub fn due(&self) -> Instant {
        let io = [self.log_starts.due(), self.scheduler.due()].into_iter().filter(|_| self.check().is_ok());
        io.chain([self.recovery_points.due()]).flatten().fold(self.active_files.due(), Instant::min)
    }

    /// The log for a change that begins or ends I/O. There is none after a failure of the directory.
    pub(super) fn writable(&mut self, key: PartitionKey) -> Option<&mut StoredLog<D>> {
        self.check().ok()?;
        self.logs.attached(key)
    }

    pub(super) fn spawn(
        &mut self,
        name: &'static str,
        io: impl Future<Output = Outcome<D>> + Send + 'static,
    ) {
        self.io.push_back(Io::Task(name, Box::pin(io)));
    }

    pub(super) fn report_event(&mut self, event: Event) {
        self.reports.push_back(Report::Event(event));
    }

    pub(super) fn fail(&mut self, why: OfflineReason) {
        if self.dir.failure.fail(why) {
            self.report_event(Event::Fenced(why));
        }
        self.reports.push_back(Report::Failed);
    }

    pub(super) fn write_failed(&mut self, key: PartitionKey, error: impl Display, what: &str) -> NotApplied {
        error!(partition = %key, %error, "{what}");
        self.fail(OfflineReason::WriteFailed);
        NotApplied::DirectoryFailed
    }

    /// Reports a full disk. `what` is its consequence.
    pub(super) fn no_space(
        &mut self,
        key: PartitionKey,
        error: &DiskError,
        what: &str,
        now: Instant,
    ) -> NotApplied {
        if self.full.record(now, error) {
            warn!(partition = %key, %error, "{what}: {}", error.shortage());
        }
        NotApplied::NoSpace
    }

    /// On a full disk, the log keeps its buffer, and rejects appends until it can write it.
    pub(super) fn buffer_write_failed(&mut self, key: PartitionKey, error: &AppendError, now: Instant) {
        if let AppendError::NoSpace(error) = error {
            self.scheduler.suspend_buffering(now);
            self.no_space(key, error, "keeping records in memory and in the journal", now);
        } else {
            self.write_failed(key, error, "cannot write buffered records");
        }
    }
}
