//! The task that writes the data directory's checkpoint files: recovery points, log start offsets, cleaner
//! offsets, high watermarks, the time, and the clean-shutdown file.
//!
//! Checkpointed high watermarks let consumers read committed records after a full restart, before all
//! replicas are back. They may lag, which is safe. Before a log is truncated below its checkpointed high
//! watermark, the lower value is made durable; otherwise records written there later would count as committed
//! after a crash. Truncations that wait together share one write, and one that lowers nothing needs none.
//!
//! Recovery points only shorten the next start, so they are written periodically, and an update that finds
//! the inbox full is sent again later. Entries of logs that were never opened are preserved. The
//! clean-shutdown file covers every log, so it is written once, after all logs are closed. Nothing is written
//! after a log directory failure. A write error causes such a failure, unless the disk is full.

mod progress;
mod saved_clock;
mod table;
mod task;

use super::dir_failure::{LogDirFailure, dir_failed_error};
use log::{Directory, JournalReplay, LastOnline, PartitionName, Recovery};
use model::time::Duration;
use model::{BrokerEpoch, Instant, Offset, RetentionClock, Timestamp, Uuid};
use runtime::{DiskError, Runtime};
use std::collections::BTreeSet;
use std::sync::Arc;
use task::CheckpointTask;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{info, warn};

/// Capacity of the task's inbox.
const INBOX_MAX: usize = 4096;

/// A handle to the task. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Checkpoints {
    sender: mpsc::Sender<CheckpointMessage>,
    /// The retention clock as of the task's start.
    retention_clock: RetentionClock,
    /// Set after a log directory failure, once the task has tried to mark the replicas as possibly
    /// incomplete.
    marked_unclean: Arc<SetOnce<()>>,
}

/// A log's recovery point and log start offset.
#[derive(Clone, Debug)]
pub struct LogOffsets {
    /// The partition.
    pub name: PartitionName,
    /// Everything below is in stable storage.
    pub recovery_point: Offset,
    /// The log start offset.
    pub log_start: Offset,
}

/// A log's offsets, and the offset to which its high watermark is lowered.
type DurableUpdate = (LogOffsets, Option<Offset>);

/// What the next start has to know about this process.
#[derive(Debug)]
enum LifecycleFact {
    Boot { boot: String, incarnation: Uuid },
    Registering(LastOnline),
    Registered { incarnation: Uuid, epoch: BrokerEpoch, last_online: LastOnline },
    RolledBack,
    Reported,
}

#[derive(Debug)]
enum CheckpointMessage {
    LogOffsets(LogOffsets),
    WriteSoon,
    HighWatermarks(Vec<(PartitionName, Offset)>),
    Cleaned(PartitionName, Offset),
    ForgetCleaned { name: PartitionName, reply: oneshot::Sender<Result<(), DiskError>> },
    Closed(LogOffsets),
    Durably { update: DurableUpdate, reply: oneshot::Sender<Result<(), DiskError>> },
    Starts { offsets: Vec<(PartitionName, Offset)>, reply: oneshot::Sender<Result<(), DiskError>> },
    Lifecycle { fact: LifecycleFact, reply: oneshot::Sender<()> },
    CheckpointedState { name: PartitionName, reply: oneshot::Sender<CheckpointedState> },
    Remove { names: Vec<PartitionName>, reply: oneshot::Sender<Result<(), DiskError>> },
    Adopt { name: PartitionName, log: ClosedLog, reply: oneshot::Sender<Result<(), DiskError>> },
    Names(oneshot::Sender<BTreeSet<PartitionName>>),
    SkipRecovery(Vec<PartitionName>),
    Close { epoch: BrokerEpoch, reply: oneshot::Sender<bool> },
}

/// Checkpointed state of a log that is not open.
#[derive(Clone, Debug, Default)]
pub struct CheckpointedState {
    /// How to recover the log.
    pub recovery: Recovery,
    /// Whether the checkpoint had the log start offset at startup.
    pub has_log_start: bool,
    /// The latest log start offset, also of a log that this process has removed without closing it.
    pub last_log_start: Offset,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
    /// The journal to replay after the recovery.
    pub journal: Arc<JournalReplay>,
    /// The default if this process has closed the log before.
    pub age: DirectoryAge,
}

/// The evidence that a log directory is an older copy.
#[derive(Clone, Copy, Debug, Default)]
pub struct DirectoryAge {
    /// Whether the broker has registered since the directory was last used.
    pub is_rolled_back: bool,
    /// The time from the last saved time to this start.
    pub downtime: Duration,
}

