//! A shard: the task that owns some of the partitions, and does everything to them, one message at a time.
//!
//! The inbox is drained in batches. Produce requests that stand next to each other become one write per
//! partition; one sync round at a time covers everything appended before it began, while appends go on. So the
//! more there is to do, the more each write and each sync carries.
//!
//! ```text
//! inbox ─▶ run of produces ─▶ log.append ─▶ tail cache ─▶ lines move ─▶ answers
//!                                 └▶ dirty ─▶ sync round (another task) ─▶ lines move ─▶ answers
//! ```
//!
//! Logs are opened by other tasks too: a partition that is not open yet is answered for like one of another broker,
//! and its clients ask again.
//!
//! A full disk refuses the append and nothing else. Any other failed write, and every failed sync, fences: from
//! then on the shard answers KAFKA_STORAGE_ERROR, the process stops, and the next start recovers.

mod acking;
mod cleaning;
mod closing;
mod deletions;
mod early;
mod flushes;
mod following;
mod forgetting;
mod high_watermarks;
mod holding;
mod in_sync;
pub mod inbox;
mod lost_start;
pub mod open;
mod opening;
mod partition;
pub mod producers;
mod reading;
mod recovery_points;
mod retention;
mod serving;
mod syncs;
mod trims;

pub use partition::produce_rules;

use crate::alterations::Proposals;
use crate::checkpoints::{Checkpoints, Points};
use crate::damage::Damage;
use crate::fence::Fences;
use crate::fetcher::Wants;
use crate::full::Full;
use crate::space::Space;
use crate::stall::Stall;
use crate::tail::TailCache;
use crate::timer::Timer;
use crate::waiters::{Line, Waiters};
use acking::Acking;
use cleaning::Cleaning;
use deletions::Deleting;
use flushes::Flushes;
use forgetting::Forgetting;
use high_watermarks::Noting;
use holding::Leaving;
use inbox::{Message, Placed, Produce, ProducePart, Refused, Wake};
use log::AppendError;
use model::config::{BrokerSettings, ReplicationSettings};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, Offset, PartitionKey, Timestamp};
use opening::Openings;
use partition::{Appended, New, Partition};
use protocol::ErrorCode;
use recovery_points::Untold;
use replica::{Advance, Step};
use retention::Looks;
use runtime::{Acks, Disk, Event, Fence, Runtime};
use serving::wake_fetch;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use syncs::{Outcome, Syncs};
use tokio::sync::mpsc;
use tracing::{error, warn};
use trims::Trims;

/// Messages that may wait in a shard's inbox; whoever brings one more waits.
pub const INBOX_MAX: usize = 1024;
/// Messages that a shard takes from its inbox at once.
const DRAIN_MAX: usize = 256;
/// Requests that may be parked in one shard. One more is answered at once, as if its time were up.
const PARKED_MAX: usize = 100_000;
/// Fewer parked requests than these are not worth sweeping.
const SWEEP_MIN: usize = 1024;
/// Batches that go into one write: with each batch's limits this keeps a write far within the log's own.
const WRITE_BATCHES_MAX: usize = 32;
/// Between two looks for followers that are behind, or have stopped on their way into the ISR.
const TICK_EVERY: Duration = Duration::from_millis(500);
/// Bytes that go into one write, unless a single batch is longer.
const WRITE_BYTES_MAX: usize = 64 * 1024 * 1024;

/// A shard's state.
pub struct Shard<R: Runtime> {
    rt: R,
    me: BrokerId,
    settings: ReplicationSettings,
    /// The brokers that may be in an ISR, each in this incarnation, as the latest image has them.
    brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// In boxes: a map has places for up to twice as many as it holds, and each of them takes more than a kilobyte.
    partitions: BTreeMap<PartitionKey, Box<Partition<R::Disk>>>,
    tail: TailCache,
    waiters: Waiters<Parked>,
    /// How many may be parked before those that are dead are swept out.
    sweep_at: usize,
    syncs: Syncs<R>,
    flushes: Flushes,
    trims: Trims<R>,
    looks: Looks<R>,
    cleaning: Cleaning<R::Disk>,
    /// Nobody waits any longer than that for replicas to let go of records; none when nobody does.
    deleting_until: Option<Instant>,
    openings: Openings<R>,
    leaving: Leaving,
    /// Logs in which something was found to be damaged, and those that could not be opened for that.
    damaged: BTreeSet<PartitionKey>,
    checkpoints: Checkpoints,
    fences: Fences,
    others: Others,
    /// When to look next for followers that are behind.
    next_tick: Instant,
    /// Where to look then. Bound: the shard's partitions, all others of which are at rest.
    restless: BTreeSet<PartitionKey>,
    forgetting: Forgetting,
    noting: Noting,
    untold: Untold,
    full: Full,
}

