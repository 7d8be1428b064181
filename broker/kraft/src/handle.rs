//! Handle for sending requests to the metadata task and awaiting their results.
//!
//! A change is a closure over the controller's state. The task runs it, appends its records, and responds
//! when they commit. A new API therefore needs no change to the task.

use super::balancer::BalancerMetrics;
use super::committed_image::PublisherHandle;
use super::controller_writes::open_logs::OpenLogChecker;
use super::failure_detector::LivenessAlert;
use super::handovers::HandoverSender;
use super::leadership::QuorumLeadership;
use super::members::{Controllers, LeaderAddress};
use super::quorum_events::{InboundRaftRequest, QuorumEvent, RaftReply};
use super::security_image::SecurityImage;
use super::unclean_recovery::ElectionRequest;
use super::voter_changes::ChangeAttempt;
use crate::mutation_quotas::{Mutations, Mutator};
use controller::{
    AlterConfigs, AlterOutcome, AlterPartitions, AlterQuotas, ApiError, AssignDirectories, BrokerHeartbeat,
    BrokerRegistration, ClusterImage, Controller, ControllerRegistration, CreatePartitions, CreateTopics,
    Decision, DeletedTopic, ElectLeaders, ElectionKind, ElectionOutcomes, HeartbeatReply, LoseReplicas,
    LossOutcome, PartitionsOutcome, ProducerIdBlock, Reason, ReassignPartitions, ReassignmentOutcomes,
    TopicDraws, TopicOutcome, TopicToDelete,
};
use model::config::SecuritySettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, Offset, Timestamp};
use raft::Quorum;
use records::metadata::MetadataRecord;
use std::future::Future;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};

/// Capacity of the task's request queue. Further callers wait.
pub const INBOX_MAX: usize = 256;

/// Placeholder for a topic's random values, which the task fills in.
pub const RANDOM_PLACEHOLDER: TopicDraws = TopicDraws { id: [0, 0], start: 0 };

/// The state available to a controller write.
pub struct WriteContext<'a> {
    /// The controller, which rejects writes unless it is active.
    pub controller: &'a mut Controller,
    /// The monotonic clock.
    pub now: Instant,
    /// The wall clock.
    pub wall: Timestamp,
    /// The offset that the next record will have.
    pub next: Offset,
    /// This node.
    pub me: BrokerId,
    /// The clients' controller mutation quotas.
    pub mutations: &'a mut Mutations,
    /// Random bits.
    pub random: &'a mut dyn FnMut() -> u64,
}

/// Records to append, and the callback for their result.
pub(super) struct PlannedWrite {
    /// Has no records if nothing changes.
    pub(super) decision: Decision<()>,
    /// Called when the log is committed up to these records, or with an error.
    pub(super) done: CommitCallback,
}

/// Callback that receives the committed end offset, or the reason why the commit cannot be confirmed.
pub(super) type CommitCallback = Box<dyn FnOnce(Result<Offset, ApiError>) + Send>;

/// Observes the writes of a [`Handle`] in the metadata task, so also if their caller has stopped waiting.
pub trait WriteObserver: Send + Sync {
    /// Sees the records of a write and the image before them. Returns a callback for the write's result, if
    /// it needs that.
    fn decided(&self, image: &ClusterImage, records: &[MetadataRecord]) -> Option<ResultCallback>;
}

/// Receives `Ok` when a write is committed, or else the reason why the commit cannot be confirmed.
pub type ResultCallback = Box<dyn FnOnce(Result<(), Reason>) + Send>;

/// A controller write. It returns `None` if it has already responded with an error.
pub(super) type WriteOperation = Box<dyn FnOnce(&mut WriteContext<'_>) -> Option<PlannedWrite> + Send>;

/// Read-only view of the quorum and the controller.
pub struct QuorumView<'a> {
    /// The quorum.
    pub quorum: &'a Quorum,
    /// The controller.
    pub controller: &'a Controller,
    /// The monotonic clock, comparable with their contact times.
    pub now: Instant,
    /// The same moment as wall-clock time.
    pub wall: Timestamp,
}

/// Time for which the metadata log may lack disk space before the broker asks to be fenced.
const STUCK_AFTER: Duration = Duration::from_secs(1);

/// A read-only query of the quorum and the controller.
pub(super) type ReadOperation = Box<dyn FnOnce(&QuorumView<'_>) + Send>;

/// A request to the metadata task.
pub(super) enum Request {
    /// A write.
    Write(WriteOperation),
    /// A read.
    Read(ReadOperation),
    /// A change of the voter set.
    ChangeVoters(ChangeAttempt),
    /// Resigns, closes the log and ends the task. The reply is sent when the log is closed.
    Stop(oneshot::Sender<()>),
}

/// The result of a committed write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Committed<T> {
    /// The controller's reply.
    pub value: T,
    /// One past the last record that the reply depends on.
    pub end: Offset,
}

