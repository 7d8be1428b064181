//! The checkpoint task: applies the messages from its handles, and decides when to write each file.

use super::progress::RecoveryProgress;
use super::saved_clock::SavedClock;
use super::table::CheckpointTable;
use super::{
    CheckpointMessage, CheckpointedState, ClosedLog, DirectoryAge, DurableUpdate, INBOX_MAX, LifecycleFact,
    LogOffsets, next_high_watermarks,
};
use crate::dir_failure::{LogDirFailure, dir_failed_error};
use log::{ClockJump, Directory, PartitionName, Recovery};
use model::time::Duration;
use model::{BrokerEpoch, Instant, Offset, RetentionClock, Timestamp};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::{SetOnce, mpsc, oneshot};
use tracing::warn;

/// How often changed recovery points are written: Kafka's `log.flush.offset.checkpoint.interval.ms`.
const WRITE_INTERVAL: Duration = Duration::from_secs(60);

/// How often the time is written while a jump of the clock is unconfirmed. A process that lives until its
/// first retention check has then shortened the wait.
const CLOCK_INTERVAL: Duration = Duration::from_secs(10);

/// Delay of a requested early write, so that one write serves all shards that request it.
const WRITE_SOON: Duration = Duration::from_millis(10);
/// The pause between two writes for truncations. After a change of leader, many logs request one within a
/// short time, and each write takes several fsyncs.
const TRUNCATIONS_PAUSE: Duration = Duration::from_millis(50);

/// Time for which the write of the high watermarks waits for the shards. Later values wait for the next one.
const SHARDS_LATE_MAX: Duration = Duration::from_millis(200);

/// Minimum time from the end of a write to a requested early write.
const PAUSE_MIN: Duration = Duration::from_millis(50);

/// The pause for each log, because every write lists all of them.
const PAUSE_PER_LOG: Duration = Duration::from_micros(100);

const NO_RECOVERY_POINTS: &str = "cannot write the recovery points; the next recovery will take longer";

pub(super) struct CheckpointTask<R: Runtime> {
    rt: R,
    directory: Directory<R::Disk>,
    dir_failure: LogDirFailure,
    clock: SavedClock,
    age: DirectoryAge,
    /// When to write the time; `None` without an unconfirmed jump.
    clock_at: Option<Instant>,
    table: CheckpointTable,
    /// Recovery state of closed logs that may be reopened. At most one entry for each log.
    closed_at: BTreeMap<PartitionName, Recovery>,
    /// The callers that wait for the next write of the table. Size limit: the capacity of the inbox.
    waiting: Vec<oneshot::Sender<Result<(), DiskError>>>,
    /// The messages handled since the first of them arrived.
    handled: usize,
    progress: RecoveryProgress,
    /// Whether the table has changes for the periodic write at `next_write`.
    changed: bool,
    next_write: Instant,
    /// When to write the recovery points early, if a shard has requested it.
    early_write: Option<Instant>,
    /// The earliest time of a requested early write.
    pause_until: Instant,
    /// The earliest time of the write for the waiting callers.
    waiting_until: Instant,
    high_watermarks_every: Duration,
    /// When to write the high watermarks; `None` while they are unchanged.
    high_watermarks_at: Option<Instant>,
}

impl<R: Runtime> CheckpointTask<R> {
    pub(super) fn new(
        rt: R,
        directory: Directory<R::Disk>,
        dir_failure: LogDirFailure,
        high_watermarks_every: Duration,
        retention_clock: RetentionClock,
    ) -> CheckpointTask<R> {
        // A directory without a saved time has only been formatted.
        let logs = directory.last_time().map_or(0, |_| directory.logs_to_recover());
        let down_ms = directory.last_time().map_or(0, |last| rt.wall_ms().saturating_sub(last.0));
        let downtime = Duration::from_millis(down_ms.try_into().unwrap_or(0));
        CheckpointTask {
            age: DirectoryAge { is_rolled_back: false, downtime },
            progress: RecoveryProgress::start(logs, rt.now()),
            clock: SavedClock::resume(retention_clock, directory.last_jump(), rt.now()),
            rt,
            table: CheckpointTable::of(&directory),
            directory,
            dir_failure,
            clock_at: None,
            closed_at: BTreeMap::new(),
            waiting: Vec::new(),
            handled: 0,
            changed: false,
            next_write: Instant::default(),
            early_write: None,
            pause_until: Instant::default(),
            waiting_until: Instant::default(),
            high_watermarks_every,
            high_watermarks_at: None,
        }
    }

