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

use super::dir_failure::Fences;
use log::{Directory, OffsetCheckpoint, PartitionName, Recovery};
use model::time::Duration;
use model::{BrokerEpoch, Calendar, Offset, Timestamp, Uuid};
use runtime::{Disk, DiskError, DiskErrorKind, Event, Fence, Runtime};
use std::collections::BTreeMap;
use std::path::PathBuf;
use std::sync::Arc;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::{info, warn};

/// Capacity of the task's inbox.
const INBOX_MAX: usize = 4096;
/// How often changed recovery points are written: Kafka's `log.flush.offset.checkpoint.interval.ms`.
const WRITE_EVERY: Duration = Duration::from_secs(60);

/// Delay of a requested early write, so that one write serves all shards that request it.
const WRITE_SOON: Duration = Duration::from_millis(50);

/// A handle to the task. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Checkpoints {
    notes: mpsc::Sender<Note>,
    /// The retention clock as of the task's start.
    calendar: Calendar,
    /// Set after a log directory failure, once the task has tried to mark the replicas as possibly
    /// incomplete.
    distrusted: Arc<SetOnce<()>>,
}

/// A log's recovery point and log start offset.
#[derive(Clone, Debug)]
pub struct Points {
    /// The partition.
    pub name: PartitionName,
    /// Everything below is in stable storage.
    pub recovery_point: Offset,
    /// The log start offset.
    pub log_start: Offset,
}

#[derive(Debug)]
enum Note {
    Points(Points),
    Hasten,
    HighWatermarks(Vec<(PartitionName, Offset)>),
    Cleaned(PartitionName, Offset),
    Closed(Points),
    Durably { points: Points, cut_to: Option<Offset>, reply: oneshot::Sender<Result<(), DiskError>> },
    Starts { of: Vec<(PartitionName, Offset)>, reply: oneshot::Sender<Result<(), DiskError>> },
    Registering { boot: String, incarnation: Uuid, found: Option<BrokerEpoch>, reply: oneshot::Sender<()> },
    Known { name: PartitionName, reply: oneshot::Sender<Known> },
    Forget { names: Vec<PartitionName>, reply: oneshot::Sender<Result<(), DiskError>> },
    Close { epoch: BrokerEpoch, reply: oneshot::Sender<bool> },
}

/// Checkpointed state of a log that is not open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// How to recover the log.
    pub recovery: Recovery,
    /// The checkpointed high watermark. It may be beyond the log end.
    pub high_watermark: Offset,
}

/// Contents of the checkpoint files, with one entry for each known log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Table {
    recovery_points: OffsetCheckpoint,
    log_starts: OffsetCheckpoint,
    /// Cleaner offsets of the logs that have been compacted.
    cleaned: OffsetCheckpoint,
    /// Whether `cleaned` differs from its file.
    cleaned_changed: bool,
    high_watermarks: OffsetCheckpoint,
    /// Whether the file has a high watermark that a truncation has lowered.
    high_watermark_cut: bool,
}

impl Table {
    fn note(&mut self, points: Points) {
        self.recovery_points.insert(points.name.clone(), points.recovery_point);
        self.log_starts.insert(points.name, points.log_start);
    }

    fn forget(&mut self, name: &PartitionName) {
        self.recovery_points.remove(name);
        self.log_starts.remove(name);
        self.forget_cleaned(name);
        self.high_watermarks.remove(name);
    }

    fn forget_cleaned(&mut self, name: &PartitionName) {
        self.cleaned_changed |= self.cleaned.remove(name).is_some();
    }

    /// Lowers a log's high watermark to the truncation offset `to`.
    fn cut(&mut self, name: &PartitionName, to: Offset) {
        if let Some(committed) = self.high_watermarks.get_mut(name).filter(|committed| **committed > to) {
            *committed = to;
            self.high_watermark_cut = true;
        }
    }
}

