//! The KRaft driver: the one task that owns this node's quorum state, controller and metadata log.
//!
//! Each iteration feeds events to the Raft core (`effects`), runs controller writes (`decisions`), and then
//! fsyncs all new records at once so that they can commit. Nothing is written after a log directory failure.

use super::committed_image::Applied;
use super::controller_writes::Pending;
use super::failure_detector::Alarm;
use super::handle::{INBOX_MAX, Request, Seen};
use super::log_replay::ReplayError;
use super::no_controller_warning::Vacancy;
use super::peers::Peers;
use super::snapshot::Taking;
use super::snapshot::policy::Shelf;
use super::timestamps::Purge;
use crate::quotas::Mutations;
use crate::storage::checkpoints::{Checkpoints, Points};
use crate::storage::dir_failure::Fences;
use crate::storage::disk_full::Full;
use crate::support::fd_budget::Descriptors;
use bytes::Bytes;
use controller::{Controller, Decision};
use log::snapshot::{Snapshots, Writer};
use log::{AppendError, Log, PartitionName, TruncateError};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use raft::{Failure, Input, Quorum, RequestId, Response, Token};
use runtime::{DiskError, DiskErrorKind, Event, Fence, Runtime};
use std::collections::{BTreeMap, VecDeque};
use std::fmt;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{error, warn};

/// Capacity of the quorum event queue. Further senders wait.
pub(super) const HEARD_MAX: usize = 256;

/// Maximum time that a stopping leader waits for the other voters to acknowledge its resignation.
const LAST_WORDS: Duration = Duration::from_millis(500);

/// An iteration that takes this long counts as a stall. It is half the broker heartbeat interval.
const HELD_UP_MIN: Duration = Duration::from_secs(1);
/// Time in which a live majority elects a new active controller.
const ELECTED_WITHIN: Duration = Duration::from_secs(3);
/// Maximum time spent on requests before their records are fsynced, even if more are queued.
const TURN_MAX: Duration = Duration::from_millis(100);

/// The metadata log's one partition, as events name it.
pub(super) const METADATA: PartitionKey =
    PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };

/// State of the metadata task.
pub struct Node<R: Runtime> {
    pub(super) rt: R,
    pub(super) settings: BrokerSettings,
    pub(super) name: PartitionName,
    pub(super) log: Log<R::Disk>,
    pub(super) quorum: Quorum,
    pub(super) controller: Controller,
    /// The snapshot files.
    pub(super) snapshots: Snapshots<R::Disk>,
    /// The existing snapshots, and when the next is due.
    pub(super) shelf: Shelf,
    /// The snapshot that this node is taking.
    pub(super) taking: Option<Taking>,
    /// The snapshot that this node is fetching from the leader.
    pub(super) incoming: Option<Writer<R::Disk>>,
    /// Batches in the log's files that Kafka cannot read, until they are deleted.
    pub(super) purge: Option<Purge>,
    /// Handle to the metadata publisher.
    pub(super) applied: Applied,
    pub(super) checkpoints: Checkpoints,
    pub(super) fences: Fences,
    pub(super) descriptors: Descriptors,
    /// The clients' controller mutation quotas.
    pub(super) mutations: Mutations,
    /// Responses that wait for a commit.
    pub(super) pending: Pending,
    /// Records that a new active controller must write before any others.
    pub(super) activation: VecDeque<Decision<()>>,
    pub(super) requests: mpsc::Receiver<Request>,
    /// Notified on a stop request, in case the task is waiting for disk space and cannot read its queue.
    pub(super) stopping: Arc<Notify>,
    /// Rate limiter for disk-full log messages.
    pub(super) full: Full,
    /// Since when the metadata log has lacked disk space. Read by the broker lifecycle.
    pub(super) stuck: Arc<Snapshot<Option<Instant>>>,
    /// Quorum events. They have priority, so that elections do not wait for controller writes.
    pub(super) heard: mpsc::Receiver<Heard>,
    pub(super) peers: Peers,
    /// Alerts for the broker failure detector.
    pub(super) alarms: mpsc::Sender<Alarm>,
    /// Notifies the unclean recovery task that partitions have no leader.
    pub(super) leaderless: Arc<Notify>,
    /// Raft requests that await a response. Bound: one delayed fetch for each replica.
    pub(super) asked: BTreeMap<Token, Asked>,
    pub(super) next_token: u64,
    pub(super) leadership: Arc<Snapshot<Leadership>>,
    /// State of the warning that there is no active controller.
    pub(super) vacancy: Vacancy,
}