    /// Runs until the broker closes the directory or drops all handles.
    pub(super) async fn run(
        mut self,
        mut inbox: mpsc::Receiver<CheckpointMessage>,
        marked_unclean: Arc<SetOnce<()>>,
    ) {
        self.next_write = self.rt.now() + WRITE_INTERVAL;
        self.read_clock();
        self.write_first_time().await;
        let (epoch, reply) = loop {
            let high_watermarks_at = self.high_watermarks_at.unwrap_or_default();
            let early_write = self.early_write.unwrap_or_default();
            let clock_at = self.clock_at.unwrap_or_default();
            tokio::select! { biased;
                why = self.dir_failure.wait(), if !marked_unclean.initialized() => {
                    self.mark_unclean(why).await;
                    let _ = marked_unclean.set(());
                }
                message = inbox.recv() => match message {
                    Some(CheckpointMessage::Close { epoch, reply }) => break (epoch, reply),
                    Some(message) => self.apply(message).await,
                    None => return,
                },
                () = self.rt.sleep_until(self.waiting_until), if !self.waiting.is_empty() => {}
                () = self.rt.sleep_until(self.next_write), if self.changed => self.write_changes().await,
                () = self.rt.sleep_until(early_write), if self.early_write.is_some() => self.write_early().await,
                () = self.rt.sleep_until(high_watermarks_at), if self.high_watermarks_at.is_some() => {
                    self.write_high_watermarks().await;
                }
                () = self.rt.sleep_until(clock_at), if self.clock_at.is_some() => self.write_clock().await,
            }
            self.handled += usize::from(!self.waiting.is_empty());
            if (inbox.is_empty() && self.rt.now() >= self.waiting_until) || self.handled >= INBOX_MAX {
                self.write_for_waiting().await;
            }
        };
        self.write_for_waiting().await;
        let closed = self.close(epoch).await.unwrap_or_else(|error| {
            warn!(%error, "cannot write the clean-shutdown file; the next start will run recovery");
            false
        });
        let _ = reply.send(closed);
    }

    async fn apply(&mut self, message: CheckpointMessage) {
        match message {
            CheckpointMessage::LogOffsets(points) => self.record(points).await,
            CheckpointMessage::Closed(points) => self.record_closed(points),
            CheckpointMessage::WriteSoon => {
                self.early_write.get_or_insert(self.pause_until.max(self.rt.now() + WRITE_SOON));
            }
            CheckpointMessage::HighWatermarks(offsets) => {
                self.table.high_watermarks.extend(offsets);
                let before = Instant(self.rt.now().0.saturating_sub(SHARDS_LATE_MAX.as_nanos() as u64));
                let sent_at = next_high_watermarks(before, self.high_watermarks_every);
                self.high_watermarks_at.get_or_insert(sent_at + SHARDS_LATE_MAX);
            }
            CheckpointMessage::Cleaned(name, to) => {
                self.table.cleaned.insert(name, to);
                (self.table.cleaned_changed, self.changed) = (true, true);
            }
            CheckpointMessage::ForgetCleaned { name, reply } => {
                self.table.remove_cleaned(&name);
                self.waiting.push(reply);
            }
            CheckpointMessage::Lifecycle { fact, reply } => {
                self.write_fact(fact).await;
                let _ = reply.send(());
            }
            CheckpointMessage::Durably { update, reply } => self.record_durably(update, reply),
            CheckpointMessage::Starts { offsets, reply } => {
                let _ = reply.send(self.record_log_starts(offsets).await);
            }
            CheckpointMessage::CheckpointedState { name, reply } => {
                let _ = reply.send(self.checkpointed_state(&name));
            }
            CheckpointMessage::Remove { names, reply } => {
                let _ = reply.send(self.remove(&names).await);
            }
            CheckpointMessage::Adopt { name, log, reply } => drop(reply.send(self.adopt(name, log).await)),
            CheckpointMessage::Names(reply) => drop(reply.send(self.table.names())),
            CheckpointMessage::SkipRecovery(names) => {
                for name in &names {
                    self.mark_recovered(name).await;
                }
            }
            CheckpointMessage::Close { .. } => unreachable!("`run` handles it"),
        }
    }

    async fn record(&mut self, points: LogOffsets) {
        self.mark_recovered(&points.name).await;
        if !self.changed {
            self.next_write = self.rt.now() + WRITE_INTERVAL;
        }
        self.changed = true;
        self.table.record(points);
    }

    fn record_closed(&mut self, points: LogOffsets) {
        let LogOffsets { name, recovery_point, log_start } = points.clone();
        let clean_to = self.table.cleaned.get(&name).copied().unwrap_or(Offset::ZERO);
        let at = Recovery { clean: true, recovery_point, log_start, clean_to, ..Recovery::default() };
        self.closed_at.insert(name, at);
        // Include it in the periodic write, so that the next start has less to recover.
        self.changed = true;
        self.table.record(points);
    }