/// Handle to the metadata task. Cheap to clone.
#[derive(Clone)]
pub struct Handle {
    pub(super) requests: mpsc::Sender<Request>,
    /// Stops a task that is waiting for disk space.
    pub(super) stopping: Arc<Notify>,
    pub(super) stuck: Arc<Snapshot<Option<Instant>>>,
    pub(super) events: mpsc::Sender<QuorumEvent>,
    pub(super) applied: PublisherHandle,
    pub(super) security_image: Arc<SecurityImage>,
    pub(super) leadership: Arc<Snapshot<QuorumLeadership>>,
    pub(super) controllers: Arc<Snapshot<Controllers>>,
    pub(super) security: Arc<SecuritySettings>,
    pub(super) alerts: mpsc::Sender<LivenessAlert>,
    pub(super) recoveries: mpsc::Sender<ElectionRequest>,
    pub(super) open_logs: OpenLogChecker,
    pub(super) handovers: HandoverSender,
    pub(super) balancer: Arc<BalancerMetrics>,
    /// The error message, if this handle rejects all writes.
    pub(super) rejects_writes: Option<&'static str>,
    pub(super) observer: Option<Arc<dyn WriteObserver>>,
}

impl Handle {
    /// The quorum's leader, as far as this node knows.
    pub fn leadership(&self) -> QuorumLeadership {
        *self.leadership.load()
    }

    /// The number of unclean elections that this node has written as the active controller.
    pub fn unclean_elections(&self) -> u64 {
        self.applied.unclean_elections.get()
    }

    /// What the balancer has done on this node.
    pub fn balancer_metrics(&self) -> &BalancerMetrics {
        &self.balancer
    }

    /// The committed image for the authorizer and for logins.
    pub fn security_image(&self) -> &Arc<SecurityImage> {
        &self.security_image
    }

    /// The latest committed image. The published one is behind it while logs are being opened.
    pub fn committed_image(&self) -> Arc<ClusterImage> {
        self.applied.latest().load()
    }

    /// The node to send writes to: the active controller, while this node is in contact with it.
    pub fn write_target(&self) -> Option<BrokerId> {
        let known = self.leadership();
        // A node with a full disk does not hear from the leader, which may well still be active.
        if self.is_disk_full() { known.leader } else { known.active() }
    }

    /// Whether there has been no active controller for longer than an election takes, so that waiting is
    /// pointless.
    pub fn lacks_controller(&self, now: Instant) -> bool {
        self.write_target().is_none() && self.leadership().lacks_controller(now)
    }

    /// Whether the last quorum write failed because the disk is full.
    pub fn is_disk_full(&self) -> bool {
        self.stuck.load().is_some()
    }

    /// Whether the metadata log has lacked disk space for longer than `STUCK_AFTER`. Such a node sees no
    /// metadata changes, so it does not know which partitions it leads.
    pub fn is_stuck(&self, now: Instant) -> bool {
        self.stuck.load().is_some_and(|since| now > since + STUCK_AFTER)
    }

    /// A handle that rejects every write with the error for an unknown outcome.
    pub fn rejecting(&self) -> Handle {
        let message = "The controller did not respond. The request may or may not take effect.";
        Handle { rejects_writes: Some(message), ..self.clone() }
    }

    /// A handle that rejects every write as a standby controller does.
    pub fn standby(&self) -> Handle {
        Handle { rejects_writes: Some("This node is not the active controller."), ..self.clone() }
    }

    /// A handle whose writes `observer` sees.
    pub fn observed(&self, observer: impl WriteObserver + 'static) -> Handle {
        Handle { observer: Some(Arc::new(observer)), ..self.clone() }
    }

    /// Queues another replica's Raft request for this node's quorum. Returns, once it is queued, a future for
    /// the response, which yields `None` if the task has stopped.
    pub async fn submit_raft_request(
        &self,
        request: raft::Request,
        bytes_max: usize,
    ) -> impl Future<Output = Option<RaftReply>> + Send + use<> {
        let (reply, response) = oneshot::channel();
        let event = QuorumEvent::Request(InboundRaftRequest { request, bytes_max, reply });
        // If the task has stopped, the reply channel is dropped with the request.
        let _ = self.events.send(event).await;
        async move { response.await.ok() }
    }

    /// Reports the address that a leader's request gives. The task gets it before a request that is queued
    /// later.
    pub async fn report_leader(&self, leader: LeaderAddress) {
        // The task may have stopped.
        let _ = self.events.send(QuorumEvent::Leader(leader)).await;
    }

