//! The task that owns the log directory's write-ahead journal (`log::JournalWriter`).
//!
//! Shards send tickets at any time. Each round writes all waiting tickets as one frame and fsyncs it, so the
//! number of fsyncs depends on neither the partitions nor the shards. Another task writes the manifest and
//! prepares the next file meanwhile, so that a round waits for one fsync. Rounds can overlap, and end in
//! their order.
//!
//! The journal is only a faster way to durability. While it has its maximum size or the disk is full, it
//! declines tickets, and the shards fsync the segments. It gives up its disk space when the disk is full, and
//! all but one small file when it is idle.

use super::device::Device;
use super::dir_failure::LogDirFailure;
use super::disk_space::DiskSpaceMonitor;
use super::disk_stall::{REPORT_INTERVAL, StallWatch};
use super::journal_rounds::{Round, RoundsInFlight, Write, WrittenRound};
use crate::deadline_timer::DeadlineTimer;
use log::{JournalDone, JournalTicket, JournalUpkeep, JournalWriter, UpkeepDone};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{Instant, PartitionKey};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use scheduler::{JOURNAL_FILES, JournalStatus, Linger};
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::error;

/// Time without a write after which unneeded files are removed.
const IDLE_AFTER: Duration = Duration::from_secs(10);
/// Interval between updates of the manifest and checks for unneeded files. After a write has found no space,
/// tickets are declined for twice as long.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);

/// The precision of timers. If a device is so fast that a round waits for less, the next append or the end of
/// a write starts it instead.
const TIMER_PRECISION: Duration = Duration::from_millis(1);

/// The results of one request. After an error the log directory has failed.
pub type JournalOutcome = Result<Vec<(PartitionKey, JournalDone)>, DiskError>;

/// A handle to the task. Cheap to clone.
#[derive(Clone)]
pub struct Journal {
    /// Size limit: each shard limits the bytes of its outstanding tickets.
    requests: mpsc::UnboundedSender<Request>,
    status: Arc<SharedStatus>,
    /// The status when `changed` last returned.
    seen: JournalStatus,
    file_bytes: u64,
}

/// The status and its notification. tokio's `watch` wakes its receivers in a random order, which a simulation
/// cannot replay.
struct SharedStatus {
    current: Snapshot<JournalStatus>,
    changed: Notify,
}

impl SharedStatus {
    fn publish(&self, status: JournalStatus) {
        let before = *self.current.load();
        assert!(before.next_file <= status.next_file, "{status:?} follows {before:?}");
        assert!(
            (before.release_below..=status.next_file).contains(&status.release_below),
            "{status:?} follows {before:?}"
        );
        if before != status {
            self.current.publish(status);
            self.changed.notify_waiters();
        }
    }
}

enum Request {
    Write(Write),
    Close(oneshot::Sender<bool>),
}

/// The disk's monitors.
pub struct DiskHealth {
    /// Set after an I/O error.
    pub failure: LogDirFailure,
    /// Whether the disk is full.
    pub space: DiskSpaceMonitor,
    /// Reports overdue fsyncs.
    pub stall: StallWatch,
}

impl Journal {
    /// Starts the task. Its files have numbers from `first_file` on.
    pub fn start<R: Runtime>(
        rt: &R,
        disk: R::Disk,
        first_file: u64,
        settings: &BrokerSettings,
        health: DiskHealth,
    ) -> Journal {
        let (requests, inbox) = mpsc::unbounded_channel();
        let seen = JournalStatus { next_file: first_file, ..JournalStatus::default() };
        let status = Arc::new(SharedStatus { current: Snapshot::new(seen), changed: Notify::new() });
        let file_bytes = settings.journal_bytes.div_ceil(JOURNAL_FILES);
        let device = Device::attach(rt, disk.clone());
        let writer = JournalWriter::new(disk, first_file, file_bytes, JOURNAL_FILES as usize);
        let task = JournalTask {
            rt: rt.clone(),
            is_enabled: file_bytes > 0,
            writer,
            health,
            status: status.clone(),
            declines_until: None,
            upkeep: None,
            linger: Linger::new(Duration::from_millis(settings.journal_linger_ms()), rt.now()),
            device,
            written_at: rt.now(),
            next: Round::default(),
            in_flight: RoundsInFlight::default(),
        };
        rt.spawn_detached("journal", rt.inline(task.run(inbox)));
        Journal { requests, status, seen, file_bytes }
    }

