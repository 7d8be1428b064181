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

pub(crate) mod cleanup;
pub(crate) mod corruption;
pub(crate) mod delayed_operations;
pub(crate) mod error_codes;
pub(crate) mod fetch;
pub(crate) mod flush;
pub(crate) mod handle;
pub mod messages;
pub(crate) mod outbox;
mod partition;
pub(crate) mod produce;
pub(crate) mod purgatory;
pub(crate) mod replica;

pub use partition::produce_rules;

use crate::storage::checkpoints::{Checkpoints, Points};
use crate::storage::dir_failure::Fences;
use crate::storage::disk_full::Full;
use crate::storage::disk_space::Space;
use crate::storage::disk_stall::Stall;
use crate::support::deadline_timer::Timer;
use cleanup::compaction::Cleaning;
use cleanup::delete_records::Deleting;
use cleanup::log_start::Trims;
use cleanup::retention::Looks;
use corruption::Damage;
use fetch::messages::Wake;
use fetch::tail_cache::TailCache;
use flush::group_commit::{Outcome, Syncs};
use flush::high_watermarks::Noting;
use flush::recovery_points::Untold;
use flush::scheduled::Flushes;
use messages::{Message, Produce};
use model::config::{BrokerSettings, ReplicationSettings};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, PartitionKey};
use outbox::Proposals;
use outbox::Wants;
use partition::Partition;
use produce::delayed_produce::Acking;
use produce::producer_expiry::Forgetting;
use protocol::ErrorCode;
use purgatory::Waiters;
use replica::open_queue::Openings;
use replica::roles::Leaving;
use runtime::{Disk, Event, Fence, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::mpsc;
use tracing::error;

/// Messages that may wait in a shard's inbox; whoever brings one more waits.
pub const INBOX_MAX: usize = 1024;
/// Messages that a shard takes from its inbox at once.
const DRAIN_MAX: usize = 256;
/// Requests that may be parked in one shard. One more is answered at once, as if its time were up.
const PARKED_MAX: usize = 100_000;
/// Fewer parked requests than these are not worth sweeping.
const SWEEP_MIN: usize = 1024;
/// Between two looks for followers that are behind, or have stopped on their way into the ISR.
const TICK_EVERY: Duration = Duration::from_millis(500);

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
