//! The KRaft driver: the one task that owns this node's quorum state, controller and metadata log.
//!
//! Each iteration feeds events to the Raft core (`raft_effects`), runs controller writes
//! (`controller_writes`), and then fsyncs all new records at once so that they can commit. Nothing is written
//! after a log directory failure.

use super::cluster_size::ClusterSize;
use super::committed_image::PublisherHandle;
use super::controller_writes::PendingCommits;
use super::failure_detector::LivenessAlert;
use super::handle::{INBOX_MAX, QuorumView, Request};
use super::history::HistoryTracker;
use super::log_replay::ReplayError;
use super::members::voter_addresses::{AddressWarnings, FoundVoter};
use super::members::{LeaderAddress, QuorumMembers};
use super::no_controller_warning::NoControllerWarning;
use super::peers::Peers;
use super::replay_check::ReplayChecker;
use super::security_image::SecurityImage;
use super::snapshot::SnapshotInProgress;
use super::snapshot::policy::SnapshotPolicy;
use super::timestamps::Purge;
use crate::mutation_quotas::Mutations;
use bytes::Bytes;
use controller::{Controller, Decision, NodeEndpoint};
use log::snapshot::{Snapshots, Writer};
use log::{AppendError, Log, PartitionName, TruncateError};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch, Offset, PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use raft::{Failure, Input, Quorum, RequestId, Response, Token};
use runtime::{DiskError, Event, OfflineReason, Runtime};
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use storage::checkpoints::{Checkpoints, LogOffsets};
use storage::dir_failure::LogDirFailure;
use storage::disk_full::DiskFullReporter;
use storage::disk_space::DiskSpaceMonitor;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{error, warn};

/// Capacity of the quorum event queue. Further senders wait.
pub(super) const EVENTS_MAX: usize = 256;

/// Maximum time that a stopping leader waits for the other voters to acknowledge its resignation.
const RESIGN_TIMEOUT: Duration = Duration::from_millis(500);

/// An iteration that takes this long counts as a stall. It is half the broker heartbeat interval.
const STALL_MIN: Duration = Duration::from_secs(1);
/// Time in which a live majority elects a new active controller.
const ELECTED_WITHIN: Duration = Duration::from_secs(3);
/// Maximum time spent on requests before their records are fsynced, even if more are queued.
const FLUSH_INTERVAL_MAX: Duration = Duration::from_millis(100);

/// The metadata log's one partition, as events name it.
pub(super) const METADATA: PartitionKey =
    PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };

/// State of the metadata task.
pub struct KraftDriver<R: Runtime> {
    pub(super) rt: R,
    pub(super) settings: BrokerSettings,
    pub(super) name: PartitionName,
    pub(super) log: Log<R::Disk>,
    pub(super) quorum: Quorum,
    pub(super) controller: Controller,
    pub(super) history: HistoryTracker,
    /// The snapshot files.
    pub(super) snapshots: Snapshots<R::Disk>,
    /// The existing snapshots, and when the next is due.
    pub(super) snapshot_policy: SnapshotPolicy,
    /// The snapshot that this node is taking.
    pub(super) taking: Option<SnapshotInProgress>,
    /// The snapshot that this node is fetching from the leader.
    pub(super) incoming: Option<Writer<R::Disk>>,
    /// Batches in the log's files that Kafka cannot read, until they are deleted.
    pub(super) purge: Option<Purge>,
    /// Handle to the metadata publisher.
    pub(super) applied: PublisherHandle,
    pub(super) security_image: Arc<SecurityImage>,
    pub(super) checkpoints: Checkpoints,
    pub(super) dir_failure: LogDirFailure,
    /// The clients' controller mutation quotas.
    pub(super) mutations: Mutations,
    /// Responses that wait for a commit.
    pub(super) pending: PendingCommits,
    /// Records that a new active controller must write before any others.
    pub(super) activation: VecDeque<Decision<()>>,
    pub(super) requests: mpsc::Receiver<Request>,
    /// Notified on a stop request, in case the task is waiting for disk space and cannot read its queue.
    pub(super) stopping: Arc<Notify>,
    /// Whether this node is stopping and reads no more requests.
    pub(super) listeners_closed: bool,
    /// Rate limiter for disk-full log messages.
    pub(super) full: DiskFullReporter,
    pub(super) space: DiskSpaceMonitor,
    /// Since when the metadata log has lacked disk space. Read by the broker lifecycle.
    pub(super) stuck: Arc<Snapshot<Option<Instant>>>,
    /// Quorum events. They have priority, so that elections do not wait for controller writes.
    pub(super) events: mpsc::Receiver<QuorumEvent>,
    pub(super) peers: Peers<R>,
    pub(super) members: QuorumMembers,
    /// Alerts for the broker failure detector.
    pub(super) alerts: mpsc::Sender<LivenessAlert>,
    /// Notifies the unclean recovery task that partitions have no leader.
    pub(super) leaderless: Arc<Notify>,
    /// Notifies the balancer of a commit of the active controller.
    pub(super) commits: Arc<Notify>,
    /// The rounds of automatic preferred elections, for the task that runs them.
    pub(super) balancing: mpsc::Sender<controller::ElectLeaders>,
    /// Raft requests that await a response. Size limit: one delayed fetch for each replica.
    pub(super) raft_requests: BTreeMap<Token, PendingRaftRequest>,
    pub(super) next_token: u64,
    pub(super) leadership: Arc<Snapshot<QuorumLeadership>>,
    /// State of the warning that there is no active controller.
    pub(super) no_controller_warning: NoControllerWarning,
    pub(super) address_warnings: AddressWarnings,
    /// Present on the active controller, if the runtime checks replays.
    pub(super) replay_checker: Option<ReplayChecker>,
}

