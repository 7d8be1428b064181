//! The queue of logs that a shard is opening. Recovery can be slow, so it runs outside the shard.
//!
//! A few tasks at a time each open one log and pass it to the shard. If the disk is full or the log is
//! unreadable, the partition is retried after a backoff, because its creation is already committed. A corrupt
//! log is suspended until the shard may repair it (`corrupt_logs`).
//!
//! ```text
//! assigned ─▶ queued ─▶ in progress (a task) ─▶ open: owned by the shard, unless removed meanwhile
//!               ▲               └─▶ disk full or unreadable ─▶ backoff ─┐
//!               └───────────────────────────────────────────────────────┘
//! ```

use super::corrupt_logs::CorruptLogs;
use super::messages::{AssignReplica, Role};
use super::open_log::{OpenLogError, OpenedLog, open};
use crate::topic_stats::TopicStats;
use model::config::TopicConfig;
use model::time::Duration;
use model::{Instant, PartitionKey};
use protocol::ErrorCode;
use runtime::{Disk, Runtime};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;
use storage::fd_permits::LOGS_PER_SHARD_MAX;
use storage::log_dir::LogDir;
use tokio::sync::{mpsc, oneshot};

/// Backoff after a full disk or a read error. A retry costs only a few directory operations.
const RETRY_BACKOFF: Duration = Duration::from_secs(1);

/// The logs waiting to be opened. At most one entry for each partition, however often it is assigned.
pub struct OpenQueue<R: Runtime> {
    /// All pending partitions. Each is also in `queued` or `backoffs` if its state says so.
    pending: BTreeMap<PartitionKey, PendingReplica>,
    /// Queued partitions, by sequence number.
    queued: BTreeMap<u64, PartitionKey>,
    next_number: u64,
    backoffs: BTreeSet<(Instant, PartitionKey)>,
    in_progress: usize,
    /// Has capacity for the result of every running task.
    finished: mpsc::Sender<Finished<R>>,
    outcomes: mpsc::Receiver<Finished<R>>,
}

/// An assigned partition whose log is not open yet.
pub struct PendingReplica {
    /// Its topic's name.
    pub topic: Arc<str>,
    /// The latest assigned role.
    pub role: Role,
    /// Whether other brokers have replicas too.
    pub has_others: bool,
    /// Whether the controller has marked the replica as lost.
    pub is_lost: bool,
    /// Its topic's configuration.
    pub config: TopicConfig,
    /// Whether the topic used tiered storage at the latest assignment.
    pub is_tiered: bool,
    /// Its topic's counters.
    pub traffic: Arc<TopicStats>,
    state: OpenState,
    waiting: Vec<oneshot::Sender<Result<(), ErrorCode>>>,
}

/// The state of a pending partition.
#[derive(Clone, Copy)]
enum OpenState {
    /// Queued with this sequence number.
    Queued(u64),
    InProgress,
    /// Backing off until this time.
    Backoff(Instant),
    /// Waiting for [`OpenQueue::resume`].
    Suspended,
}

/// The result that a task returns.
type Finished<R> = (PartitionKey, Result<OpenedLog<<R as Runtime>::Disk>, OpenLogError>);

/// The result of opening one log.
pub struct OpenOutcome<R: Runtime> {
    /// The partition.
    pub key: PartitionKey,
    /// The assignment and its reply channels.
    pub pending: PendingReplica,
    /// The log, or the error.
    pub result: Result<OpenedLog<R::Disk>, OpenLogError>,
}

impl PendingReplica {
    /// Replies to all pending assignment messages.
    pub fn reply(&mut self, result: Result<(), ErrorCode>) {
        for waiting in self.waiting.drain(..) {
            // The metadata publisher may have stopped.
            let _ = waiting.send(result);
        }
    }
}

impl<R: Runtime> OpenQueue<R> {
    /// Creates an empty queue.
    pub fn new() -> OpenQueue<R> {
        let (finished, outcomes) = mpsc::channel(LOGS_PER_SHARD_MAX);
        OpenQueue {
            pending: BTreeMap::new(),
            queued: BTreeMap::new(),
            next_number: 0,
            backoffs: BTreeSet::new(),
            in_progress: 0,

            finished,
            outcomes,
        }
    }

    /// Queues an assigned partition that is not open. One that is already pending is opened only once, and
    /// one that is backing off is retried at once.
    pub(crate) fn enqueue(&mut self, assignment: AssignReplica) {
        let AssignReplica { partition, topic, role, has_others, is_lost, config, is_tiered, traffic, done } =
            assignment;
        if let Some(pending) = self.pending.get_mut(&partition) {
            (pending.role, pending.config, pending.is_tiered) = (role, config, is_tiered);
            (pending.has_others, pending.is_lost) = (has_others, is_lost);
            pending.waiting.push(done);
            match pending.state {
                OpenState::Backoff(until) => {
                    self.backoffs.remove(&(until, partition));
                    self.queue(partition);
                }
                OpenState::Suspended => pending.reply(Ok(())),
                OpenState::Queued(_) | OpenState::InProgress => {}
            }
            return;
        }
        let state = OpenState::InProgress;
        let waiting = vec![done];
        self.pending.insert(
            partition,
            PendingReplica { topic, role, has_others, is_lost, config, is_tiered, traffic, state, waiting },
        );
        self.queue(partition);
    }