/// The tasks that a shard says something to.
#[derive(Clone)]
pub struct Others {
    /// Where it is said what is to be fetched.
    pub wants: Wants,
    /// Where it is said who is to be in sync.
    pub proposals: Proposals,
    /// Where it is said that the disk is full.
    pub space: Space,
    /// Where it is said that the disk does not answer.
    pub stall: Stall,
    /// Where it is said that something is damaged.
    pub damage: Damage,
}

/// The parts that a run of produce requests has for one partition.
#[derive(Default)]
struct Grouped {
    parts: Vec<ProducePart>,
    /// For each part the request in the run, and the slot there.
    from: Vec<(usize, usize)>,
}

/// What waits in a shard.
enum Parked {
    Produce(Acking),
    Fetch(mpsc::Sender<Wake>),
    Delete(Deleting),
}

impl<R: Runtime> Shard<R> {
    /// A shard without partitions.
    pub fn new(
        rt: R,
        settings: &BrokerSettings,
        tail: TailCache,
        checkpoints: Checkpoints,
        fences: Fences,
        others: Others,
    ) -> Shard<R> {
        let next_tick = rt.now() + TICK_EVERY;
        let forgetting = Forgetting::new(rt.now(), settings.producers);
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let noting = Noting::new(rt.now(), every);
        let untold = Untold::new(rt.now(), settings.recovery_point_bytes);
        let every = Duration::from_millis(settings.retention_check_ms);
        let looks = Looks::new(rt.now(), every, checkpoints.calendar());
        // A leader that is as far behind as no follower in sync may be.
        let late_after = Duration::from_millis(settings.replication.lag_ms_max);
        let syncs = Syncs::new(&rt, others.stall.clone(), late_after);
        Shard {
            rt,
            me: settings.node_id,
            settings: settings.replication,
            brokers: Arc::default(),
            partitions: BTreeMap::new(),
            tail,
            waiters: Waiters::new(PARKED_MAX),
            sweep_at: SWEEP_MIN,
            syncs,
            flushes: Flushes::default(),
            trims: Trims::new(),
            looks,
            cleaning: Cleaning::new(),
            deleting_until: None,
            openings: Openings::new(),
            leaving: Leaving::new(),
            damaged: BTreeSet::new(),
            checkpoints,
            fences,
            full: Full::noted_in(others.space.clone()),
            others,
            next_tick,
            restless: BTreeSet::new(),
            forgetting,
            noting,
            untold,
        }
    }

    /// Serves the inbox until it is told to stop, or until nobody can bring it anything any more.
    pub async fn run(mut self, mut inbox: mpsc::Receiver<Message>) {
        let mut drained = Vec::with_capacity(DRAIN_MAX);
        let rt = self.rt.clone();
        let mut timer = Timer::new(&rt);
        loop {
            let deadline = self.due();
            tokio::select! { biased;
                outcome = self.syncs.done(), if self.syncs.under_way() => self.synced(outcome),
                outcome = self.trims.done(), if self.trims.under_way() => self.trimmed(outcome),
                outcome = self.openings.done(), if self.openings.under_way() => self.opened(outcome),
                found = self.looks.done(), if self.looks.under_way() => self.looked(found),
                asked = self.cleaning.asks(), if self.cleaning.under_way() => self.asked(asked),
                taken = inbox.recv_many(&mut drained, DRAIN_MAX) => {
                    if taken == 0 {
                        return;
                    }
                }
                () = timer.until(deadline) => {}
            }
            let mut run: Vec<Produce> = Vec::new();
            for message in drained.drain(..) {
                match message {
                    Message::Produce(produce) => {
                        // Nobody pays for what others have sent.
                        if produce.timed || run.last().is_some_and(|before| before.timed) {
                            self.produce(std::mem::take(&mut run)).await;
                        }
                        run.push(produce);
                    }
                    other => {
                        self.produce(std::mem::take(&mut run)).await;
                        match other {
                            Message::Stop(stopped) => {
                                let _ = stopped.send(self.stop().await);
                                return;
                            }
                            Message::Copied(copied) => self.copied(copied).await,
                            other => self.serve(other),
                        }
                    }
                }
            }
            self.produce(run).await;
            self.close_over().await;
            // What follows takes no time worth telling, most often none at all.
            let now = rt.now();
            self.start_looks(now);
            self.start_trims(now);
            self.start_sync(now);
            self.start_openings(now);
            self.let_go();
            self.expire(now);
            self.tick(now);
            self.forget(now);
            self.note_high_watermarks_if_due(now);
            self.tell_recovery_points(now);
        }
    }

