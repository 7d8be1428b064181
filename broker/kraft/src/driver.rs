//! The KRaft driver: the one task that owns this node's quorum state, controller and metadata log.
//!
//! Each iteration feeds `quorum_events` to the Raft core (`raft_effects`), runs controller writes
//! (`controller_writes`), and then fsyncs all new records at once so that they can commit. Nothing is written
//! after a log directory failure.

use super::cluster_size::ClusterSize;
use super::committed_image::PublisherHandle;
use super::controller_writes::PendingCommits;
use super::driver_error::DriverError;
use super::failure_detector::LivenessAlert;
use super::handle::{INBOX_MAX, QuorumView, Request};
use super::history::HistoryTracker;
use super::leadership::QuorumLeadership;
use super::members::QuorumMembers;
use super::members::voter_addresses::AddressWarnings;
use super::no_controller_warning::NoControllerWarning;
use super::peers::Peers;
use super::quorum_events::{EVENTS_MAX, PendingRaftRequest, QuorumEvent};
use super::replay_check::ReplayChecker;
use super::security_image::SecurityImage;
use super::snapshot::SnapshotInProgress;
use super::snapshot::policy::SnapshotPolicy;
use super::timestamps::Purge;
use crate::mutation_quotas::Mutations;
use controller::{Controller, Decision};
use log::snapshot::{Snapshots, Writer};
use log::{Log, PartitionName};
use model::config::BrokerSettings;
use model::time::Duration;
use model::{Instant, PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use raft::{Input, Quorum, Token};
use runtime::Runtime;
use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;
use storage::checkpoints::{Checkpoints, LogOffsets};
use storage::dir_failure::LogDirFailure;
use storage::disk_full::DiskFullReporter;
use storage::disk_space::DiskSpaceMonitor;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};

/// An iteration that takes this long counts as a stall. It is half the broker heartbeat interval.
const STALL_MIN: Duration = Duration::from_secs(1);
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
            if let Some(stopped) = self.handle_requests(&mut drained, woken).await? {
                return Ok(Some(stopped));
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

    /// Handles the requests that the task took at `begun`, up to a stop request, whose reply channel it
    /// returns.
    async fn handle_requests(
        &mut self,
        drained: &mut Vec<Request>,
        mut begun: Instant,
    ) -> Result<Option<oneshot::Sender<()>>, DriverError> {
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
                    self.prepare_stop().await?;
                    return Ok(Some(stopped));
                }
            }
        }
        Ok(None)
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

    /// Processes an input and its effects, then writes any activation records.
    pub(super) async fn process(&mut self, input: Input) -> Result<(), DriverError> {
        self.perform(input).await?;
        self.activate().await
    }

    /// Fsyncs all appended records, processes the results, and publishes the leadership.
    pub(super) async fn flush(&mut self) -> Result<(), DriverError> {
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

    /// The metadata log's checkpoint offsets. Recovery reports corruption below the recovery point instead of
    /// truncating it.
    pub(super) fn log_offsets(&self) -> LogOffsets {
        let (recovery_point, log_start) = (self.log.recovery_point(), self.log.start());
        LogOffsets { name: self.name.clone(), recovery_point, log_start }
    }

    pub(super) fn wall(&self) -> Timestamp {
        Timestamp(self.rt.wall_ms())
    }
}

/// Waits until the snapshot in progress, if any, has succeeded or failed.
pub(super) async fn wait_for_snapshot(taking: &mut Option<SnapshotInProgress>) {
    if let Some(taking) = taking {
        taking.ended().await;
    }
}