    /// Appends a pending partition to the queue. It must not be queued or backing off.
    fn queue(&mut self, partition: PartitionKey) {
        let number = self.next_number;
        self.next_number += 1;
        self.pending.get_mut(&partition).expect("the partition is pending").state = OpenState::Queued(number);
        self.queued.insert(number, partition);
    }

    /// Updates the config of a pending partition.
    pub fn configure(&mut self, partition: PartitionKey, config: TopicConfig) {
        if let Some(pending) = self.pending.get_mut(&partition) {
            if let Role::Leader(leadership) = &mut pending.role {
                let min = config.min_insync_replicas as usize;
                leadership.isr = leadership.isr.clone().with_min(min);
            }
            pending.config = config;
        }
    }

    /// A partition that is not open yet.
    pub fn get(&self, partition: PartitionKey) -> Option<&PendingReplica> {
        self.pending.get(&partition)
    }

    /// Whether a task is opening `partition`.
    pub(crate) fn is_opening(&self, partition: PartitionKey) -> bool {
        self.pending.get(&partition).is_some_and(|pending| matches!(pending.state, OpenState::InProgress))
    }

    /// Cancels a pending partition, unless a task is already opening it.
    pub(crate) fn cancel(&mut self, partition: PartitionKey) {
        match self.pending.get(&partition).map(|pending| pending.state) {
            None | Some(OpenState::InProgress) => return,
            Some(OpenState::Suspended) => {}
            Some(OpenState::Queued(number)) => drop(self.queued.remove(&number)),
            Some(OpenState::Backoff(until)) => drop(self.backoffs.remove(&(until, partition))),
        }
        let mut pending = self.pending.remove(&partition).expect("checked above");
        pending.reply(Err(ErrorCode::NotLeaderOrFollower));
    }

    /// Starts tasks for queued partitions and those whose backoff has ended, up to the concurrency limit.
    pub fn start(&mut self, rt: &R, dir: &Arc<LogDir<R::Disk>>, corrupt: &CorruptLogs, now: Instant) {
        while let Some((until, key)) = self.backoffs.first().copied().filter(|(until, _)| *until <= now) {
            self.backoffs.remove(&(until, key));
            self.queue(key);
        }
        while self.in_progress < LOGS_PER_SHARD_MAX {
            let Some((_, key)) = self.queued.pop_first() else { return };
            let pending = self.pending.get_mut(&key).expect("a queued partition is pending");
            pending.state = OpenState::InProgress;
            let (topic, config, is_tiered) =
                (pending.topic.clone(), pending.config.clone(), pending.is_tiered);
            let (dir, finished) = (dir.clone(), self.finished.clone());
            let corrupt = corrupt.get(&key).cloned().unwrap_or_default();
            let usable_bytes = dir.space.usable_bytes();
            self.in_progress += 1;
            rt.spawn_detached("opening", async move {
                let permit = dir.fd_permits.open_or_close().await;
                let opening = open(
                    dir.disk.clone(),
                    &dir.checkpoints,
                    key,
                    &topic,
                    (&config, is_tiered),
                    (&corrupt, usable_bytes, now),
                );
                let result = dir.disk.in_background(Box::pin(opening)).await;
                drop(permit);
                // The shard ends only with the process.
                let _ = finished.send((key, result)).await;
            });
        }
    }

    /// Whether any task is running.
    pub(crate) fn in_progress(&self) -> bool {
        self.in_progress > 0
    }

    /// Waits for a task to finish. One must be running. Cancel-safe.
    pub(crate) async fn done(&mut self) -> OpenOutcome<R> {
        assert!(self.in_progress > 0, "no log is being opened");
        let (key, result) = self.outcomes.recv().await.expect("self has a sender");
        self.in_progress -= 1;
        let pending = self.pending.remove(&key).expect("a partition being opened is pending");
        OpenOutcome { key, pending, result }
    }

    /// Schedules a retry for a partition that could not be opened.
    pub(crate) fn retry_later(&mut self, key: PartitionKey, mut pending: PendingReplica, now: Instant) {
        pending.state = OpenState::Backoff(now + RETRY_BACKOFF);
        self.backoffs.insert((now + RETRY_BACKOFF, key));
        let before = self.pending.insert(key, pending);
        assert!(before.is_none(), "{key} is opened twice");
    }

    /// Keeps a partition that could not be opened until [`OpenQueue::resume`].
    pub(crate) fn suspend(&mut self, key: PartitionKey, pending: PendingReplica) {
        let before = self.pending.insert(key, PendingReplica { state: OpenState::Suspended, ..pending });
        assert!(before.is_none(), "{key} is opened twice");
    }

    /// Queues a suspended partition.
    pub fn resume(&mut self, key: PartitionKey) {
        assert!(matches!(self.pending[&key].state, OpenState::Suspended), "{key} is not suspended");
        self.queue(key);
    }

    /// The earliest end of a backoff.
    pub(crate) fn next_try(&self) -> Option<Instant> {
        self.backoffs.first().map(|(until, _)| *until)
    }

    /// Fails all partitions that are queued or backing off with `code`. Returns their number.
    pub(crate) fn fail_queued(&mut self, code: ErrorCode) -> usize {
        let queued = std::mem::take(&mut self.queued).into_values();
        let backoffs = std::mem::take(&mut self.backoffs).into_iter().map(|(_, key)| key);
        let mut failed = 0;
        for key in queued.chain(backoffs) {
            let mut pending = self.pending.remove(&key).expect("a partition is either queued or backing off");
            pending.reply(Err(code));
            failed += 1;
        }
        failed
    }
}