    /// When there is something to do though nothing happens.
    fn due(&self) -> Instant {
        let waiting = [self.waiters.next_deadline(), self.openings.next_try(), self.tick_due()];
        let kept = [self.tail.due(), self.untold.due()];
        let trims =
            self.trims.due().into_iter().chain(self.flushes.due()).filter(|_| !self.fences.is_fenced());
        let always = self.forgetting.due().min(self.noting.due()).min(self.looks.due());
        waiting.into_iter().chain(kept).flatten().chain(trims).fold(always, Instant::min)
    }

    fn serve(&mut self, message: Message) {
        match message {
            Message::Fetch(fetch) => self.fetch(fetch),
            Message::Park(park) => self.park(park),
            Message::ListOffsets(list) => self.list_offsets(list),
            Message::DeleteRecords(delete) => self.delete_records(delete),
            Message::DescribeProducers(describe) => self.describe_producers(describe),
            Message::Measure(reply) => {
                // Whoever asked may have gone.
                let _ = reply.send(self.partitions.values().map(|partition| partition.measured()).collect());
            }
            Message::Dirty(reply) => drop(reply.send(self.dirty())),
            Message::Clean { partition, up_to, settings, rate, reply } => {
                let _ = reply.send(self.clean(partition, up_to, *settings, rate));
            }
            Message::Hold(hold) => self.hold(*hold),
            Message::Leave(leave) => self.leave(leave),
            Message::Damaged { partition, is_new, reply } => {
                let _ = reply.send(self.is_damaged(partition, is_new));
            }
            Message::Altered(altered) => self.altered(&altered),
            Message::Brokers(brokers) => self.know(brokers),
            Message::Configure(partition, config) => self.configure(partition, *config),
            Message::ForgetAfter(ms) => self.forgetting.after(ms),
            Message::Produce(_) | Message::Copied(_) | Message::Stop(_) => {
                unreachable!("the loop serves these itself")
            }
        }
    }

    /// Appends a run of produce requests: one write for each partition in it.
    async fn produce(&mut self, run: Vec<Produce>) {
        if run.is_empty() {
            return;
        }
        let (began, timed) = (self.rt.now(), run[0].timed);
        let mut ackings = Vec::with_capacity(run.len());
        let mut askers = Vec::with_capacity(run.len());
        let mut by_partition: BTreeMap<PartitionKey, Grouped> = BTreeMap::new();
        for (request, produce) in run.into_iter().enumerate() {
            ackings.push(Acking::new(produce.done, produce.parts.len(), began));
            askers.push((produce.acks, produce.deadline, produce.applied));
            for part in produce.parts {
                if part.led_in.is_none()
                    && let Err(refused) = self.admit(&part, produce.acks)
                {
                    ackings[request].add(part.partition, part.slot, Err(refused));
                    continue;
                }
                let grouped = by_partition.entry(part.partition).or_default();
                grouped.from.push((request, part.slot));
                grouped.parts.push(part);
            }
        }
        for (key, Grouped { parts, from }) in by_partition {
            let results = self.append(key, parts).await;
            for ((request, slot), result) in from.into_iter().zip(results) {
                ackings[request].add(key, slot, result);
            }
        }
        let took = if timed { self.rt.now().since(began) } else { Duration::ZERO };
        for (acking, (acks, deadline, applied)) in ackings.into_iter().zip(askers) {
            let _ = applied.send(took);
            let mut waits = acking.waits(acks);
            waits.retain(|wait| self.line(wait.partition, wait.line) < wait.at);
            if waits.is_empty() {
                acking.done();
                continue;
            }
            self.delay_produce(acking, waits, deadline);
        }
    }