/// A Raft request that awaits its response.
pub(super) struct Asked {
    pub(super) bytes_max: usize,
    pub(super) reply: oneshot::Sender<Told>,
}

/// The quorum's leader, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Leadership {
    /// The quorum's epoch.
    pub epoch: LeaderEpoch,
    /// The leader. This node is named only once its controller is active. Another node stays named until it
    /// has a successor, even if it is dead.
    pub leader: Option<BrokerId>,
    /// Since when there has been no contact with an active controller; `None` while there is.
    pub vacant_since: Option<Instant>,
}

impl Leadership {
    /// The active controller, while this node is in contact with it.
    pub fn active(self) -> Option<BrokerId> {
        self.leader.filter(|_| self.vacant_since.is_none())
    }

    /// Whether there has been no contact with an active controller for longer than an election takes.
    pub fn is_vacant(self, now: Instant) -> bool {
        self.vacant_since.is_some_and(|since| now >= since + ELECTED_WITHIN)
    }
}

/// An event from another member of the quorum.
pub(super) enum Heard {
    /// A replica sent a request.
    Question(Question),
    /// A voter responded.
    Answer(RequestId, Response),
    /// A request to a voter failed.
    Failure(RequestId, Failure),
}

/// A Raft request from another replica.
pub(super) struct Question {
    /// The request.
    pub(super) request: raft::Request,
    /// Maximum bytes to fetch. The first batch may exceed it.
    pub(super) bytes_max: usize,
    /// Channel for the response.
    pub(super) reply: oneshot::Sender<Told>,
}

/// The response to another replica's Raft request.
#[derive(Debug)]
pub struct Told {
    /// The quorum's response, without the log or snapshot data.
    pub response: Response,
    /// Log batches or a snapshot chunk, within the requested size.
    pub bytes: Bytes,
    /// The log start offset.
    pub log_start: Offset,
}

/// Why the task cannot continue.
#[derive(Debug)]
pub enum NodeError {
    /// The disk failed.
    Disk(DiskError),
    /// The node is stopping, and a required write still finds the disk full.
    Full(DiskError),
    /// Another task has failed the log directory.
    Fenced,
    /// An append failed. After [`AppendError::NoSpace`] the log is unchanged.
    Append(AppendError),
    /// A truncation failed.
    Truncate(TruncateError),
    /// The log can't be read.
    Replay(ReplayError),
    /// The controller cannot replay its own records. This is a bug, caught before they are appended.
    Decision(controller::ReplayError),
    /// The controller wrote while this node is not the quorum's leader. This is a bug.
    NotLeader,
}

impl<R: Runtime> Node<R> {
    /// Runs until a stop request or a log directory failure. After a failure, requests get no response.
    pub async fn run(mut self) {
        match self.serve().await {
            Ok(Some(stopped)) => self.close(stopped).await,
            Ok(None) => {}
            Err(error) => self.fail(&error),
        }
    }

