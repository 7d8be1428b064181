//! The queue of logs that a shard is opening. Recovery can be slow, so it runs outside the shard.
//!
//! A few tasks at a time each open one log and pass it to the shard. If the disk is full or the log is
//! unreadable, the partition is retried after a backoff, because its creation is already committed.
//!
//! ```text
//! assigned ─▶ queued ─▶ in progress (a task) ─▶ open: owned by the shard, unless removed meanwhile
//!               ▲               └─▶ disk full or unreadable ─▶ backoff ─┐
//!               └───────────────────────────────────────────────────────┘
//! ```

use super::messages::{Hold, Role};
use super::open_log::{Opened, Unopened, open};
use crate::storage::checkpoints::Checkpoints;
use crate::support::topic_stats::Traffic;
use model::config::TopicConfig;
use model::time::Duration;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use tokio::sync::{mpsc, oneshot};

/// Maximum number of logs that one shard opens concurrently. That many fsyncs share the device's flushes, and
/// more gain little (`runtime-tokio/src/round.rs` has the measurements).
const AT_ONCE_MAX: usize = 16;
/// Backoff after a full disk or a read error. A retry costs only a few directory operations.
const REST: Duration = Duration::from_secs(1);

/// The logs waiting to be opened. At most one entry for each partition, however often it is assigned.
pub struct Openings<R: Runtime> {
    /// All pending partitions. Each is also in `queued` or `backoffs` if its state says so.
    wanted: BTreeMap<PartitionKey, Wanted>,
    /// Queued partitions, by sequence number.
    queued: BTreeMap<u64, PartitionKey>,
    next_number: u64,
    resting: BTreeSet<(Instant, PartitionKey)>,
    under_way: usize,
    /// Has capacity for the result of every running task.
    finished: mpsc::Sender<Finished<R>>,
    outcomes: mpsc::Receiver<Finished<R>>,
}

/// An assigned partition whose log is not open yet.
pub struct Wanted {
    /// Its topic's name.
    pub topic: Arc<str>,
    /// The latest assigned role.
    pub role: Role,
    /// Whether other brokers have replicas too.
    pub has_others: bool,
    /// Its topic's configuration.
    pub config: TopicConfig,
    /// Its topic's counters.
    pub traffic: Arc<Traffic>,
    place: Place,
    waiting: Vec<oneshot::Sender<Result<(), ErrorCode>>>,
}

/// The state of a pending partition.
#[derive(Clone, Copy)]
enum Place {
    /// Queued with this sequence number.
    Queued(u64),
    UnderWay,
    /// Backing off until this time.
    Resting(Instant),
}

/// The result that a task returns.
type Finished<R> = (PartitionKey, Result<Opened<<R as Runtime>::Disk>, Unopened>);

/// The result of opening one log.
pub struct Outcome<R: Runtime> {
    /// The partition.
    pub key: PartitionKey,
    /// The assignment and its reply channels.
    pub wanted: Wanted,
    /// The log, or the error.
    pub result: Result<Opened<R::Disk>, Unopened>,
}

impl Wanted {
    /// Replies to all pending assignment messages.
    pub fn tell(&mut self, result: Result<(), ErrorCode>) {
        for waiting in self.waiting.drain(..) {
            // The metadata publisher may have stopped.
            let _ = waiting.send(result);
        }
    }
}

impl<R: Runtime> Openings<R> {
    /// Creates an empty queue.
    pub fn new() -> Openings<R> {
        let (finished, outcomes) = mpsc::channel(AT_ONCE_MAX);
        Openings {
            wanted: BTreeMap::new(),
            queued: BTreeMap::new(),
            next_number: 0,
            resting: BTreeSet::new(),
            under_way: 0,
            finished,
            outcomes,
        }
    }

    /// Queues an assigned partition that is not open. One that is already pending is opened only once, and
    /// one that is backing off is retried at once.
    pub fn want(&mut self, hold: Hold) {
        let Hold { partition, topic, role, has_others, config, traffic, done } = hold;
        if let Some(wanted) = self.wanted.get_mut(&partition) {
            (wanted.role, wanted.has_others, wanted.config) = (role, has_others, config);
            wanted.waiting.push(done);
            if let Place::Resting(until) = wanted.place {
                self.resting.remove(&(until, partition));
                self.queue(partition);
            }
            return;
        }
        let place = Place::UnderWay;
        let waiting = vec![done];
        self.wanted.insert(partition, Wanted { topic, role, has_others, config, traffic, place, waiting });
        self.queue(partition);
    }