    /// The size of one file; 0 if the journal is turned off.
    pub fn file_bytes(&self) -> u64 {
        self.file_bytes
    }

    /// Queues tickets. The outcomes of one sender arrive in the order of its requests.
    pub fn write(
        &self,
        keys: Vec<PartitionKey>,
        tickets: Vec<JournalTicket>,
        reply: mpsc::UnboundedSender<JournalOutcome>,
    ) {
        assert_eq!(keys.len(), tickets.len(), "each ticket needs the key of its log");
        // The task ends only after the shards have stopped.
        let _ = self.requests.send(Request::Write(Write { keys, tickets, reply }));
    }

    /// The current status.
    pub fn status(&self) -> JournalStatus {
        *self.status.current.load()
    }

    /// Waits until the status changes. Cancel-safe.
    pub async fn changed(&mut self) {
        let changed = self.status.changed.notified();
        if *self.status.current.load() == self.seen {
            changed.await;
        }
        self.seen = *self.status.current.load();
    }

    /// Removes all files, after every log was closed cleanly. Returns whether that succeeded.
    pub async fn close(&self) -> bool {
        let (reply, closed) = oneshot::channel();
        let _ = self.requests.send(Request::Close(reply));
        closed.await.unwrap_or(false)
    }
}

struct JournalTask<R: Runtime> {
    rt: R,
    is_enabled: bool,
    writer: JournalWriter<R::Disk>,
    health: DiskHealth,
    status: Arc<SharedStatus>,
    /// Set when a write has found no space.
    declines_until: Option<Instant>,
    linger: Linger,
    device: Device<R>,
    /// The last start or end of a round.
    written_at: Instant,
    /// The round that collects the requests.
    next: Round,
    in_flight: RoundsInFlight,
    /// The running upkeep.
    upkeep: Option<R::Task<UpkeepOutcome<R>>>,
}

type UpkeepOutcome<R> = Result<UpkeepDone<<R as Runtime>::Disk>, DiskError>;

/// Waits for the upkeep, if one is running. Cancel-safe.
async fn upkeep_outcome<R: Runtime>(
    upkeep: &mut Option<R::Task<UpkeepOutcome<R>>>,
) -> Option<UpkeepOutcome<R>> {
    let outcome = upkeep.as_mut()?.await.expect("the upkeep is never aborted");
    *upkeep = None;
    Some(outcome)
}

impl<R: Runtime> JournalTask<R> {
    async fn run(mut self, mut inbox: mpsc::UnboundedReceiver<Request>) {
        let rt = self.rt.clone();
        let (mut timer, mut stall_timer) = (DeadlineTimer::new(&rt), DeadlineTimer::new(&rt));
        let (mut check_at, mut round_timer) = (rt.now(), DeadlineTimer::new(&rt));
        let (stall, mut round_at) = (self.health.stall.clone(), None);
        self.prepare_first_file();
        loop {
            let (late_at, mut request) = (self.in_flight.late_at(), None);
            tokio::select! { biased;
                written = self.in_flight.oldest() => stall.watch(&rt, &mut stall_timer, self.end_round(written)).await,
                Some(outcome) = upkeep_outcome::<R>(&mut self.upkeep) => self.finish_upkeep(outcome),
                () = timer.until(check_at), if self.writer.takes_space() => {
                    check_at = rt.now() + CHECK_INTERVAL;
                    // The next round waits for this.
                    stall.watch(&rt, &mut stall_timer, self.check_files()).await;
                }
                () = stall_timer.until(late_at.unwrap_or_default()), if late_at.is_some() => {
                    stall.report(rt.now());
                    self.in_flight.set_late_at(rt.now() + REPORT_INTERVAL);
                }
                received = inbox.recv(), if self.next.has_room() => match received {
                    Some(received) => request = Some(received),
                    None => return,
                },
                () = round_timer.until(round_at.unwrap_or_default()), if round_at.is_some() => {}
            }
            round_at = loop {
                match request.take().or_else(|| self.next.has_room().then(|| inbox.try_recv().ok())?) {
                    Some(Request::Write(write)) => self.next.add(write, rt.now()),
                    Some(Request::Close(closed)) => {
                        self.end_rounds().await;
                        self.remove_spares(false).await;
                        let _ = closed.send(self.writer.is_empty() && !self.health.failure.has_failed());
                        return;
                    }
                    None => match self.may_begin_round(rt.now()) {
                        Ok(()) => stall.watch(&rt, &mut stall_timer, self.begin_round()).await,
                        Err(deadline) => break deadline,
                    },
                }
            };
        }
    }