    /// Whether a batch may be appended that is to be acknowledged so. Who leads is asked later.
    fn admit(&mut self, part: &ProducePart, acks: Acks) -> Result<(), Refused> {
        match self.partitions.get_mut(&part.partition) {
            Some(partition) if acks == Acks::All => {
                partition.admit(&part.batch, replica::Acks::All, self.rt.now())
            }
            _ => Ok(()),
        }
    }

    /// Appends batches to one partition, in as few writes as may be. One answer for each of them, in order.
    async fn append(&mut self, key: PartitionKey, parts: Vec<ProducePart>) -> Vec<Result<Placed, Refused>> {
        let mut results = Vec::with_capacity(parts.len());
        let (mut write, mut bytes) = (Vec::new(), 0);
        for part in parts {
            let full = write.len() == WRITE_BATCHES_MAX || bytes + part.batch.len() > WRITE_BYTES_MAX;
            if full && !write.is_empty() {
                results.extend(self.append_write(key, std::mem::take(&mut write)).await);
                bytes = 0;
            }
            bytes += part.batch.len();
            write.push(part);
        }
        results.extend(self.append_write(key, write).await);
        results
    }

    /// Appends batches to one partition as one write.
    async fn append_write(
        &mut self,
        key: PartitionKey,
        parts: Vec<ProducePart>,
    ) -> Vec<Result<Placed, Refused>> {
        let count = parts.len();
        let all = |code: ErrorCode| (0..count).map(|_| Err(code.into())).collect();
        if self.fences.is_fenced() {
            return all(ErrorCode::KafkaStorageError);
        }
        let Some(partition) = self.partitions.get_mut(&key) else {
            return all(ErrorCode::NotLeaderOrFollower);
        };
        let now = (self.rt.now(), Timestamp(self.rt.wall_ms()));
        match partition.append(parts, now, &mut self.tail).await {
            Ok(Appended { results, new, step }) => {
                if let Some(New { base, crc, rolled }) = new {
                    let (epoch, end) = (partition.epoch(), partition.log.end());
                    self.rt.observe(Event::Appended { partition: key, epoch, base, end, crc });
                    if rolled {
                        self.rt.observe(Event::Rolled { partition: key, base: partition.log.active_base() });
                    }
                    self.sync_in_time(key, rolled);
                }
                self.moved(key, step);
                results
            }
            Err(AppendError::NoSpace(error)) => {
                if self.full.met(self.rt.now()) {
                    warn!(partition = %key, %error, "the disk is full: appends are refused");
                }
                all(ErrorCode::KafkaStorageError)
            }
            Err(error) => {
                error!(partition = %key, %error, "append failed");
                self.fence(Fence::WriteFailed);
                all(ErrorCode::KafkaStorageError)
            }
        }
    }

    /// Starts opening what is to be opened now.
    fn start_openings(&mut self, now: Instant) {
        if self.fences.is_fenced() {
            self.openings.give_up(ErrorCode::KafkaStorageError);
        } else {
            self.openings.start(&self.rt, &self.checkpoints, now);
        }
    }

    /// Starts a sync round, if there is anything to sync and none is on its way.
    fn start_sync(&mut self, now: Instant) {
        if !self.fences.is_fenced() {
            self.flush(now);
            self.syncs.start(&mut self.partitions);
        }
    }

    fn synced(&mut self, outcome: Outcome) {
        let done = match outcome {
            Ok(done) => done,
            Err(error) => {
                error!(%error, "sync failed: what was written since the last one can't be trusted");
                for partition in self.partitions.values_mut() {
                    partition.log.fail_sync(&error);
                }
                self.fence(Fence::SyncFailed);
                return;
            }
        };
        for (key, done) in done {
            // It may have been left meanwhile.
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let before = partition.position();
            self.untold.add(key, done.bytes());
            let (end, step) = partition.synced(done, self.rt.now());
            self.rt.observe(Event::Synced { partition: key, end });
            // Where that is left to the page cache it has been said already: said late it would send the fetcher back.
            if partition.position() != before {
                self.want(key);
            }
            self.moved(key, step);
        }
    }