impl Checkpoints {
    /// Starts the task, which owns `directory` from now on.
    pub fn start<R: Runtime>(
        rt: &R,
        directory: Directory<R::Disk>,
        fences: Fences,
        high_watermarks_every: Duration,
    ) -> Checkpoints {
        for damage in directory.damage() {
            warn!(%damage, "a checkpoint is taken for an empty one: recovery takes longer");
        }
        let calendar = Calendar::resume(directory.last_time(), rt.now(), Timestamp(rt.wall_ms()));
        if calendar.is_in_doubt() {
            info!("what has grown too old since the last run stays for a while: the clock may be wrong");
        }
        let (notes, inbox) = mpsc::channel(INBOX_MAX);
        let (every, distrusted) = (high_watermarks_every, Arc::new(SetOnce::new()));
        let task = run(rt.clone(), directory, fences, every, inbox, distrusted.clone(), calendar);
        rt.spawn_detached("checkpoints", task);
        Checkpoints { notes, calendar, distrusted }
    }

    /// The retention clock as of the task's start.
    pub fn calendar(&self) -> Calendar {
        self.calendar
    }

    /// Checkpointed state of the log of `name`, which must not be open. It comes from the files read at
    /// startup, or from the log's last close.
    pub async fn known(&self, name: PartitionName) -> Known {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Known { name, reply }).await.is_err() {
            return Known::default();
        }
        answer.await.unwrap_or_default()
    }

    /// Durably removes all entries of the logs `names`, which must not be open.
    pub async fn forget(&self, names: Vec<PartitionName>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Forget { names, reply }).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and opens no more logs.
        answer.await.unwrap_or(Ok(()))
    }

    /// Durably records that the broker is about to register as `incarnation` in this kernel boot. `found` is
    /// the broker epoch under which the replicas were left intact. A controller-only node calls this after
    /// opening its log, so that the next start can tell a process kill from a power loss.
    pub async fn note_registering(&self, boot: String, incarnation: Uuid, found: Option<BrokerEpoch>) {
        let (reply, answer) = oneshot::channel();
        let _ = self.notes.send(Note::Registering { boot, incarnation, found, reply }).await;
        let _ = answer.await;
    }

    /// After a log directory failure, waits until the replicas are marked as possibly incomplete for the next
    /// start.
    pub async fn distrusted(&self) {
        self.distrusted.wait().await;
    }

    /// Records high watermarks, unless the inbox is full.
    pub fn note_high_watermarks(&self, of: Vec<(PartitionName, Offset)>) {
        // A dropped update is replaced when the high watermark next advances.
        let _ = self.notes.try_send(Note::HighWatermarks(of));
    }

    /// Records a log's offsets. Returns false if the inbox is full. Without them the next recovery takes
    /// longer and may mistake corruption for a torn write.
    pub fn note(&self, points: Points) -> bool {
        self.notes.try_send(Note::Points(points)).is_ok()
    }

    /// Requests an early write of the recorded offsets, unless the inbox is full.
    pub fn hasten(&self) {
        // If the request is dropped, the shard repeats it after fsyncing the same amount again.
        let _ = self.notes.try_send(Note::Hasten);
    }

    /// Records the offset up to which a log is compacted, unless the inbox is full.
    pub fn note_cleaned(&self, name: PartitionName, to: Offset) {
        // If the update is dropped, that range is compacted again.
        let _ = self.notes.try_send(Note::Cleaned(name, to));
    }

    /// Prepares a truncation to `to`: durably records the log's offsets, removes its cleaner offset and
    /// lowers its high watermark. After an error, which includes a failed log directory, the caller must not
    /// truncate.
    pub async fn note_cut(&self, points: Points, to: Offset) -> Result<(), DiskError> {
        self.durably(points, Some(to)).await
    }

    /// Durably records a log's offsets and removes its cleaner offset. For a log without a checkpointed high
    /// watermark.
    pub async fn note_durably(&self, points: Points) -> Result<(), DiskError> {
        self.durably(points, None).await
    }

    async fn durably(&self, points: Points, cut_to: Option<Offset>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Durably { points, cut_to, reply }).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and writes nothing more.
        answer.await.unwrap_or(Ok(()))
    }

    /// Durably records new log start offsets.
    pub async fn note_starts(&self, of: Vec<(PartitionName, Offset)>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Starts { of, reply }).await.is_err() {
            return Ok(());
        }
        // No reply means that the broker is stopping and writes nothing more.
        answer.await.unwrap_or(Ok(()))
    }

    /// Records a closed log's offsets, waiting for space in the inbox.
    pub async fn note_closed(&self, points: Points) {
        let _ = self.notes.send(Note::Closed(points)).await;
    }

    /// Writes all checkpoints, then the clean-shutdown file. Every log must have been closed without an
    /// error. Returns whether all writes succeeded; otherwise the next start runs recovery.
    pub async fn close(&self, epoch: BrokerEpoch) -> bool {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Close { epoch, reply }).await.is_err() {
            return false;
        }
        answer.await.unwrap_or(false)
    }
}