/// The checkpoint entries of a log that changes its log directory.
#[derive(Clone, Copy, Debug)]
pub struct ClosedLog {
    pub recovery: Recovery,
    pub high_watermark: Offset,
}

/// The first multiple of `interval` after `now`. All shards send their high watermarks then, so that one
/// write soon afterwards serves them all.
pub fn next_high_watermarks(now: Instant, interval: Duration) -> Instant {
    let interval = u64::try_from(interval.as_nanos()).unwrap_or(u64::MAX).max(1);
    Instant((now.0 - now.0 % interval).saturating_add(interval))
}

impl Checkpoints {
    /// Starts the task, which owns `directory` from now on.
    pub fn start<R: Runtime>(
        rt: &R,
        directory: Directory<R::Disk>,
        dir_failure: LogDirFailure,
        high_watermarks_every: Duration,
    ) -> Checkpoints {
        for corruption in directory.corrupt_checkpoints() {
            warn!(%corruption, "ignoring a corrupt checkpoint file; recovery will take longer");
        }
        let retention_clock =
            RetentionClock::resume(directory.last_time(), rt.now(), Timestamp(rt.wall_ms()));
        if retention_clock.has_unconfirmed_jump() {
            info!("delaying time-based retention: the clock may have jumped since the last run");
        }
        let (sender, inbox) = mpsc::channel(INBOX_MAX);
        let task =
            CheckpointTask::new(rt.clone(), directory, dir_failure, high_watermarks_every, retention_clock);
        let marked_unclean = Arc::new(SetOnce::new());
        rt.spawn_detached("checkpoints", task.run(inbox, marked_unclean.clone()));
        Checkpoints { sender, retention_clock, marked_unclean }
    }

    /// The retention clock as of the task's start.
    pub fn retention_clock(&self) -> RetentionClock {
        self.retention_clock
    }

    /// Checkpointed state of the log of `name`, which must not be open. It comes from the files read at
    /// startup, or from the log's last close.
    pub async fn checkpointed_state(&self, name: PartitionName) -> CheckpointedState {
        let (reply, response) = oneshot::channel();
        if self.sender.send(CheckpointMessage::CheckpointedState { name, reply }).await.is_err() {
            return CheckpointedState::default();
        }
        response.await.unwrap_or_default()
    }

    /// Durably removes all entries of the logs `names`, which must not be open.
    pub async fn remove(&self, names: Vec<PartitionName>) -> Result<(), DiskError> {
        let (reply, response) = oneshot::channel();
        if self.sender.send(CheckpointMessage::Remove { names, reply }).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and opens no more logs.
        response.await.unwrap_or(Ok(()))
    }

    /// Durably replaces all entries of the log `name`, which must not be open. Its next opening uses them,
    /// even after an error.
    pub async fn adopt(&self, name: PartitionName, log: ClosedLog) -> Result<(), DiskError> {
        let (reply, response) = oneshot::channel();
        let _ = self.sender.send(CheckpointMessage::Adopt { name, log, reply }).await;
        response.await.unwrap_or_else(|_| Err(dir_failed_error()))
    }

    /// The logs that have an entry.
    pub async fn names(&self) -> BTreeSet<PartitionName> {
        let (reply, response) = oneshot::channel();
        let _ = self.sender.send(CheckpointMessage::Names(reply)).await;
        response.await.unwrap_or_default()
    }

    /// Records that the logs `names` will not be recovered, so they no longer need the journal.
    pub(crate) async fn skip_recovery(&self, names: Vec<PartitionName>) {
        let _ = self.sender.send(CheckpointMessage::SkipRecovery(names)).await;
    }

    /// Records that `incarnation` runs in this kernel boot, so that the next start can tell a process kill
    /// from a power loss.
    pub async fn record_boot(&self, boot: String, incarnation: Uuid) {
        self.record_fact(LifecycleFact::Boot { boot, incarnation }).await;
    }

    /// Durably records which directories take part in the registration that the broker is about to send.
    pub async fn record_registering(&self, pending: LastOnline) {
        self.record_fact(LifecycleFact::Registering(pending)).await;
    }

    /// Records the broker's registration, without waiting for the write.
    pub async fn record_registered(&self, incarnation: Uuid, epoch: BrokerEpoch, last_online: LastOnline) {
        let (fact, (reply, _)) =
            (LifecycleFact::Registered { incarnation, epoch, last_online }, oneshot::channel());
        let _ = self.sender.send(CheckpointMessage::Lifecycle { fact, reply }).await;
    }

