//! The task that writes the data directory's checkpoint files: recovery points, log start offsets, cleaner
//! offsets, high watermarks, the time, and the clean-shutdown file.
//!
//! Checkpointed high watermarks let consumers read committed records after a full restart, before all
//! replicas are back. They may lag, which is safe. Before a log is truncated below its checkpointed high
//! watermark, the lower value is made durable; otherwise records written there later would count as committed
//! after a crash.
//!
//! Recovery points only shorten the next start, so they are written periodically, and an update that finds
//! the inbox full is sent again later. Entries of logs that were never opened are preserved. The
//! clean-shutdown file covers every log, so it is written once, after all logs are closed. Nothing is written
//! after a log directory failure. A write error causes such a failure, unless the disk is full.

use super::dir_failure::LogDirFailure;
use log::{Directory, JournalReplay, OffsetCheckpoint, PartitionName, Recovery};
use model::time::Duration;
use model::{BrokerEpoch, Offset, RetentionClock, Timestamp, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{info, warn};

/// Capacity of the task's inbox.
const INBOX_MAX: usize = 4096;
/// How often changed recovery points are written: Kafka's `log.flush.offset.checkpoint.interval.ms`.
const WRITE_INTERVAL: Duration = Duration::from_secs(60);

/// Delay of a requested early write, so that one write serves all shards that request it.
const WRITE_SOON: Duration = Duration::from_millis(50);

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

#[derive(Debug)]
enum CheckpointMessage {
    LogOffsets(LogOffsets),
    WriteSoon,
    HighWatermarks(Vec<(PartitionName, Offset)>),
    Cleaned(PartitionName, Offset),
    Closed(LogOffsets),
    Durably { points: LogOffsets, truncate_to: Option<Offset>, reply: oneshot::Sender<Result<(), DiskError>> },
    Starts { offsets: Vec<(PartitionName, Offset)>, reply: oneshot::Sender<Result<(), DiskError>> },
    Registering { boot: String, incarnation: Uuid, found: Option<BrokerEpoch>, reply: oneshot::Sender<()> },
    CheckpointedState { name: PartitionName, reply: oneshot::Sender<CheckpointedState> },
    Remove { names: Vec<PartitionName>, reply: oneshot::Sender<Result<(), DiskError>> },
    Close { epoch: BrokerEpoch, reply: oneshot::Sender<bool> },
}

/// Checkpointed state of a log that is not open.
#[derive(Clone, Debug, Default)]
pub struct CheckpointedState {
    /// How to recover the log.
    pub recovery: Recovery,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
    /// The journal to replay after the recovery.
    pub journal: Arc<JournalReplay>,
}

/// Contents of the checkpoint files, with one entry for each known log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct CheckpointTable {
    recovery_points: OffsetCheckpoint,
    log_starts: OffsetCheckpoint,
    /// Cleaner offsets of the logs that have been compacted.
    cleaned: OffsetCheckpoint,
    /// Whether `cleaned` differs from its file.
    cleaned_changed: bool,
    high_watermarks: OffsetCheckpoint,
    /// Whether the file has a high watermark that a truncation has lowered.
    high_watermark_lowered: bool,
}

impl CheckpointTable {
    fn record(&mut self, points: LogOffsets) {
        self.recovery_points.insert(points.name.clone(), points.recovery_point);
        self.log_starts.insert(points.name, points.log_start);
    }

    fn remove(&mut self, name: &PartitionName) {
        self.recovery_points.remove(name);
        self.log_starts.remove(name);
        self.remove_cleaned(name);
        self.high_watermarks.remove(name);
    }

    fn remove_cleaned(&mut self, name: &PartitionName) {
        self.cleaned_changed |= self.cleaned.remove(name).is_some();
    }