    /// Serves requests. Returns a stop request's reply channel, or `None` when all handles are dropped.
    async fn serve(&mut self) -> Result<Option<oneshot::Sender<()>>, NodeError> {
        // Opening the log has fsynced it.
        self.take(Input::Synced { end: self.log.durable_end() }).await?;
        // Before a new epoch appends, so that the first commit covers everything before the roll.
        self.purge_timestamp_deltas().await?;
        self.take(Input::Start).await?;
        self.settle().await?;
        self.trim().await?;
        self.purge_timestamp_deltas().await?;
        let mut drained = Vec::with_capacity(INBOX_MAX);
        let mut heard = Vec::with_capacity(HEARD_MAX);
        let mut woken = self.rt.now();
        loop {
            let mut held_up = self.has_waited_since(woken);
            // Only one snapshot is in progress at a time.
            let snapshot = self.shelf.deadline().filter(|_| self.taking.is_none() && self.incoming.is_none());
            // Sessions must not expire while the task is not reading heartbeats.
            let silence = self.controller.next_deadline().filter(|_| !self.pending.is_full());
            let deadlines = [self.quorum.next_deadline(), silence, snapshot];
            let deadline = deadlines.into_iter().flatten().min();
            let sleep = self.rt.sleep_until(deadline.unwrap_or_default());
            tokio::select! { biased;
                _ = self.heard.recv_many(&mut heard, HEARD_MAX) => {}
                taken = self.requests.recv_many(&mut drained, INBOX_MAX), if !self.pending.is_full() => {
                    if taken == 0 {
                        return Ok(None);
                    }
                }
                () = taken(&mut self.taking), if self.taking.is_some() => {}
                () = sleep, if deadline.is_some() => {}
            }
            woken = self.rt.now();
            held_up |= silence.is_some_and(|due| woken.since(due) >= HELD_UP_MIN);
            self.unfenced()?;
            self.drain(&mut drained);
            for heard in heard.drain(..) {
                self.hear(heard).await?;
            }
            if self.quorum.next_deadline().is_some_and(|deadline| deadline <= self.rt.now()) {
                self.take(Input::Tick).await?;
            }
            let mut begun = woken;
            for request in drained.drain(..) {
                // Controller writes can be slow. Handle quorum events between them, so that voters do not
                // wait and keep replicating.
                while let Ok(heard) = self.heard.try_recv() {
                    self.hear(heard).await?;
                }
                if self.rt.now().since(begun) >= TURN_MAX {
                    self.settle().await?;
                    begun = self.rt.now();
                }
                match request {
                    Request::Decide(decide) => self.decide(decide).await?,
                    Request::Look(look) => {
                        let (quorum, controller) = (&self.quorum, &self.controller);
                        look(&Seen { quorum, controller, now: self.rt.now(), wall: self.wall() });
                    }
                    Request::Stop(stopped) => {
                        if self.purge.is_some() {
                            // Kafka may be the next to open this directory.
                            taken(&mut self.taking).await;
                            self.settle().await?;
                            self.see_to_snapshots().await?;
                        }
                        self.resign().await?;
                        return Ok(Some(stopped));
                    }
                }
            }
            // Check after handling the queued requests: a stall of this node must not expire broker sessions.
            if held_up || self.has_waited_since(woken) {
                self.controller.held_up(self.rt.now());
            }
            if self.requests.is_empty() && !self.pending.is_full() {
                self.expire().await?;
            }
            self.settle().await?;
            self.see_to_snapshots().await?;
        }
    }

    /// Whether so much time has passed since `then` that the disk or the whole process must have stalled.
    fn has_waited_since(&self, then: Instant) -> bool {
        self.rt.now().since(then) >= HELD_UP_MIN
    }

    /// Moves queued requests to `into`, unless too many responses are pending.
    fn drain(&mut self, into: &mut Vec<Request>) {
        while !self.pending.is_full()
            && into.len() < INBOX_MAX
            && let Ok(request) = self.requests.try_recv()
        {
            into.push(request);
        }
    }

    async fn hear(&mut self, heard: Heard) -> Result<(), NodeError> {
        let input = match heard {
            Heard::Question(Question { request, bytes_max, reply }) => {
                let token = Token(self.next_token);
                self.next_token += 1;
                self.asked.insert(token, Asked { bytes_max, reply });
                Input::Request(token, request)
            }
            Heard::Answer(id, response) => Input::Response(id, response),
            Heard::Failure(id, failure) => Input::Failed(id, failure),
        };
        self.take(input).await
    }

    /// Resigns leadership, and waits briefly for the other voters to acknowledge it.
    async fn resign(&mut self) -> Result<(), NodeError> {
        self.take(Input::Resign).await?;
        self.settle().await?;
        let end = self.rt.now() + LAST_WORDS;
        while self.quorum.is_telling() {
            let sleep = self.rt.sleep_until(end);
            let heard = tokio::select! { biased;
                heard = self.heard.recv() => heard,
                () = sleep => None,
            };
            let Some(heard) = heard else { break };
            self.hear(heard).await?;
        }
        Ok(())
    }

    /// Processes an input and its effects, then writes any activation records.
    pub(super) async fn take(&mut self, input: Input) -> Result<(), NodeError> {
        self.perform(input).await?;
        self.activate().await
    }

    /// Fsyncs all appended records, processes the results, and publishes the leadership.
    async fn settle(&mut self) -> Result<(), NodeError> {
        while let Some(end) = self.sync().await? {
            self.take(Input::Synced { end }).await?;
        }
        self.tell();
        Ok(())
    }

