//! The task that owns the data directory's own files: recovery points, log starts, how far logs are clean, high watermarks, what time it
//! is, the clean-shutdown file.
//!
//! High watermarks are written down so that after a restart of everything readers get what was committed before all replicas
//! are back. They lag behind, which harms nobody: a partition's watermark is at least as high. Where a log is cut below its own, the lower
//! one is durable before that: what is written there later would be taken for committed after a crash.
//!
//! Recovery points only save work at the next start, so they are written now and then, and a note that finds
//! the inbox full comes again later. What the files said at the start is kept for logs that nobody has opened. The clean-shutdown
//! file is different: it vouches for every log, and is written once, after all of them have been closed. Behind a
//! raised fence nothing is written, and what can't be written raises it, unless the disk is full.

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

/// Notes that may wait to be taken down.
const INBOX_MAX: usize = 4096;
/// How often changed recovery points are written: Kafka's `log.flush.offset.checkpoint.interval.ms`.
const WRITE_EVERY: Duration = Duration::from_secs(60);

/// How long what is to be written out of turn waits, so that it is written once for all shards that ask.
const WRITE_SOON: Duration = Duration::from_millis(50);

/// A handle to the task. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Checkpoints {
    notes: mpsc::Sender<Note>,
    /// As it was when the task started.
    calendar: Calendar,
    /// Behind a raised fence: nothing vouches for the replicas any more, or it can't be helped.
    distrusted: Arc<SetOnce<()>>,
}

/// How far one log needs no recovery, and where it begins.
#[derive(Clone, Debug)]
pub struct Points {
    /// Whose.
    pub name: PartitionName,
    /// Everything below is in stable storage.
    pub recovery_point: Offset,
    /// The first offset.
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

/// What is known of a log that is not open.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Known {
    /// How it is to be recovered.
    pub recovery: Recovery,
    /// Records below were committed; the log may end before that.
    pub high_watermark: Offset,
}