    /// Runs the read-only query `query` in the task. `None` if the task has stopped.
    pub async fn read<T: Send + 'static>(
        &self,
        query: impl FnOnce(&QuorumView<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        let (reply, result) = oneshot::channel();
        let query = Box::new(move |at: &QuorumView<'_>| drop(reply.send(query(at))));
        self.requests.send(Request::Read(query)).await.ok()?;
        result.await.ok()
    }

    /// Runs a write on the active controller and returns when it is committed. After an error with
    /// [`Reason::NotController`], the write may still commit.
    pub async fn decide<T: Send + 'static>(
        &self,
        decide: impl FnOnce(&mut WriteContext<'_>) -> Result<Decision<T>, ApiError> + Send + 'static,
    ) -> Result<Committed<T>, ApiError> {
        let (reply, response) = oneshot::channel();
        let observer = self.observer.clone();
        let decide = Box::new(move |context: &mut WriteContext<'_>| match decide(context) {
            Ok(Decision { records, atomicity, reply: value }) => {
                let observe = observer.and_then(|it| it.decided(context.controller.speculative(), &records));
                let done = move |end: Result<Offset, ApiError>| {
                    if let Some(observe) = observe {
                        observe(end.as_ref().map(drop).map_err(|error| error.reason));
                    }
                    // The caller may have stopped waiting.
                    let _ = reply.send(end.map(|end| Committed { value, end }));
                };
                let decision = Decision { records, atomicity, reply: () };
                Some(PlannedWrite { decision, done: Box::new(done) })
            }
            Err(rejection) => {
                let _ = reply.send(Err(rejection));
                None
            }
        });
        if let Some(message) = self.rejects_writes {
            return Err(ApiError { reason: Reason::NotController, message: message.to_owned() });
        }
        let stopped =
            || ApiError { reason: Reason::NotController, message: "The node is stopping.".to_owned() };
        self.requests.send(Request::Write(decide)).await.map_err(|_| stopped())?;
        response.await.unwrap_or_else(|_| Err(stopped()))
    }

    /// Waits until this broker has applied all records below `end`. Returns false if the publisher has
    /// stopped.
    pub async fn applied(&self, end: Offset) -> bool {
        self.applied.wait(end).await
    }

    /// Reports this broker's registration in `epoch`, and waits until an image with it is applied. Returns
    /// false if the publisher has stopped.
    pub async fn joined(&self, epoch: BrokerEpoch) -> bool {
        let has_joined = self.applied.joined(epoch).await;
        if has_joined {
            self.security_image.mark_loaded();
        }
        has_joined
    }

    /// Stops the metadata publisher after its current work.
    pub async fn stop_applying(&self) {
        self.applied.stop().await;
    }

    /// Registers a broker.
    pub async fn register_broker(
        &self,
        request: BrokerRegistration,
    ) -> Result<Committed<BrokerEpoch>, ApiError> {
        self.decide(move |context| context.register_broker(&request)).await
    }

    /// Handles a broker's heartbeat.
    pub async fn heartbeat(&self, heartbeat: BrokerHeartbeat) -> Result<Committed<HeartbeatReply>, ApiError> {
        self.decide(move |context| context.controller.heartbeat(context.now, &heartbeat)).await
    }

    /// Reports that a broker's heartbeat connection has closed, so that the failure detector probes it.
    pub fn heartbeat_connection_closed(&self, id: BrokerId) {
        // If the alert is dropped, the missing heartbeats trigger a probe later.
        let _ = self.alerts.try_send(LivenessAlert::Disconnected(id));
    }

    /// Registers a controller.
    pub async fn register_controller(&self, request: ControllerRegistration) -> Result<(), ApiError> {
        self.decide(move |context| context.controller.register_controller(&request)).await.map(drop)
    }

    /// Handles an AlterPartition request.
    pub async fn alter_partitions(&self, request: AlterPartitions) -> Result<Vec<AlterOutcome>, ApiError> {
        Ok(self.decide(move |context| context.controller.alter_partitions(&request)).await?.value)
    }

    /// Marks a broker's replicas as lost, where another complete replica responds from an open log.
    pub async fn lose_replicas(&self, request: LoseReplicas) -> Result<Vec<LossOutcome>, ApiError> {
        let reported = request.clone();
        let queries = self.read(move |view| view.controller.open_log_queries(&reported)).await;
        let open = (self.open_logs)(queries.unwrap_or_default()).await;
        Ok(self.decide(move |context| context.controller.lose_replicas(&request, &open)).await?.value)
    }

    /// Records the directories that a broker's replicas are in.
    pub async fn assign_directories(&self, request: AssignDirectories) -> Result<Vec<LossOutcome>, ApiError> {
        Ok(self.decide(move |context| context.controller.assign_directories(&request)).await?.value)
    }