    /// Publishes the quorum's leader within this process, and logs a warning if there has been none for long.
    fn tell(&mut self) {
        let me = self.settings.node_id;
        let active = self.controller.active().is_some();
        assert!(active || self.pending.is_empty(), "answers wait for commits by another leader");
        let leader = self.quorum.leader().filter(|leader| *leader != me || active);
        let before = *self.leadership.load();
        let is_heard = leader.is_some() && self.quorum.is_led();
        let vacant_since = (!is_heard).then(|| before.vacant_since.unwrap_or_else(|| self.rt.now()));
        let leadership = Leadership { epoch: self.quorum.epoch(), leader, vacant_since };
        if before != leadership {
            self.leadership.publish(leadership);
            // If the queue is full, the detector is already awake.
            let _ = self.alarms.try_send(Alarm::Turned);
        }
        // A single voter needs no majority, so the cause is something else and is logged elsewhere.
        let is_alone = self.settings.quorum_voters.iter().all(|voter| voter.id == me);
        let is_led = is_alone || leadership.active().is_some();
        if let Some(lasted) = self.vacancy.look(is_led, self.rt.now()) {
            warn!(
                seconds = lasted.as_secs(),
                "there is no active controller: a majority of the controllers has to run, and to reach each \
                 other; until then nobody takes over from a broker that fails, and no topic can be changed"
            );
        }
    }

    /// The metadata log's checkpoint offsets. Recovery reports corruption below the recovery point instead of
    /// truncating it.
    pub(super) fn points(&self) -> Points {
        let (recovery_point, log_start) = (self.log.recovery_point(), self.log.start());
        Points { name: self.name.clone(), recovery_point, log_start }
    }

    /// Fails if the log directory has failed.
    pub(super) fn unfenced(&self) -> Result<(), NodeError> {
        if self.fences.is_fenced() { Err(NodeError::Fenced) } else { Ok(()) }
    }

    pub(super) fn wall(&self) -> Timestamp {
        Timestamp(self.rt.wall_ms())
    }

    fn fail(&mut self, error: &NodeError) {
        let why = match error {
            // The task that failed the directory has logged the reason.
            NodeError::Fenced => return,
            NodeError::Full(error) => {
                warn!(%error, "the disk is full: the metadata log is left as it is");
                return;
            }
            NodeError::Disk(_) => Fence::SyncFailed,
            NodeError::Truncate(TruncateError::Corrupt { .. }) => Fence::Damaged,
            NodeError::Append(_) | NodeError::Truncate(_) => Fence::WriteFailed,
            NodeError::Replay(_) | NodeError::Decision(_) | NodeError::NotLeader => Fence::MetadataFailed,
        };
        error!(%error, "this node can't follow the cluster's metadata any more");
        self.fence(why);
    }

    fn fence(&self, why: Fence) {
        if self.fences.fence(why) {
            self.rt.observe(Event::Fenced(why));
        }
    }

    async fn close(mut self, stopped: oneshot::Sender<()>) {
        // Finish the snapshot first: nothing may be written after the clean-shutdown file.
        taken(&mut self.taking).await;
        if let Err(error) = self.give_incoming_up().await {
            return self.fail(&error);
        }
        let (log_start, name) = (self.log.start(), self.name.clone());
        let (rt, fences, checkpoints) = (self.rt, self.fences, self.checkpoints);
        if fences.is_fenced() {
            return;
        }
        match self.log.close().await {
            Ok(recovery_point) => {
                checkpoints.note_closed(Points { name, recovery_point, log_start }).await;
                let _ = stopped.send(());
            }
            Err(error) if error.kind == DiskErrorKind::NoSpace => {
                warn!(%error, "the disk is full: the metadata log is left for the next start to recover");
            }
            Err(error) => {
                error!(%error, "the metadata log can't be closed");
                if fences.fence(Fence::SyncFailed) {
                    rt.observe(Event::Fenced(Fence::SyncFailed));
                }
            }
        }
    }
}

/// Waits until the snapshot in progress, if any, has succeeded or failed.
async fn taken(taking: &mut Option<Taking>) {
    if let Some(taking) = taking {
        taking.ended().await;
    }
}

impl fmt::Display for NodeError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            NodeError::Disk(error) | NodeError::Full(error) => error.fmt(f),
            NodeError::Fenced => f.write_str("the data directory is fenced"),
            NodeError::Append(error) => write!(f, "metadata log: {error}"),
            NodeError::Truncate(error) => write!(f, "metadata log: {error}"),
            NodeError::Replay(error) => error.fmt(f),
            NodeError::Decision(error) => write!(f, "a decision that can't be replayed: {error}"),
            NodeError::NotLeader => f.write_str("decided without leading the metadata quorum"),
        }
    }
}