    /// Updates the manifest, and removes the files that a full disk needs or an idle journal does not.
    async fn check_files(&mut self) {
        let now = self.rt.now();
        if self.health.space.must_free_space() {
            self.release_all(now);
        }
        if now >= self.written_at + CHECK_INTERVAL {
            self.publish_status();
        }
        let lacks_space = self.declines_until.is_some_and(|until| now < until + CHECK_INTERVAL);
        let is_idle = now >= self.written_at + IDLE_AFTER && self.writer.has_frames();
        // A wait for a write that hangs would delay the report of that.
        if self.in_flight.is_empty() && (lacks_space || is_idle) {
            self.remove_spares(!lacks_space).await;
            self.update_zeroing();
            self.prepare_first_file();
        }
        self.start_upkeep(true);
    }

    /// Whether the next round may begin. If not, returns when it may, unless it waits for a request or a
    /// write.
    fn may_begin_round(&mut self, now: Instant) -> Result<(), Option<Instant>> {
        let (tickets, bytes) = (self.next.tickets().len(), self.next.bytes());
        if tickets == 0 {
            return Err(None);
        }
        if !self.in_flight.is_empty() {
            // A round that the journal declines must end in its order too.
            if self.declines(now) || !self.writer.may_overlap(tickets, bytes) {
                return Err(None);
            }
            // A further write would only join the device's queue, and a later round is larger.
            let device = self.device.load();
            if device.is_congested() {
                return Err(None);
            }
            let latency = device.latency();
            if let Some(deadline) = self.linger.overlap_deadline(bytes, latency, now) {
                return Err((latency > 2 * TIMER_PRECISION).then_some(deadline));
            }
        }
        let Some(deadline) = self.linger.deadline(bytes, now) else { return Ok(()) };
        self.next.begin_waiting(now);
        Err(Some(deadline))
    }

    fn declines(&self, now: Instant) -> bool {
        self.declines_until.is_some_and(|until| now < until)
            || self.health.space.must_free_space()
            || self.health.failure.has_failed()
    }

    async fn begin_round(&mut self) {
        let round = std::mem::take(&mut self.next);
        self.linger.round_began(round.bytes(), round.wait(), self.rt.now());
        if !self.writer.has_file() {
            self.writer.set_zeroing(false);
            if let Some(outcome) = upkeep_outcome::<R>(&mut self.upkeep).await {
                self.finish_upkeep(outcome);
            }
        }
        let began = self.rt.now();
        self.written_at = began;
        if self.in_flight.is_empty() && self.declines(began) {
            round.reply(Ok(false));
            return self.start_upkeep(false);
        }
        match self.writer.place(round.tickets(), || self.rt.draw()).await {
            Ok(Some(write)) => self.in_flight.push(round, write, began, self.health.stall.late_at(began)),
            declined => {
                self.end_rounds().await;
                self.reply(round, declined.map(|_| false));
            }
        }
    }

    async fn end_round(&mut self, WrittenRound { round, began, result }: WrittenRound) {
        let written = self.writer.complete(round.tickets(), result).await;
        // Unlike the estimate, this time includes the waits for the CPU.
        if written == Ok(true) && self.device.load().is_delayed(self.rt.now().since(began)) {
            self.linger.round_was_delayed();
        }
        self.reply(round, written);
    }

    async fn end_rounds(&mut self) {
        while !self.in_flight.is_empty() {
            let written = self.in_flight.oldest().await;
            self.end_round(written).await;
        }
    }