/// A Raft request that awaits its response.
pub(super) struct PendingRaftRequest {
    pub(super) bytes_max: usize,
    pub(super) reply: oneshot::Sender<RaftReply>,
}

/// The quorum's leader, as far as this node knows.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct QuorumLeadership {
    /// The quorum's epoch.
    pub epoch: LeaderEpoch,
    /// The leader. This node is named only once its controller is active. Another node stays named until it
    /// has a successor, even if it is dead.
    pub leader: Option<BrokerId>,
    /// Since when there has been no contact with an active controller; `None` while there is.
    pub no_controller_since: Option<Instant>,
}

impl QuorumLeadership {
    /// The active controller, while this node is in contact with it.
    pub fn active(self) -> Option<BrokerId> {
        self.leader.filter(|_| self.no_controller_since.is_none())
    }

    /// Whether there has been no contact with an active controller for longer than an election takes.
    pub fn lacks_controller(self, now: Instant) -> bool {
        self.no_controller_since.is_some_and(|since| now >= since + ELECTED_WITHIN)
    }
}

/// An event from another member of the quorum.
pub(super) enum QuorumEvent {
    /// A replica sent a request.
    Request(InboundRaftRequest),
    /// A voter responded.
    Response(RequestId, Response),
    /// A request to a voter failed.
    Failure(RequestId, Failure),
    /// The next request or response names a leader at this address.
    Leader(LeaderAddress),
    /// A search has found a voter.
    Found(FoundVoter),
    /// This controller belongs to another quorum with the same cluster ID.
    OtherQuorum(NodeEndpoint),
    /// This node is stopping and reads no more requests.
    ListenersClosed,
}

/// A Raft request from another replica.
pub(super) struct InboundRaftRequest {
    /// The request.
    pub(super) request: raft::Request,
    /// Maximum bytes to fetch. The first batch may exceed it.
    pub(super) bytes_max: usize,
    /// Channel for the response.
    pub(super) reply: oneshot::Sender<RaftReply>,
}

/// The response to another replica's Raft request.
#[derive(Debug)]
pub struct RaftReply {
    /// The quorum's response, without the log or snapshot data.
    pub response: Response,
    /// Log batches or a snapshot chunk, within the requested size.
    pub bytes: Bytes,
    /// The log start offset.
    pub log_start: Offset,
}

/// Why the task cannot continue.
#[derive(Debug, thiserror::Error)]
pub enum DriverError {
    /// The disk failed.
    #[error("{0}")]
    Disk(DiskError),
    /// The node is stopping, and a required write still finds the disk full.
    #[error("{0}")]
    Full(DiskError),
    /// Another task has failed the log directory.
    #[error("the data directory has failed")]
    DirFailed,
    /// An append failed. After [`AppendError::NoSpace`] the log is unchanged.
    #[error("metadata log: {0}")]
    Append(AppendError),
    /// A truncation failed.
    #[error("metadata log: {0}")]
    Truncate(TruncateError),
    /// The log can't be read.
    #[error("{0}")]
    Replay(ReplayError),
    /// The controller cannot replay its own records. This is a bug, caught before they are appended.
    #[error("cannot replay the controller's own records: {0}")]
    Decision(controller::ReplayError),
    /// The controller wrote while this node is not the quorum's leader. This is a bug.
    #[error("the controller wrote records while not the leader of the metadata quorum")]
    NotLeader,
    /// This node's directory says that it is the only voter of a cluster that has continued without it.
    #[error(
        "this node was formatted as the only voter of a new cluster, or runs on an old copy of the only voter, but \
         the controller at {}:{} has metadata that it lacks. Mount this node's volume. If that is lost, empty the \
         directory and run `tidemark format --replacement`",
        .0.host,
        .0.port
    )]
    OtherQuorum(NodeEndpoint),
}