    /// Replies at once if the files need no change.
    fn record_durably(
        &mut self,
        (points, truncate_to): DurableUpdate,
        reply: oneshot::Sender<Result<(), DiskError>>,
    ) {
        let name = points.name.clone();
        self.table.remove_cleaned(&name);
        if let Some(to) = truncate_to {
            assert!(
                points.recovery_point <= to,
                "the checkpoint would be beyond the log end {to}: {points:?}"
            );
            self.table.truncate(&name, to);
        }
        self.table.record(points);
        if self.dir_failure.has_failed() || self.table.needs_write(&name) {
            self.waiting.push(reply);
            if truncate_to.is_none() {
                self.waiting_until = Instant::default();
            }
        } else {
            let _ = reply.send(Ok(()));
        }
    }

    /// Writes the table once for all waiting callers.
    async fn write_for_waiting(&mut self) {
        if self.waiting.is_empty() {
            return;
        }
        let written = self.dir_failure.unless_failed(self.table.write(&self.directory)).await;
        assert!(written.is_err() || self.table.is_saved(), "a caller would rely on an unsaved checkpoint");
        (self.handled, self.waiting_until) = (0, self.rt.now() + TRUNCATIONS_PAUSE);
        for reply in self.waiting.drain(..) {
            let _ = reply.send(written.clone());
        }
    }

    async fn record_log_starts(&mut self, offsets: Vec<(PartitionName, Offset)>) -> Result<(), DiskError> {
        for (name, to) in offsets {
            self.table.set_log_start(name, to);
        }
        self.dir_failure.unless_failed(self.directory.write_log_starts(&self.table.log_starts)).await
    }

    fn checkpointed_state(&mut self, name: &PartitionName) -> CheckpointedState {
        let mut recovery = self.closed_at.get(name).copied().unwrap_or_else(|| {
            let found = self.directory.recovery(name);
            // The clean-shutdown file covers neither a new log nor the remains of a removed one.
            Recovery { clean: found.clean && self.directory.has_checkpoint(name), ..found }
        });
        // An earlier attempt to open the log may have lowered it.
        if let Some(current) = self.table.recovery_points.get(name) {
            recovery.recovery_point = recovery.recovery_point.min(*current);
        }
        let high_watermark = self.table.high_watermarks.get(name).copied().unwrap_or(Offset::ZERO);
        let has_log_start = self.directory.log_starts().contains_key(name);
        let age = if self.closed_at.contains_key(name) { DirectoryAge::default() } else { self.age };
        let last_log_start = self.table.log_starts.get(name).copied().unwrap_or(Offset::ZERO);
        let journal = self.directory.journal();
        CheckpointedState { recovery, has_log_start, last_log_start, high_watermark, journal, age }
    }

    async fn remove(&mut self, names: &[PartitionName]) -> Result<(), DiskError> {
        for name in names {
            self.table.remove(name);
            self.directory.discard_checkpoints(name);
            self.closed_at.remove(name);
        }
        self.dir_failure.unless_failed(self.table.write_all(&self.directory)).await
    }

    async fn adopt(&mut self, name: PartitionName, log: ClosedLog) -> Result<(), DiskError> {
        self.directory.discard_checkpoints(&name);
        self.table.replace(name.clone(), log);
        self.closed_at.insert(name, log.recovery);
        self.dir_failure.unless_failed(self.table.write_all(&self.directory)).await
    }

    /// Saves the time if the directory has none. Otherwise the next start would accept any wall clock.
    async fn write_first_time(&mut self) {
        if self.directory.last_time().is_none() {
            let written = self.directory.write_clock(Timestamp(self.rt.wall_ms()), None).await;
            self.check(written, "cannot save the time; the next start may not detect a wrong clock");
        }
    }

    async fn write_clock(&mut self) {
        let (time, jump) = self.read_clock();
        let written = self.dir_failure.unless_failed(self.directory.write_clock(time, jump)).await;
        self.check(written, "cannot save the time; a restart may delay time-based retention");
    }

    /// The periodic write of the checkpoints and the current time.
    async fn write_changes(&mut self) {
        self.changed = false;
        self.next_write = self.rt.now() + WRITE_INTERVAL;
        let (time, jump) = self.read_clock();
        let write = async {
            self.table.write(&self.directory).await?;
            self.directory.write_clock(time, jump).await
        };
        let written = self.dir_failure.unless_failed(write).await;
        self.check(written, NO_RECOVERY_POINTS);
    }

    async fn write_early(&mut self) {
        self.early_write = None;
        let written = self.dir_failure.unless_failed(self.table.write_raised(&self.directory)).await;
        self.check(written, NO_RECOVERY_POINTS);
        self.pause_until = self.rt.now() + pause(self.table.recovery_points.len());
    }