    /// Answers whoever waited for a line of `key`, now that an end of its log has moved.
    fn moved(&mut self, key: PartitionKey, step: Step) {
        self.tell_in_sync(key);
        let Some(partition) = self.partitions.get(&key) else { return };
        if partition.is_restless() {
            self.restless.insert(key);
        }
        if let Some(proposal) = step.propose {
            self.others.proposals.propose(key, proposal);
        }
        let mut freed = Vec::new();
        self.waiters.passed(key, Line::End, partition.log.end().0, &mut freed);
        self.waiters.passed(key, Line::Local, partition.local_line(), &mut freed);
        if let Some(Advance { to, .. }) = step.advance {
            self.rt.observe(Event::HighWatermark { partition: key, to });
            self.waiters.passed(key, Line::Committed, to, &mut freed);
        }
        if self.deleting_until.is_some()
            && let Some(start) = self.low_watermark(key)
        {
            self.waiters.passed(key, Line::Deleted, start, &mut freed);
        }
        for parked in freed {
            match parked {
                Parked::Produce(acking) => acking.done(),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => self.deleted(deleting),
            }
        }
    }

    fn line(&self, key: PartitionKey, line: Line) -> Offset {
        let Some(partition) = self.partitions.get(&key) else { return Offset::ZERO };
        match line {
            Line::Local => partition.local_line(),
            Line::Committed => partition.high_watermark(),
            Line::End => partition.log.end().0,
            Line::Deleted => self.low_watermark(key).unwrap_or(Offset::ZERO),
        }
    }

    fn expire(&mut self, now: Instant) {
        self.tail.expire(now);
        for (parked, open) in self.waiters.expire(now) {
            match parked {
                Parked::Produce(acking) => self.produce_expired(acking, open, now),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => deleting.failed(&open, ErrorCode::RequestTimedOut),
            }
        }
        self.deleting_until = self.deleting_until.filter(|until| *until > now);
    }

    /// Nothing may be written any more. Whoever waits for it is told so.
    fn fence(&mut self, why: Fence) {
        if !self.fences.fence(why) {
            return;
        }
        self.rt.observe(Event::Fenced(why));
        let waiting: Vec<PartitionKey> = self.partitions.keys().copied().collect();
        for key in waiting {
            self.evict(key, ErrorCode::KafkaStorageError);
        }
    }

    /// Nobody waits for `key` any more.
    fn evict(&mut self, key: PartitionKey, code: ErrorCode) {
        self.evict_from(key, &[Line::Local, Line::Committed, Line::Deleted], code);
    }

    /// Answers, or wakes, whoever waits for these lines.
    fn evict_from(&mut self, key: PartitionKey, lines: &[Line], code: ErrorCode) {
        let freed = self.waiters.evict(key, lines, |parked| match parked {
            Parked::Produce(acking) => acking.refuse(key, code),
            Parked::Fetch(_) => {}
            Parked::Delete(deleting) => deleting.refuse(key, code),
        });
        for parked in freed {
            match parked {
                Parked::Produce(acking) => acking.done(),
                Parked::Fetch(wake) => wake_fetch(&wake),
                Parked::Delete(deleting) => self.deleted(deleting),
            }
        }
    }

    /// Syncs and closes every log. True when the clean-shutdown file may vouch for all of them: not while there is one
    /// that could not be opened, and so was not recovered.
    async fn stop(&mut self) -> bool {
        // Logs that are not at rest: the next start has to recover.
        let mut restless = self.openings.give_up(ErrorCode::NotLeaderOrFollower);
        while self.openings.under_way() {
            let outcome = self.openings.done().await;
            self.opened(outcome);
            restless += self.openings.give_up(ErrorCode::NotLeaderOrFollower);
        }
        // Whatever was appended is synced first, so that whoever waits for it is answered.
        self.start_sync(self.rt.now());
        while self.syncs.under_way() {
            let outcome = self.syncs.done().await;
            self.synced(outcome);
            self.start_sync(self.rt.now());
        }
        while self.trims.under_way() {
            let outcome = self.trims.done().await;
            self.trimmed(outcome);
        }
        self.stop_cleaning().await;
        self.let_go();
        self.note_high_watermarks();
        restless += self.damaged.iter().filter(|key| !self.partitions.contains_key(*key)).count();
        restless += self.close_logs().await;
        restless == 0 && !self.fences.is_fenced()
    }
}

fn points<D: Disk>(partition: &Partition<D>) -> Points {
    Points {
        name: partition.name.clone(),
        recovery_point: partition.log.recovery_point(),
        log_start: partition.moving_to.or(partition.start_before_loss()).unwrap_or(partition.log.start()),
    }
}