impl<R: Runtime> KraftDriver<R> {
    /// Runs until a stop request or a log directory failure. After a failure, requests get no response.
    pub async fn run(mut self) {
        match self.serve().await {
            Ok(Some(stopped)) => self.close(stopped).await,
            Ok(None) => {}
            Err(error) => self.fail(&error),
        }
    }

    /// Starts to take part in the quorum.
    async fn start(&mut self) -> Result<(), DriverError> {
        self.search_history().await?;
        self.publish_history();
        self.check_other_controllers().await?;
        // Opening the log has fsynced it.
        self.process(Input::Synced { end: self.log.durable_end() }).await?;
        // Before a new epoch appends, so that the first commit covers everything before the roll.
        self.purge_timestamp_deltas().await?;
        self.process(Input::Start).await?;
        self.flush().await?;
        self.apply_retention().await?;
        self.purge_timestamp_deltas().await
    }

    /// Serves requests. Returns a stop request's reply channel, or `None` when all handles are dropped.
    async fn serve(&mut self) -> Result<Option<oneshot::Sender<()>>, DriverError> {
        self.start().await?;
        let mut drained = Vec::with_capacity(INBOX_MAX);
        let mut event = Vec::with_capacity(EVENTS_MAX);
        let mut woken = self.rt.now();
        loop {
            let mut stalled = self.has_waited_since(woken);
            // Only one snapshot is in progress at a time.
            let snapshot =
                self.snapshot_policy.deadline().filter(|_| self.taking.is_none() && self.incoming.is_none());
            let session_deadline = self.controller.next_deadline().filter(|_| self.reads_heartbeats());
            let deadlines = [self.quorum.next_deadline(), session_deadline, snapshot];
            let deadline = deadlines.into_iter().flatten().min();
            let sleep = self.rt.sleep_until(deadline.unwrap_or_default());
            tokio::select! { biased;
                _ = self.events.recv_many(&mut event, EVENTS_MAX) => {}
                received = self.requests.recv_many(&mut drained, INBOX_MAX), if !self.pending.is_full() => {
                    if received == 0 {
                        return Ok(None);
                    }
                }
                () = wait_for_snapshot(&mut self.taking), if self.taking.is_some() => {}
                () = sleep, if deadline.is_some() => {}
            }
            woken = self.rt.now();
            stalled |= session_deadline.is_some_and(|due| woken.since(due) >= STALL_MIN);
            self.check_dir()?;
            self.drain(&mut drained);
            for event in event.drain(..) {
                self.handle_event(event).await?;
            }
            if self.quorum.next_deadline().is_some_and(|deadline| deadline <= self.rt.now()) {
                self.process(Input::Tick).await?;
            }
            let mut begun = woken;
            for request in drained.drain(..) {
                // Controller writes can be slow. Handle quorum events between them, so that voters do not
                // wait and keep replicating.
                while let Ok(event) = self.events.try_recv() {
                    self.handle_event(event).await?;
                }
                if self.rt.now().since(begun) >= FLUSH_INTERVAL_MAX {
                    self.flush().await?;
                    begun = self.rt.now();
                }
                match request {
                    Request::Write(decide) => self.decide(decide).await?,
                    Request::ChangeVoters(attempt) => self.change_voters(attempt).await?,
                    Request::Read(query) => {
                        let (quorum, controller) = (&self.quorum, &self.controller);
                        query(&QuorumView { quorum, controller, now: self.rt.now(), wall: self.wall() });
                    }
                    Request::Stop(stopped) => {
                        if self.purge.is_some() {
                            // Kafka may be the next to open this directory.
                            wait_for_snapshot(&mut self.taking).await;
                            self.flush().await?;
                            self.maintain_snapshots().await?;
                        }
                        self.resign().await?;
                        self.store_history(true).await?;
                        return Ok(Some(stopped));
                    }
                }
            }
            // Check after handling the queued requests: a stall of this node must not expire broker sessions.
            if stalled || self.has_waited_since(woken) {
                self.controller.extend_sessions(self.rt.now());
            }
            if self.requests.is_empty() && self.reads_heartbeats() {
                self.expire().await?;
            }
            self.flush().await?;
            self.maintain_snapshots().await?;
        }
    }