    async fn write_high_watermarks(&mut self) {
        self.high_watermarks_at = None;
        let write = self.directory.write_high_watermarks(&self.table.high_watermarks);
        let written = self.dir_failure.unless_failed(write).await;
        self.check(written, "cannot write the high watermarks; they will be stale after a restart");
    }

    async fn write_fact(&mut self, fact: LifecycleFact) {
        let write = async {
            match fact {
                LifecycleFact::Boot { boot, incarnation } => {
                    self.directory.write_boot(&boot, incarnation, None).await
                }
                LifecycleFact::Registering(pending) => self.directory.record_registering(pending).await,
                LifecycleFact::Registered { incarnation, epoch, last_online } => {
                    self.directory.record_registered(incarnation, epoch, last_online).await
                }
                LifecycleFact::RolledBack => {
                    self.age.is_rolled_back = true;
                    self.directory.record_rollback().await
                }
                LifecycleFact::Reported => self.directory.record_reported().await,
            }
        };
        let written = self.dir_failure.unless_failed(write).await;
        self.check(written, "cannot write a marker file; the next start may count as one after a power loss");
    }

    /// Records that the log of `name` has been opened or removed, which may write a marker file. Until there
    /// is space for that file, the next start treats corruption as torn writes, as after a power loss.
    async fn mark_recovered(&mut self, name: &PartitionName) {
        if let Err(error) = self.dir_failure.unless_failed(self.directory.recovered(name)).await {
            self.handle_write_error(&error);
        }
        self.progress.update(self.directory.logs_to_recover(), self.rt.now());
    }

    /// Removes the boot marker after an I/O error: the page cache may have lost written data, so the next
    /// start must not trust it. Other failures leave the same state as a kill. The next start must know that,
    /// or it would truncate at any corruption.
    async fn mark_unclean(&mut self, why: OfflineReason) {
        if matches!(why, OfflineReason::SyncFailed | OfflineReason::WriteFailed | OfflineReason::Unreadable)
            && let Err(error) = self.directory.remove_boot_file().await
        {
            warn!(%error, "cannot remove the boot marker; the next start may report torn writes as \
             corruption");
        }
    }

    /// Writes all checkpoints, and then the clean-shutdown file if no log needs recovery. Returns whether it
    /// wrote that file.
    async fn close(mut self, epoch: BrokerEpoch) -> Result<bool, DiskError> {
        if self.dir_failure.has_failed() {
            return Ok(false);
        }
        let (time, jump) = self.read_clock();
        self.table.write_all(&self.directory).await?;
        self.directory.write_clock(time, jump).await?;
        if !self.directory.journal().is_empty() {
            // A log that was never opened may need it.
            return Ok(false);
        }
        if epoch.0 < 0 && self.directory.clean_shutdown().is_none() {
            // A controller-only node opens only the metadata log. Logs that a broker left here may still
            // need recovery.
            let unopened = |name: &PartitionName| !self.closed_at.contains_key(name);
            if self.directory.partitions().await?.iter().any(unopened) {
                return Ok(false);
            }
        }
        assert!(self.table.is_saved(), "the clean-shutdown file would cover outdated checkpoints");
        self.directory.close(epoch).await?;
        Ok(true)
    }

    /// Also schedules the next write of the time, if there is a jump.
    fn read_clock(&mut self) -> (Timestamp, Option<ClockJump>) {
        let (time, jump) = self.clock.read(self.rt.now(), Timestamp(self.rt.wall_ms()));
        self.clock_at = jump.map(|_| self.rt.now() + CLOCK_INTERVAL);
        (time, jump)
    }

    /// Handles the result of a background write. A refused one is no news.
    fn check(&self, written: Result<(), DiskError>, message: &str) {
        if let Some(error) = written.err().filter(|error| *error != dir_failed_error()) {
            warn!(%error, "{message}");
            self.handle_write_error(&error);
        }
    }

    /// Fails the log directory after an error of a background write, unless the disk is full.
    fn handle_write_error(&self, error: &DiskError) {
        if !error.is_shortage() && self.dir_failure.fail(OfflineReason::WriteFailed) {
            self.rt.report(Event::Fenced(OfflineReason::WriteFailed));
        }
    }
}

/// The pause after an early write. It does not depend on the write's duration: on a busy disk an fsync is
/// slow, and that is when the most data waits for a recovery point.
fn pause(logs: usize) -> Duration {
    (PAUSE_PER_LOG * u32::try_from(logs).unwrap_or(u32::MAX)).max(PAUSE_MIN)
}

#[cfg(test)]
#[path = "task_test.rs"]
mod tests;