async fn run<R: Runtime>(
    rt: R,
    mut directory: Directory<R::Disk>,
    fences: Fences,
    high_watermarks_every: Duration,
    mut inbox: mpsc::Receiver<Note>,
    distrusted: Arc<SetOnce<()>>,
    mut calendar: Calendar,
) {
    let mut table = Table {
        recovery_points: directory.recovery_points().clone(),
        log_starts: directory.log_starts().clone(),
        cleaned: directory.cleaned().clone(),
        cleaned_changed: false,
        high_watermarks: directory.high_watermarks().clone(),
        high_watermark_cut: false,
    };
    // Recovery state of closed logs that may be reopened. At most one entry for each log.
    let mut closed_at: BTreeMap<PartitionName, Recovery> = BTreeMap::new();
    let mut changed = false;
    let mut next_write = rt.now() + WRITE_EVERY;
    // When to write the high watermarks; `None` while they are unchanged.
    let mut high_watermarks_at = None;
    loop {
        let note = tokio::select! { biased;
            why = fences.fenced(), if !distrusted.initialized() => {
                // After an I/O error the page cache may have lost written data, so the next start must not
                // trust it. Other failures leave the same state as a kill. The next start must know that, or
                // it would truncate at any corruption.
                if matches!(why, Fence::SyncFailed | Fence::WriteFailed | Fence::Unreadable)
                    && let Err(error) = directory.forget_boot().await
                {
                    warn!(%error, "the next start may take replicas for whole that are not");
                }
                let _ = distrusted.set(());
                continue;
            }
            note = inbox.recv() => note,
            () = rt.sleep_until(next_write), if changed => {
                changed = false;
                next_write = rt.now() + WRITE_EVERY;
                if fences.is_fenced() {
                    continue;
                }
                let today = calendar.read(rt.now(), Timestamp(rt.wall_ms()));
                if let Err(error) = write_at(&directory, &mut table, today).await {
                    warn!(%error, "recovery points not written: the next recovery takes longer");
                    judge(&rt, &fences, &error);
                }
                continue;
            }
            () = rt.sleep_until(high_watermarks_at.unwrap_or_default()), if high_watermarks_at.is_some() => {
                high_watermarks_at = None;
                if !fences.is_fenced()
                    && let Err(error) = directory.write_high_watermarks(&table.high_watermarks).await
                {
                    warn!(%error, "high watermarks not written: after a restart less is known to be committed");
                    judge(&rt, &fences, &error);
                }
                continue;
            }
        };
        match note {
            None => return,
            Some(Note::Closed(points)) => {
                let Points { name, recovery_point, log_start } = points.clone();
                let clean_to = table.cleaned.get(&name).copied().unwrap_or(Offset::ZERO);
                let at = Recovery { clean: true, recovery_point, log_start, clean_to, ..Recovery::default() };
                closed_at.insert(name, at);
                // Include it in the periodic write, so that the next start has less to recover.
                changed = true;
                table.note(points);
            }
            Some(Note::Points(noted)) => {
                recovered(&rt, &fences, &mut directory, &noted.name).await;
                if !changed {
                    next_write = rt.now() + WRITE_EVERY;
                }
                changed = true;
                table.note(noted);
            }
            Some(Note::Hasten) => next_write = next_write.min(rt.now() + WRITE_SOON),
            Some(Note::Registering { boot, incarnation, found, reply }) => {
                if !fences.is_fenced()
                    && let Err(error) = directory.write_boot(&boot, incarnation, found).await
                {
                    warn!(%error, "should this process be killed, the next one can't vouch for its replicas");
                    judge(&rt, &fences, &error);
                }
                let _ = reply.send(());
            }
            Some(Note::HighWatermarks(of)) => {
                table.high_watermarks.extend(of);
                high_watermarks_at.get_or_insert(rt.now() + high_watermarks_every);
            }
            Some(Note::Cleaned(name, to)) => {
                table.cleaned.insert(name, to);
                (table.cleaned_changed, changed) = (true, true);
            }
            Some(Note::Durably { points, cut_to, reply }) => {
                table.forget_cleaned(&points.name);
                if let Some(to) = cut_to {
                    table.cut(&points.name, to);
                }
                table.note(points);
                let fenced = fences.is_fenced();
                let written = if fenced { Err(refused()) } else { write(&directory, &mut table).await };
                let _ = reply.send(written);
            }
            Some(Note::Starts { of, reply }) => {
                table.log_starts.extend(of);
                let fenced = fences.is_fenced();
                let written =
                    if fenced { Ok(()) } else { directory.write_log_starts(&table.log_starts).await };
                let _ = reply.send(written);
            }
            Some(Note::Known { name, reply }) => {
                let closed = closed_at.get(&name).copied();
                let recovery = closed.unwrap_or_else(|| directory.recovery(&name));
                let high_watermark = table.high_watermarks.get(&name).copied().unwrap_or(Offset::ZERO);
                let _ = reply.send(Known { recovery, high_watermark });
            }
            Some(Note::Forget { names, reply }) => {
                for name in &names {
                    table.forget(name);
                    directory.forget(name);
                    recovered(&rt, &fences, &mut directory, name).await;
                    closed_at.remove(name);
                    // Any remains of this log were not closed cleanly, despite the clean-shutdown file.
                    if directory.clean_shutdown().is_some() {
                        closed_at.insert(name.clone(), Recovery::default());
                    }
                }
                let _ = reply.send(write_all(&directory, &mut table).await);
            }
            Some(Note::Close { epoch, reply }) => {
                let closed = if fences.is_fenced() {
                    Ok(false)
                } else {
                    let today = calendar.read(rt.now(), Timestamp(rt.wall_ms()));
                    close(directory, &mut table, &closed_at, epoch, today).await
                };
                let closed = closed.unwrap_or_else(|error| {
                    warn!(%error, "the clean-shutdown file is not written");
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
    fences: &Fences,
    directory: &mut Directory<R::Disk>,
    name: &PartitionName,
) {
    if !fences.is_fenced()
        && let Err(error) = directory.recovered(name).await
    {
        judge(rt, fences, &error);
    }
}

/// Handles an error of a background write. A full disk is tolerated; any other error fails the log directory.
fn judge<R: Runtime>(rt: &R, fences: &Fences, error: &DiskError) {
    if error.kind != DiskErrorKind::NoSpace && fences.fence(Fence::WriteFailed) {
        rt.observe(Event::Fenced(Fence::WriteFailed));
    }
}

/// The error for a durable update after a log directory failure. It stops the caller from changing a log,
/// which would then disagree with the checkpoints.
fn refused() -> DiskError {
    let detail = "the data directory is fenced".to_owned();
    DiskError { kind: DiskErrorKind::Io, op: "write", path: PathBuf::new(), detail }
}

async fn write<D: Disk>(directory: &Directory<D>, table: &mut Table) -> Result<(), DiskError> {
    directory.write_recovery_points(&table.recovery_points).await?;
    directory.write_log_starts(&table.log_starts).await?;
    if table.cleaned_changed {
        directory.write_cleaned(&table.cleaned).await?;
        table.cleaned_changed = false;
    }
    if table.high_watermark_cut {
        directory.write_high_watermarks(&table.high_watermarks).await?;
        table.high_watermark_cut = false;
    }
    Ok(())
}

/// Writes the checkpoints and the current time.
async fn write_at<D: Disk>(
    directory: &Directory<D>,
    table: &mut Table,
    today: Timestamp,
) -> Result<(), DiskError> {
    write(directory, table).await?;
    directory.write_time(today).await
}

/// Also writes the high watermarks, so that a removed log's entry cannot apply to the next log of that name.
async fn write_all<D: Disk>(directory: &Directory<D>, table: &mut Table) -> Result<(), DiskError> {
    write(directory, table).await?;
    directory.write_high_watermarks(&table.high_watermarks).await
}

async fn close<D: Disk>(
    directory: Directory<D>,
    table: &mut Table,
    closed_at: &BTreeMap<PartitionName, Recovery>,
    epoch: BrokerEpoch,
    today: Timestamp,
) -> Result<bool, DiskError> {
    write_all(&directory, table).await?;
    directory.write_time(today).await?;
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