    /// Whether heartbeats can reach the controller. Broker sessions must not expire while they cannot.
    fn reads_heartbeats(&self) -> bool {
        !self.listeners_closed && !self.pending.is_full()
    }

    /// Whether so much time has passed since `then` that the disk or the whole process must have stalled.
    fn has_waited_since(&self, then: Instant) -> bool {
        self.rt.now().since(then) >= STALL_MIN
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

    async fn handle_event(&mut self, event: QuorumEvent) -> Result<(), DriverError> {
        let input = match event {
            QuorumEvent::Request(InboundRaftRequest { request, bytes_max, reply }) => {
                let token = Token(self.next_token);
                self.next_token += 1;
                self.raft_requests.insert(token, PendingRaftRequest { bytes_max, reply });
                Input::Request(token, request)
            }
            QuorumEvent::Response(id, response) => Input::Response(id, response),
            QuorumEvent::Failure(id, failure) => Input::Failed(id, failure),
            QuorumEvent::ListenersClosed => {
                self.listeners_closed = true;
                let config = self.quorum.config();
                // A single voter can still commit the pending writes, and a follower can still fetch.
                if self.quorum.leader() != Some(self.settings.node_id) || config.voters.is_only(config.me) {
                    return Ok(());
                }
                Input::Resign
            }
            QuorumEvent::Leader(leader) => {
                let known = self.members.controllers.load();
                if let Some(controllers) = known.with_leader(leader, self.quorum.epoch()) {
                    self.members.controllers.publish(controllers);
                }
                return Ok(());
            }
            QuorumEvent::OtherQuorum(at) => {
                // A node that has handed the quorum over may lag behind it.
                let config = self.quorum.config();
                return if config.voters.is_only(config.me) {
                    Err(DriverError::OtherQuorum(at))
                } else {
                    Ok(())
                };
            }
            QuorumEvent::Found(voter) => {
                self.use_found_address(&voter);
                return Ok(());
            }
        };
        self.process(input).await
    }

    /// Resigns leadership, and waits briefly for the other voters to acknowledge it.
    async fn resign(&mut self) -> Result<(), DriverError> {
        self.process(Input::Resign).await?;
        self.flush().await?;
        let end = self.rt.now() + RESIGN_TIMEOUT;
        while self.quorum.is_announcing_resignation() {
            let sleep = self.rt.sleep_until(end);
            let event = tokio::select! { biased;
                event = self.events.recv() => event,
                () = sleep => None,
            };
            let Some(event) = event else { break };
            self.handle_event(event).await?;
        }
        Ok(())
    }

    /// Processes an input and its effects, then writes any activation records.
    pub(super) async fn process(&mut self, input: Input) -> Result<(), DriverError> {
        self.perform(input).await?;
        self.activate().await
    }

    /// Fsyncs all appended records, processes the results, and publishes the leadership.
    async fn flush(&mut self) -> Result<(), DriverError> {
        self.store_initial_voters().await?;
        while let Some(end) = self.sync().await? {
            self.publish_history();
            self.process(Input::Synced { end }).await?;
            self.store_initial_voters().await?;
        }
        self.publish_history();
        self.publish_leadership();
        self.warn_of_refused_truncation();
        self.peers.set_cluster_size(ClusterSize(self.controller.committed().broker_count()));
        self.store_history(false).await
    }

    /// Publishes the quorum's leader within this process, and logs a warning if there has been none for long.
    fn publish_leadership(&mut self) {
        let me = self.settings.node_id;
        let active = self.controller.active().is_some();
        assert!(active || self.pending.is_empty(), "responses are pending on an inactive controller");
        let leader = self.quorum.leader().filter(|leader| *leader != me || active);
        let leader = leader.filter(|_| self.quorum.refused_truncation().is_none());
        let before = *self.leadership.load();
        let in_contact = leader.is_some() && self.quorum.has_live_leader();
        let no_controller_since =
            (!in_contact).then(|| before.no_controller_since.unwrap_or_else(|| self.rt.now()));
        let leadership = QuorumLeadership { epoch: self.quorum.epoch(), leader, no_controller_since };
        if before != leadership {
            self.leadership.publish(leadership);
            let known = self.members.controllers.load();
            if let Some(controllers) = leader.and_then(|id| known.without_former_leader(id, leadership.epoch))
            {
                self.members.controllers.publish(controllers);
            }
            // If the queue is full, the detector is already awake.
            let _ = self.alerts.try_send(LivenessAlert::LeaderChanged);
        }
        // A single voter needs no majority, so the cause is something else and is logged elsewhere.
        let is_alone = self.quorum.config().voters.is_only(self.quorum.config().me);
        let is_led = is_alone || leadership.active().is_some();
        if let Some(lasted) = self.no_controller_warning.check(is_led, self.rt.now()) {
            warn!(
                seconds = lasted.as_secs(),
                "no active controller: a majority of the controllers must be running and able to reach \
                 each other; until then failed brokers are not replaced as leaders and topics cannot be \
                 changed"
            );
            let controllers = self.members.controllers.load();
            if controllers.stored.is_some() {
                warn!(
                    voters = controllers.voter_list(),
                    "if the voters have moved from these addresses, list their new ones in \
                     controller.quorum.bootstrap.servers on every node, and restart the nodes"
                );
            }
        }
    }

    /// The metadata log's checkpoint offsets. Recovery reports corruption below the recovery point instead of
    /// truncating it.
    pub(super) fn log_offsets(&self) -> LogOffsets {
        let (recovery_point, log_start) = (self.log.recovery_point(), self.log.start());
        LogOffsets { name: self.name.clone(), recovery_point, log_start }
    }

    /// Fails if the log directory has failed.
    pub(super) fn check_dir(&self) -> Result<(), DriverError> {
        if self.dir_failure.has_failed() { Err(DriverError::DirFailed) } else { Ok(()) }
    }

    pub(super) fn wall(&self) -> Timestamp {
        Timestamp(self.rt.wall_ms())
    }

    fn fail(&mut self, error: &DriverError) {
        let why = match error {
            // The task that failed the directory has logged the reason.
            DriverError::DirFailed => return,
            DriverError::Full(error) => {
                warn!(%error, "stopping without closing the metadata log: {}", error.shortage());
                return;
            }
            DriverError::Disk(_) => OfflineReason::SyncFailed,
            DriverError::Truncate(TruncateError::Corrupt { .. }) => OfflineReason::Damaged,
            DriverError::Append(_) | DriverError::Truncate(_) => OfflineReason::WriteFailed,
            DriverError::Replay(_)
            | DriverError::Decision(_)
            | DriverError::NotLeader
            | DriverError::OtherQuorum(_) => OfflineReason::MetadataFailed,
        };
        error!(%error, "the metadata task has failed; stopping");
        self.fail_dir(why);
    }

    fn fail_dir(&self, why: OfflineReason) {
        if self.dir_failure.fail(why) {
            self.rt.report(Event::Fenced(why));
        }
    }

    async fn close(mut self, stopped: oneshot::Sender<()>) {
        // Finish the snapshot first: nothing may be written after the clean-shutdown file.
        wait_for_snapshot(&mut self.taking).await;
        if let Err(error) = self.discard_incoming().await {
            return self.fail(&error);
        }
        let (log_start, name) = (self.log.start(), self.name.clone());
        let (rt, dir_failure, checkpoints) = (self.rt, self.dir_failure, self.checkpoints);
        if dir_failure.has_failed() {
            return;
        }
        match self.log.close().await {
            Ok(recovery_point) => {
                checkpoints.record_closed(LogOffsets { name, recovery_point, log_start }).await;
                let _ = stopped.send(());
            }
            Err(error) if error.is_shortage() => {
                warn!(%error, "cannot close the metadata log: {}; the next start will recover it", error.shortage());
            }
            Err(error) => {
                error!(%error, "the metadata log can't be closed");
                if dir_failure.fail(OfflineReason::SyncFailed) {
                    rt.report(Event::Fenced(OfflineReason::SyncFailed));
                }
            }
        }
    }
}

/// Waits until the snapshot in progress, if any, has succeeded or failed.
async fn wait_for_snapshot(taking: &mut Option<SnapshotInProgress>) {
    if let Some(taking) = taking {
        taking.ended().await;
    }
}