    /// Lowers a log's high watermark to the truncation offset `to`.
    fn truncate(&mut self, name: &PartitionName, to: Offset) {
        if let Some(committed) = self.high_watermarks.get_mut(name).filter(|committed| **committed > to) {
            *committed = to;
            self.high_watermark_lowered = true;
        }
    }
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
        let (every, marked_unclean) = (high_watermarks_every, Arc::new(SetOnce::new()));
        let task =
            run(rt.clone(), directory, dir_failure, every, inbox, marked_unclean.clone(), retention_clock);
        rt.spawn_detached("checkpoints", task);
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

    /// Durably records that the broker is about to register as `incarnation` in this kernel boot. `found` is
    /// the broker epoch under which the replicas were left intact. A controller-only node calls this after
    /// opening its log, so that the next start can tell a process kill from a power loss.
    pub async fn record_registration(&self, boot: String, incarnation: Uuid, found: Option<BrokerEpoch>) {
        let (reply, response) = oneshot::channel();
        let _ = self.sender.send(CheckpointMessage::Registering { boot, incarnation, found, reply }).await;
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

    /// Prepares a truncation to `to`: durably records the log's offsets, removes its cleaner offset and
    /// lowers its high watermark. After an error, which includes a failed log directory, the caller must not
    /// truncate.
    pub async fn record_truncation(&self, points: LogOffsets, to: Offset) -> Result<(), DiskError> {
        self.durably(points, Some(to)).await
    }

    /// Durably records a log's offsets and removes its cleaner offset. For a log without a checkpointed high
    /// watermark.
    pub async fn record_durably(&self, points: LogOffsets) -> Result<(), DiskError> {
        self.durably(points, None).await
    }

    async fn durably(&self, points: LogOffsets, truncate_to: Option<Offset>) -> Result<(), DiskError> {
        let (reply, response) = oneshot::channel();
        if self.sender.send(CheckpointMessage::Durably { points, truncate_to, reply }).await.is_err() {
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

async fn run<R: Runtime>(
    rt: R,
    mut directory: Directory<R::Disk>,
    dir_failure: LogDirFailure,
    high_watermarks_every: Duration,
    mut inbox: mpsc::Receiver<CheckpointMessage>,
    marked_unclean: Arc<SetOnce<()>>,
    mut retention_clock: RetentionClock,
) {
    let mut table = CheckpointTable {
        recovery_points: directory.recovery_points().clone(),
        log_starts: directory.log_starts().clone(),
        cleaned: directory.cleaned().clone(),
        cleaned_changed: false,
        high_watermarks: directory.high_watermarks().clone(),
        high_watermark_lowered: false,
    };
    // Recovery state of closed logs that may be reopened. At most one entry for each log.
    let mut closed_at: BTreeMap<PartitionName, Recovery> = BTreeMap::new();
    let mut changed = false;
    let mut next_write = rt.now() + WRITE_INTERVAL;
    // When to write the high watermarks; `None` while they are unchanged.
    let mut high_watermarks_at = None;
    // Without a saved time, the next start would accept any wall clock.
    if directory.last_time().is_none()
        && let Err(error) = directory.write_time(Timestamp(rt.wall_ms())).await
    {
        warn!(%error, "cannot save the time; the next start may not detect a wrong clock");
        handle_write_error(&rt, &dir_failure, &error);
    }
    loop {
        let message = tokio::select! { biased;
            why = dir_failure.wait(), if !marked_unclean.initialized() => {
                // After an I/O error the page cache may have lost written data, so the next start must not
                // trust it. Other failures leave the same state as a kill. The next start must know that, or
                // it would truncate at any corruption.
                if matches!(why, OfflineReason::SyncFailed | OfflineReason::WriteFailed | OfflineReason::Unreadable)
                    && let Err(error) = directory.remove_boot_file().await
                {
                    warn!(%error, "cannot remove the boot marker; the next start may treat incomplete replicas as \
                     intact");
                }
                let _ = marked_unclean.set(());
                continue;
            }
            message = inbox.recv() => message,
            () = rt.sleep_until(next_write), if changed => {
                changed = false;
                next_write = rt.now() + WRITE_INTERVAL;
                if dir_failure.has_failed() {
                    continue;
                }
                let wall_time = retention_clock.read(rt.now(), Timestamp(rt.wall_ms()));
                if let Err(error) = write_at(&directory, &mut table, wall_time).await {
                    warn!(%error, "cannot write the recovery points; the next recovery will take longer");
                    handle_write_error(&rt, &dir_failure, &error);
                }
                continue;
            }
            () = rt.sleep_until(high_watermarks_at.unwrap_or_default()), if high_watermarks_at.is_some() => {
                high_watermarks_at = None;
                if !dir_failure.has_failed()
                    && let Err(error) = directory.write_high_watermarks(&table.high_watermarks).await
                {
                    warn!(%error, "cannot write the high watermarks; they will be stale after a restart");
                    handle_write_error(&rt, &dir_failure, &error);
                }
                continue;
            }
        };
        match message {
            None => return,
            Some(CheckpointMessage::Closed(points)) => {
                let LogOffsets { name, recovery_point, log_start } = points.clone();
                let clean_to = table.cleaned.get(&name).copied().unwrap_or(Offset::ZERO);
                let at = Recovery { clean: true, recovery_point, log_start, clean_to, ..Recovery::default() };
                closed_at.insert(name, at);
                // Include it in the periodic write, so that the next start has less to recover.
                changed = true;
                table.record(points);
            }
            Some(CheckpointMessage::LogOffsets(points)) => {
                recovered(&rt, &dir_failure, &mut directory, &points.name).await;
                if !changed {
                    next_write = rt.now() + WRITE_INTERVAL;
                }
                changed = true;
                table.record(points);
            }
            Some(CheckpointMessage::WriteSoon) => next_write = next_write.min(rt.now() + WRITE_SOON),
            Some(CheckpointMessage::Registering { boot, incarnation, found, reply }) => {
                if !dir_failure.has_failed()
                    && let Err(error) = directory.write_boot(&boot, incarnation, found).await
                {
                    warn!(%error, "cannot write the boot marker; a kill of this process will be treated as a power \
                     loss");
                    handle_write_error(&rt, &dir_failure, &error);
                }
                let _ = reply.send(());
            }
            Some(CheckpointMessage::HighWatermarks(offsets)) => {
                table.high_watermarks.extend(offsets);
                high_watermarks_at.get_or_insert(rt.now() + high_watermarks_every);
            }
            Some(CheckpointMessage::Cleaned(name, to)) => {
                table.cleaned.insert(name, to);
                (table.cleaned_changed, changed) = (true, true);
            }
            Some(CheckpointMessage::Durably { points, truncate_to, reply }) => {
                table.remove_cleaned(&points.name);
                if let Some(to) = truncate_to {
                    table.truncate(&points.name, to);
                }
                table.record(points);
                let failed = dir_failure.has_failed();
                let written =
                    if failed { Err(dir_failed_error()) } else { write(&directory, &mut table).await };
                let _ = reply.send(written);
            }
            Some(CheckpointMessage::Starts { offsets, reply }) => {
                table.log_starts.extend(offsets);
                let failed = dir_failure.has_failed();
                let written =
                    if failed { Ok(()) } else { directory.write_log_starts(&table.log_starts).await };
                let _ = reply.send(written);
            }
            Some(CheckpointMessage::CheckpointedState { name, reply }) => {
                let closed = closed_at.get(&name).copied();
                let recovery = closed.unwrap_or_else(|| directory.recovery(&name));
                let high_watermark = table.high_watermarks.get(&name).copied().unwrap_or(Offset::ZERO);
                let _ =
                    reply.send(CheckpointedState { recovery, high_watermark, journal: directory.journal() });
            }
            Some(CheckpointMessage::Remove { names, reply }) => {
                for name in &names {
                    table.remove(name);
                    directory.discard_checkpoints(name);
                    recovered(&rt, &dir_failure, &mut directory, name).await;
                    closed_at.remove(name);
                    // Any remains of this log were not closed cleanly, despite the clean-shutdown file.
                    if directory.clean_shutdown().is_some() {
                        closed_at.insert(name.clone(), Recovery::default());
                    }
                }
                let _ = reply.send(write_all(&directory, &mut table).await);
            }
            Some(CheckpointMessage::Close { epoch, reply }) => {
                let closed = if dir_failure.has_failed() {
                    Ok(false)
                } else {
                    let wall_time = retention_clock.read(rt.now(), Timestamp(rt.wall_ms()));
                    close(directory, &mut table, &closed_at, epoch, wall_time).await
                };
                let closed = closed.unwrap_or_else(|error| {
                    warn!(%error, "cannot write the clean-shutdown file; the next start will run recovery");
                    false
                });
                let _ = reply.send(closed);
                return;
            }
        }
    }
}

/// Records that the log of `name` has been opened or removed, which may write a marker file. Until there is
/// space for that file, the next start treats corruption as torn writes, as after a power loss.
async fn recovered<R: Runtime>(
    rt: &R,
    dir_failure: &LogDirFailure,
    directory: &mut Directory<R::Disk>,
    name: &PartitionName,
) {
    if !dir_failure.has_failed()
        && let Err(error) = directory.recovered(name).await
    {
        handle_write_error(rt, dir_failure, &error);
    }
}

/// Handles an error of a background write. A full disk is tolerated; any other error fails the log directory.
fn handle_write_error<R: Runtime>(rt: &R, dir_failure: &LogDirFailure, error: &DiskError) {
    if error.kind != DiskErrorKind::NoSpace && dir_failure.fail(OfflineReason::WriteFailed) {
        rt.observe(Event::Fenced(OfflineReason::WriteFailed));
    }
}

/// The error for a durable update after a log directory failure. It stops the caller from changing a log,
/// which would then disagree with the checkpoints.
fn dir_failed_error() -> DiskError {
    let detail = "the data directory has failed".to_owned();
    DiskError { kind: DiskErrorKind::Io, op: "write", path: PathBuf::new(), detail }
}

async fn write<D: Disk>(directory: &Directory<D>, table: &mut CheckpointTable) -> Result<(), DiskError> {
    directory.write_recovery_points(&table.recovery_points).await?;
    directory.write_log_starts(&table.log_starts).await?;
    if table.cleaned_changed {
        directory.write_cleaned(&table.cleaned).await?;
        table.cleaned_changed = false;
    }
    if table.high_watermark_lowered {
        directory.write_high_watermarks(&table.high_watermarks).await?;
        table.high_watermark_lowered = false;
    }
    Ok(())
}

/// Writes the checkpoints and the current time.
async fn write_at<D: Disk>(
    directory: &Directory<D>,
    table: &mut CheckpointTable,
    wall_time: Timestamp,
) -> Result<(), DiskError> {
    write(directory, table).await?;
    directory.write_time(wall_time).await
}

/// Also writes the high watermarks, so that a removed log's entry cannot apply to the next log of that name.
async fn write_all<D: Disk>(directory: &Directory<D>, table: &mut CheckpointTable) -> Result<(), DiskError> {
    write(directory, table).await?;
    directory.write_high_watermarks(&table.high_watermarks).await
}

async fn close<D: Disk>(
    directory: Directory<D>,
    table: &mut CheckpointTable,
    closed_at: &BTreeMap<PartitionName, Recovery>,
    epoch: BrokerEpoch,
    wall_time: Timestamp,
) -> Result<bool, DiskError> {
    write_all(&directory, table).await?;
    directory.write_time(wall_time).await?;
    if !directory.journal().is_empty() {
        // A log that was never opened may need it.
        return Ok(false);
    }
    if epoch.0 < 0 && directory.clean_shutdown().is_none() {
        // A controller-only node opens only the metadata log. Logs that a broker left here may still need
        // recovery.
        let unopened = |name: &PartitionName| !closed_at.contains_key(name);
        if directory.partitions().await?.iter().any(unopened) {
            return Ok(false);
        }
    }
    directory.close(epoch).await?;
    Ok(true)
}

#[cfg(test)]
#[path = "checkpoints_test.rs"]
mod tests;