    /// Allocates a block of producer IDs to a broker.
    pub async fn allocate_producer_ids(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<ProducerIdBlock, ApiError> {
        Ok(self.decide(move |context| context.controller.allocate_producer_ids(id, epoch)).await?.value)
    }

    /// Creates topics, and returns the outcomes and the throttle time. The partitions that this broker leads
    /// accept writes when this returns.
    pub async fn create_topics(
        &self,
        mut request: CreateTopics,
        by: Mutator,
    ) -> Result<(Vec<TopicOutcome>, Duration), ApiError> {
        let decide = move |context: &mut WriteContext<'_>| {
            for topic in &mut request.topics {
                let id = [(context.random)(), (context.random)()];
                topic.draws = TopicDraws { id, start: (context.random)() };
            }
            context.with_quota(&by, |context, permits| context.create_topics(request, permits))
        };
        self.change(decide).await
    }

    /// Deletes topics, and returns the outcomes and the throttle time. This broker has applied the deletion
    /// when this returns.
    pub async fn delete_topics(
        &self,
        topics: Vec<TopicToDelete>,
        by: Mutator,
    ) -> Result<(Vec<DeletedTopic>, Duration), ApiError> {
        let decide = move |context: &mut WriteContext<'_>| {
            context.with_quota(&by, |context, permits| context.controller.delete_topics(&topics, permits))
        };
        self.change(decide).await
    }

    /// Adds partitions, and returns the outcomes and the throttle time. The partitions that this broker leads
    /// accept writes when this returns.
    pub async fn create_partitions(
        &self,
        mut request: CreatePartitions,
        by: Mutator,
    ) -> Result<(Vec<PartitionsOutcome>, Duration), ApiError> {
        let decide = move |context: &mut WriteContext<'_>| {
            for topic in &mut request.topics {
                topic.start = (context.random)();
            }
            context.with_quota(&by, |context, permits| context.create_partitions(request, permits))
        };
        self.change(decide).await
    }

    /// Changes configs. This broker has applied them when this returns.
    pub async fn alter_configs(&self, request: AlterConfigs) -> Result<Vec<Result<(), ApiError>>, ApiError> {
        self.change(move |context| context.controller.alter_configs(&request)).await
    }

    /// Starts or cancels partition reassignments. Does not wait for the new replicas to catch up.
    pub async fn reassign_partitions(
        &self,
        request: ReassignPartitions,
    ) -> Result<Vec<ReassignmentOutcomes>, ApiError> {
        self.change_leaders(move |controller| controller.reassign_partitions(&request)).await
    }

    /// Elects leaders. An unclean election first queries the replicas' logs.
    pub async fn elect_leaders(&self, request: ElectLeaders) -> Result<Vec<ElectionOutcomes>, ApiError> {
        let mut recoveries = Vec::new();
        if request.kind == ElectionKind::Unclean && self.rejects_writes.is_none() {
            let (reply, compared) = oneshot::channel();
            // On a node that is not a controller there is no receiver, and the write below is rejected.
            let _ = self.recoveries.send((request.clone(), reply)).await;
            recoveries = compared.await.unwrap_or_default();
        }
        self.change_leaders(move |controller| controller.elect_leaders(&request, &recoveries)).await
    }

    /// Sets and removes client quotas.
    pub async fn alter_quotas(&self, request: AlterQuotas) -> Result<Vec<Result<(), ApiError>>, ApiError> {
        self.change(move |context| context.controller.alter_quotas(&request)).await
    }

    /// Unregisters a broker.
    pub async fn unregister_broker(&self, id: BrokerId) -> Result<(), ApiError> {
        self.change(move |context| context.controller.unregister_broker(id)).await
    }

    /// Unregisters a controller, and returns whether it was registered.
    pub async fn unregister_controller(&self, id: BrokerId) -> Result<bool, ApiError> {
        self.change(move |context| context.controller.unregister_controller(id)).await
    }

    /// Runs a write on the active controller, and waits until this broker has applied it.
    pub(super) async fn change<T: Send + 'static>(
        &self,
        decide: impl FnOnce(&mut WriteContext<'_>) -> Result<Decision<T>, ApiError> + Send + 'static,
    ) -> Result<T, ApiError> {
        let Committed { value, end } = self.decide(decide).await?;
        self.applied(end).await;
        Ok(value)
    }

    /// Reports that this node reads no more requests. Its controller then expires no broker sessions. A
    /// leader that needs other voters also resigns, because it commits nothing without their fetches.
    pub async fn report_listeners_closed(&self) {
        // The task may have stopped.
        let _ = self.events.send(QuorumEvent::ListenersClosed).await;
    }

    /// Stops the task, which resigns and closes the log. Returns false if it had already stopped or could not
    /// close the log.
    pub async fn stop(&self) -> bool {
        let (reply, stopped) = oneshot::channel();
        self.stopping.notify_one();
        self.requests.send(Request::Stop(reply)).await.is_ok() && stopped.await.is_ok()
    }
}