    /// Appends a pending partition to the queue. It must not be queued or backing off.
    fn queue(&mut self, partition: PartitionKey) {
        let number = self.next_number;
        self.next_number += 1;
        self.wanted.get_mut(&partition).expect("it is wanted").place = Place::Queued(number);
        self.queued.insert(number, partition);
    }

    /// Updates the config of a pending partition.
    pub fn configure(&mut self, partition: PartitionKey, config: TopicConfig) {
        if let Some(wanted) = self.wanted.get_mut(&partition) {
            if let Role::Leader(leadership) = &mut wanted.role {
                let min = config.min_insync_replicas as usize;
                leadership.isr = leadership.isr.clone().with_min(min);
            }
            wanted.config = config;
        }
    }

    /// Whether a task is opening `partition`.
    pub fn is_opening(&self, partition: PartitionKey) -> bool {
        self.wanted.get(&partition).is_some_and(|wanted| matches!(wanted.place, Place::UnderWay))
    }

    /// Cancels a pending partition, unless a task is already opening it.
    pub fn unwant(&mut self, partition: PartitionKey) {
        match self.wanted.get(&partition).map(|wanted| wanted.place) {
            None | Some(Place::UnderWay) => return,
            Some(Place::Queued(number)) => drop(self.queued.remove(&number)),
            Some(Place::Resting(until)) => drop(self.resting.remove(&(until, partition))),
        }
        let mut wanted = self.wanted.remove(&partition).expect("just seen");
        wanted.tell(Err(ErrorCode::NotLeaderOrFollower));
    }

    /// Starts tasks for queued partitions and those whose backoff has ended, up to the concurrency limit.
    pub fn start(&mut self, rt: &R, checkpoints: &Checkpoints, now: Instant) {
        while let Some((until, key)) = self.resting.first().copied().filter(|(until, _)| *until <= now) {
            self.resting.remove(&(until, key));
            self.queue(key);
        }
        while self.under_way < AT_ONCE_MAX {
            let Some((_, key)) = self.queued.pop_first() else { return };
            let wanted = self.wanted.get_mut(&key).expect("what is queued is wanted");
            wanted.place = Place::UnderWay;
            let (topic, config) = (wanted.topic.clone(), wanted.config.clone());
            let (disk, checkpoints) = (rt.disk().clone(), checkpoints.clone());
            let finished = self.finished.clone();
            self.under_way += 1;
            rt.spawn_detached("opening", async move {
                let result = open(disk, &checkpoints, key, &topic, &config).await;
                // The shard ends only with the process.
                let _ = finished.send((key, result)).await;
            });
        }
    }

    /// Whether any task is running.
    pub fn under_way(&self) -> bool {
        self.under_way > 0
    }

    /// Waits for a task to finish. One must be running. Cancel-safe.
    pub async fn done(&mut self) -> Outcome<R> {
        assert!(self.under_way > 0, "asked for an opening that is not there");
        let (key, result) = self.outcomes.recv().await.expect("self has a sender");
        self.under_way -= 1;
        let wanted = self.wanted.remove(&key).expect("what is under way is wanted");
        Outcome { key, wanted, result }
    }

    /// Schedules a retry for a partition that could not be opened.
    pub fn rest(&mut self, key: PartitionKey, mut wanted: Wanted, now: Instant) {
        wanted.place = Place::Resting(now + REST);
        self.resting.insert((now + REST, key));
        let before = self.wanted.insert(key, wanted);
        assert!(before.is_none(), "{key} is opened twice");
    }

    /// The earliest end of a backoff.
    pub fn next_try(&self) -> Option<Instant> {
        self.resting.first().map(|(until, _)| *until)
    }

    /// Fails all partitions that no task is opening with `code`. Returns their number.
    pub fn give_up(&mut self, code: ErrorCode) -> usize {
        let queued = std::mem::take(&mut self.queued).into_values();
        let resting = std::mem::take(&mut self.resting).into_iter().map(|(_, key)| key);
        let mut given_up = 0;
        for key in queued.chain(resting) {
            let mut wanted = self.wanted.remove(&key).expect("in exactly one place");
            wanted.tell(Err(code));
            given_up += 1;
        }
        given_up
    }
}