    /// Durably records that all replicas are incomplete.
    pub async fn record_rollback(&self) {
        self.record_fact(LifecycleFact::RolledBack).await;
    }

    /// Durably records that the broker has reported its incomplete replicas.
    pub async fn record_reported(&self) {
        self.record_fact(LifecycleFact::Reported).await;
    }

    async fn record_fact(&self, fact: LifecycleFact) {
        let (reply, response) = oneshot::channel();
        let _ = self.sender.send(CheckpointMessage::Lifecycle { fact, reply }).await;
        let _ = response.await;
    }

    /// After a log directory failure, waits until the replicas are marked as possibly incomplete for the next
    /// start.
    pub async fn marked_unclean(&self) {
        self.marked_unclean.wait().await;
    }

    /// Records high watermarks, unless the inbox is full.
    pub fn record_high_watermarks(&self, offsets: Vec<(PartitionName, Offset)>) {
        // A dropped update is replaced when the high watermark next advances.
        let _ = self.sender.try_send(CheckpointMessage::HighWatermarks(offsets));
    }

    /// Records a log's offsets. Returns false if the inbox is full. Without them the next recovery takes
    /// longer and may mistake corruption for a torn write.
    pub fn record(&self, points: LogOffsets) -> bool {
        self.sender.try_send(CheckpointMessage::LogOffsets(points)).is_ok()
    }

    /// Requests an early write of the recorded offsets, unless the inbox is full.
    pub fn write_soon(&self) {
        // If the request is dropped, the shard repeats it after fsyncing the same amount again.
        let _ = self.sender.try_send(CheckpointMessage::WriteSoon);
    }

    /// Records the offset up to which a log is compacted, unless the inbox is full.
    pub fn record_cleaned(&self, name: PartitionName, to: Offset) {
        // If the update is dropped, that range is compacted again.
        let _ = self.sender.try_send(CheckpointMessage::Cleaned(name, to));
    }

    /// Durably removes a log's cleaner offset, so that all of the log counts as dirty.
    pub async fn forget_cleaned(&self, name: PartitionName) -> Result<(), DiskError> {
        self.await_write(|reply| CheckpointMessage::ForgetCleaned { name, reply }).await
    }

    /// Prepares a truncation to `to`: durably records the log's offsets, removes its cleaner offset and
    /// lowers its high watermark. After an error, which includes a failed log directory, the caller must not
    /// truncate.
    pub async fn record_truncation(&self, points: LogOffsets, to: Offset) -> Result<(), DiskError> {
        self.durably((points, Some(to))).await
    }

    /// Durably records a log's offsets and removes its cleaner offset. For a log without a checkpointed high
    /// watermark.
    pub async fn record_durably(&self, points: LogOffsets) -> Result<(), DiskError> {
        self.durably((points, None)).await
    }

    async fn durably(&self, update: DurableUpdate) -> Result<(), DiskError> {
        self.await_write(|reply| CheckpointMessage::Durably { update, reply }).await
    }

    async fn await_write(
        &self,
        message: impl FnOnce(oneshot::Sender<Result<(), DiskError>>) -> CheckpointMessage,
    ) -> Result<(), DiskError> {
        let (reply, response) = oneshot::channel();
        if self.sender.send(message(reply)).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and writes nothing more.
        response.await.unwrap_or(Ok(()))
    }

    /// Durably records new log start offsets.
    pub async fn record_log_starts(&self, offsets: Vec<(PartitionName, Offset)>) -> Result<(), DiskError> {
        let (reply, response) = oneshot::channel();
        if self.sender.send(CheckpointMessage::Starts { offsets, reply }).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and writes nothing more.
        response.await.unwrap_or(Ok(()))
    }

    /// Records a closed log's offsets, waiting for space in the inbox.
    pub async fn record_closed(&self, points: LogOffsets) {
        let _ = self.sender.send(CheckpointMessage::Closed(points)).await;
    }

    /// Writes all checkpoints, then the clean-shutdown file. Every log must have been closed without an
    /// error. Returns whether all writes succeeded; otherwise the next start runs recovery.
    pub async fn close(&self, epoch: BrokerEpoch) -> bool {
        let (reply, response) = oneshot::channel();
        if self.sender.send(CheckpointMessage::Close { epoch, reply }).await.is_err() {
            return false;
        }
        response.await.unwrap_or(false)
    }
}
