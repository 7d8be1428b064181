//! A shard: the task that owns a subset of the partitions and performs all operations on them, one message at
//! a time.
//!
//! The inbox is drained in batches. Consecutive produce requests become one write per partition. One group
//! commit at a time covers everything appended before it began, while appends continue. Writes and fsyncs
//! therefore grow with the load.
//!
//! ```text
//! inbox ─▶ produce requests ─▶ log.append ─▶ tail cache ─▶ offsets advance ─▶ responses
//!                                 └▶ dirty ─▶ group commit (another task) ─▶ offsets advance ─▶ responses
//! ```
//!
//! Other tasks open the logs. A partition that is not open yet gets the same error as one on another broker,
//! and its clients retry.
//!
//! A full disk fails only the append. Any other failed write, and every failed fsync, fails the log
//! directory: the shard then returns KAFKA_STORAGE_ERROR, the process stops, and the next start runs
//! recovery.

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

/// Capacity of a shard's inbox. Further senders wait.
pub const INBOX_MAX: usize = 1024;
/// Messages that a shard takes from its inbox at once.
const DRAIN_MAX: usize = 256;
/// Capacity of a shard's purgatory. A further request completes at once, as if it had timed out.
const PARKED_MAX: usize = 100_000;
/// Minimum purgatory size at which abandoned fetches are purged.
const SWEEP_MIN: usize = 1024;
/// Interval between checks for followers that lag or have stalled while joining the ISR.
const TICK_EVERY: Duration = Duration::from_millis(500);

/// A shard's state.
pub struct Shard<R: Runtime> {
    rt: R,
    me: BrokerId,
    settings: ReplicationSettings,
    /// The brokers eligible for an ISR and their epochs, from the latest image.
    brokers: Arc<BTreeMap<BrokerId, BrokerEpoch>>,
    /// Boxed, because a map allocates up to twice as many slots as it has entries, and a partition takes over
    /// a kilobyte.
    partitions: BTreeMap<PartitionKey, Box<Partition<R::Disk>>>,
    tail: TailCache,
    waiters: Waiters<Parked>,
    /// Purgatory size at which abandoned fetches are next purged.
    sweep_at: usize,
    syncs: Syncs<R>,
    flushes: Flushes,
    trims: Trims<R>,
    looks: Looks<R>,
    cleaning: Cleaning<R::Disk>,
    /// The latest deadline of a delayed DeleteRecords request; `None` if there is none.
    deleting_until: Option<Instant>,
    openings: Openings<R>,
    leaving: Leaving,
    /// Logs known to be corrupt, including those that could not be opened.
    damaged: BTreeSet<PartitionKey>,
    checkpoints: Checkpoints,
    fences: Fences,
    others: Others,
    /// Time of the next check for lagging followers.
    next_tick: Instant,
    /// The partitions to check then; all others are idle. Bound: the shard's partitions.
    restless: BTreeSet<PartitionKey>,
    forgetting: Forgetting,
    noting: Noting,
    untold: Untold,
    full: Full,
}

/// Handles to the tasks that a shard reports to.
#[derive(Clone)]
pub struct Others {
    /// Assignments for the replica fetchers.
    pub wants: Wants,
    /// ISR changes for the controller.
    pub proposals: Proposals,
    /// Reports of a full disk.
    pub space: Space,
    /// Reports of a stalled disk.
    pub stall: Stall,
    /// Reports of corrupt logs.
    pub damage: Damage,
}

/// A request in the shard's purgatory.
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
        // An fsync is overdue when it takes longer than an in-sync follower may lag.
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

    /// Serves the inbox until a `Stop` message, or until all senders are dropped.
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
                        // Append a request that has a request quota on its own, so that its client is not
                        // charged for other clients' batches.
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
            // The following steps take negligible time, so one clock reading serves them all.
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

    /// The earliest deadline of the shard's timed work.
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
                // The caller may have stopped waiting.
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

    /// Starts opening the logs that are due.
    fn start_openings(&mut self, now: Instant) {
        if self.fences.is_fenced() {
            self.openings.give_up(ErrorCode::KafkaStorageError);
        } else {
            self.openings.start(&self.rt, &self.checkpoints, now);
        }
    }

    /// Starts a group commit, if there is anything to fsync and none is running.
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
            // The partition may have been removed meanwhile.
            let Some(partition) = self.partitions.get_mut(&key) else { continue };
            let before = partition.position();
            self.untold.add(key, done.bytes());
            let (end, step) = partition.synced(done, self.rt.now());
            self.rt.observe(Event::Synced { partition: key, end });
            // In page-cache mode the fetcher already has the position. Sending it again late would move the
            // fetcher back.
            if partition.position() != before {
                self.want(key);
            }
            self.moved(key, step);
        }
    }

    /// Fails the log directory and all delayed requests.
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

    /// Fsyncs and closes every log. Returns whether the clean-shutdown file may be written, which it may not
    /// if any log was never opened and recovered.
    async fn stop(&mut self) -> bool {
        // Number of logs that the next start must recover.
        let mut restless = self.openings.give_up(ErrorCode::NotLeaderOrFollower);
        while self.openings.under_way() {
            let outcome = self.openings.done().await;
            self.opened(outcome);
            restless += self.openings.give_up(ErrorCode::NotLeaderOrFollower);
        }
        // Fsync all appends first, so that their requests get responses.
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