/// What the files are to say: one entry for each log ever noted.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Table {
    recovery_points: OffsetCheckpoint,
    log_starts: OffsetCheckpoint,
    /// Of logs that have been compacted.
    cleaned: OffsetCheckpoint,
    /// Whether their file says something else.
    cleaned_changed: bool,
    high_watermarks: OffsetCheckpoint,
    /// Whether their file has one that is too high.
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

    /// Nothing is left of a log from `to` on, whatever was committed.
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

    /// By what time to judge what is too old: to begin with, whenever that is.
    pub fn calendar(&self) -> Calendar {
        self.calendar
    }

    /// What is known of the log of `name`, which is not open: by what was on disk when the process started, or by where it
    /// was closed since.
    pub async fn known(&self, name: PartitionName) -> Known {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Known { name, reply }).await.is_err() {
            return Known::default();
        }
        answer.await.unwrap_or_default()
    }

    /// Nothing is known any more of the logs of `names`, none of which is open: durably, when this returns.
    pub async fn forget(&self, names: Vec<PartitionName>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Forget { names, reply }).await.is_err() {
            return Ok(());
        }
        // Without an answer the broker is at its end, and nothing is opened any more.
        answer.await.unwrap_or(Ok(()))
    }

    /// Takes down that the broker is about to register as `incarnation`, in this run of the machine's kernel, with the
    /// replicas that were left whole under the epoch `found`: before it does, when this returns. A node that is no broker says so when it
    /// has opened its log, which the next start knows then for what a kill has left.
    pub async fn note_registering(&self, boot: String, incarnation: Uuid, found: Option<BrokerEpoch>) {
        let (reply, answer) = oneshot::channel();
        let _ = self.notes.send(Note::Registering { boot, incarnation, found, reply }).await;
        let _ = answer.await;
    }

    /// Waits, behind a raised fence, until the next start does not take the replicas for whole any more.
    pub async fn distrusted(&self) {
        self.distrusted.wait().await;
    }

    /// Takes down how far partitions are committed, if there is room.
    pub fn note_high_watermarks(&self, of: Vec<(PartitionName, Offset)>) {
        // What is lost here is noted again when it has grown.
        let _ = self.notes.try_send(Note::HighWatermarks(of));
    }

    /// Takes a log's points down, if there is room. Whether there was: without them the next recovery takes longer, and may take damage
    /// for what a power cut has torn.
    pub fn note(&self, points: Points) -> bool {
        self.notes.try_send(Note::Points(points)).is_ok()
    }

    /// Has the points that were taken down written soon, if there is room.
    pub fn hasten(&self) {
        // Who has asked in vain asks again when it has synced as much once more.
        let _ = self.notes.try_send(Note::Hasten);
    }

    /// Takes down up to where a log is clean, if there is room.
    pub fn note_cleaned(&self, name: PartitionName, to: Offset) {
        // What is lost here is cleaned once more.
        let _ = self.notes.try_send(Note::Cleaned(name, to));
    }

    /// Takes the points down of a log that is about to be cut at `to`, and that nothing of it is clean, nor committed from there on:
    /// durably, when this returns. After an error, as behind a raised fence, the log has to stay as it is.
    pub async fn note_cut(&self, points: Points, to: Offset) -> Result<(), DiskError> {
        self.durably(points, Some(to)).await
    }

    /// Takes a log's points down, and that nothing of it is clean: durably, when this returns. For one that has no high watermark here.
    pub async fn note_durably(&self, points: Points) -> Result<(), DiskError> {
        self.durably(points, None).await
    }

    async fn durably(&self, points: Points, cut_to: Option<Offset>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Durably { points, cut_to, reply }).await.is_err() {
            return Ok(());
        }
        // Without an answer the broker is at its end, and nothing is written any more.
        answer.await.unwrap_or(Ok(()))
    }

    /// Takes down where logs are to begin: durably, when this returns.
    pub async fn note_starts(&self, of: Vec<(PartitionName, Offset)>) -> Result<(), DiskError> {
        let (reply, answer) = oneshot::channel();
        if self.notes.send(Note::Starts { of, reply }).await.is_err() {
            return Ok(());
        }
        // As above.
        answer.await.unwrap_or(Ok(()))
    }

    /// Takes a closed log's points down for certain.
    pub async fn note_closed(&self, points: Points) {
        let _ = self.notes.send(Note::Closed(points)).await;
    }

    /// Writes everything, then the clean-shutdown file. Every log must have been closed without an error. True
    /// when all of it was written; otherwise the next start recovers.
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
    // Where logs were closed that may be opened again. One entry for each at most.
    let mut closed_at: BTreeMap<PartitionName, Recovery> = BTreeMap::new();
    let mut changed = false;
    let mut next_write = rt.now() + WRITE_EVERY;
    // When high watermarks are to be written; none while nothing has changed.
    let mut high_watermarks_at = None;
    loop {
        let note = tokio::select! { biased;
            why = fences.fenced(), if !distrusted.initialized() => {
                // What was written may be gone from the page cache: the next start must not vouch for it. Otherwise there is what a kill leaves,
                // and a start that did not know that would cut off whatever else is damaged.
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
                // It is written now and then too: without it, less would be believed at the next start.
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
                    // What was left here of it was not closed, though the last incarnation has vouched for it.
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

/// The log of `name` is open, or gone. Until there is space for the note that it may bring about the next start takes damage for torn writes,
/// as after a power cut.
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

/// What a failure means that nobody is told of: a full disk can wait, and after any other one nothing may be written any more.
fn judge<R: Runtime>(rt: &R, fences: &Fences, error: &DiskError) {
    if error.kind != DiskErrorKind::NoSpace && fences.fence(Fence::WriteFailed) {
        rt.observe(Event::Fenced(Fence::WriteFailed));
    }
}

/// Nothing is noted behind a raised fence. Whoever asks is about to change a log: the next start would look for what is gone then.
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

/// With the time at which it is written.
async fn write_at<D: Disk>(
    directory: &Directory<D>,
    table: &mut Table,
    today: Timestamp,
) -> Result<(), DiskError> {
    write(directory, table).await?;
    directory.write_time(today).await
}

/// With high watermarks too: what is left of a log that is gone would be believed of the next one of its name.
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
        // What is no broker opens no logs but the metadata's: those that one has left here may have to be recovered yet.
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