    fn reply(&mut self, round: Round, written: Result<bool, DiskError>) {
        match &written {
            Ok(true) => self.publish_status(),
            Ok(false) => self.release_all(self.rt.now()),
            Err(error) => self.fail(error, OfflineReason::SyncFailed),
        }
        round.reply(written);
        self.written_at = self.rt.now();
        self.start_upkeep(false);
    }

    fn publish_status(&self) {
        let (device, before) = (self.device.load(), *self.status.current.load());
        // The estimate changes with each write, and each new status wakes the shards.
        let has_moved = device.latency().abs_diff(before.latency) > before.latency / 32;
        self.status.publish(JournalStatus {
            next_file: self.writer.next_number(),
            release_below: before.release_below,
            lacks_bandwidth: device.lacks_bandwidth(),
            latency: if has_moved { device.latency() } else { before.latency },
        });
    }

    /// Zeros are a third write of each byte, which pays only for small frames and needs free space.
    fn update_zeroing(&mut self) {
        let has_space = self.declines_until.is_none_or(|until| self.rt.now() >= until + CHECK_INTERVAL);
        self.writer.set_zeroing(has_space && !self.device.load().has_large_writes());
    }

    /// Asks the shards to fsync all logs that need the journal, and declines tickets meanwhile.
    fn release_all(&mut self, now: Instant) {
        self.declines_until = Some(now + 2 * CHECK_INTERVAL);
        let (next_file, latency) = (self.writer.next_number(), self.status.current.load().latency);
        self.status.publish(JournalStatus {
            next_file,
            release_below: next_file,
            lacks_bandwidth: false,
            latency,
        });
    }

    /// With `keeps_next`, the prepared file stays while another one does. A rare record would otherwise cost
    /// a file of zeros each time.
    async fn remove_spares(&mut self, keeps_next: bool) {
        self.writer.set_zeroing(false);
        if let Some(outcome) = upkeep_outcome::<R>(&mut self.upkeep).await {
            self.finish_upkeep(outcome);
        }
        // After a failure, a log that was dropped may still need its entries.
        while !self.health.failure.has_failed() {
            let removed = match keeps_next && self.writer.has_frames() {
                true => self.writer.remove_oldest().await,
                false => self.writer.remove_spare().await,
            };
            match removed {
                Ok(true) => {}
                Ok(false) => return,
                Err(error) => self.fail(&error, OfflineReason::WriteFailed),
            }
        }
    }

    fn start_upkeep(&mut self, is_manifest_due: bool) {
        self.update_zeroing();
        let may_grow = self.may_grow();
        self.spawn_upkeep(|writer, rt| writer.begin_upkeep(is_manifest_due, may_grow, || rt.draw()));
    }

    /// Creates a file if the journal has none. It takes no space until the node has had a record.
    fn prepare_first_file(&mut self) {
        if self.is_enabled {
            self.spawn_upkeep(|writer, rt| writer.begin_first_file(|| rt.draw()));
        }
    }

    fn spawn_upkeep(
        &mut self,
        plan: impl FnOnce(&mut JournalWriter<R::Disk>, &R) -> Option<JournalUpkeep<R::Disk>>,
    ) {
        if !self.health.failure.has_failed()
            && let Some(upkeep) = plan(&mut self.writer, &self.rt)
        {
            assert!(self.upkeep.is_none(), "two upkeeps run at once");
            self.upkeep = Some(self.rt.spawn("journal upkeep", upkeep.run()));
        }
    }

    /// Whether a next file is worth its space: not while the journal is idle or gives up its files.
    fn may_grow(&self) -> bool {
        let now = self.rt.now();
        now < self.written_at + CHECK_INTERVAL && self.declines_until.is_none_or(|until| now >= until)
    }

    fn finish_upkeep(&mut self, outcome: UpkeepOutcome<R>) {
        match outcome.map(|done| self.writer.finish_upkeep(done)) {
            Ok(true) => {}
            Ok(false) => self.release_all(self.rt.now()),
            Err(error) => self.fail(&error, OfflineReason::WriteFailed),
        }
    }

    fn fail(&self, error: &DiskError, why: OfflineReason) {
        error!(%error, "the journal has failed");
        if self.health.failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
    }
}
