//! Handle for sending requests to the metadata task and awaiting their results.
//!
//! A change is a closure over the controller's state. The task runs it, appends its records, and responds
//! when they commit. A new API therefore needs no change to the task.

use super::committed_image::Applied;
use super::driver::{Heard, Leadership, Question, Told};
use super::failure_detector::Alarm;
use super::unclean_recovery::Requested;
use crate::quotas::{Mutations, Mutator};
use crate::support::fd_budget::Descriptors;
use controller::{
    AlterConfigs, AlterOutcome, AlterPartitions, AlterQuotas, BrokerRegistration, Controller,
    ControllerRegistration, CreatePartitions, CreateTopics, Decision, DeletedTopic, ElectLeaders,
    ElectionKind, ElectionOutcomes, Heartbeat, HeartbeatReply, LoseReplicas, LossOutcome, PartitionsOutcome,
    ProducerIdBlock, Reason, ReassignPartitions, ReassignmentOutcomes, Refusal, TopicDraws, TopicOutcome,
    TopicToDelete, UpdateFeatures,
};
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Instant, Offset, Timestamp};
use raft::Quorum;
use std::future::Future;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};

/// Capacity of the task's request queue. Further callers wait.
pub const INBOX_MAX: usize = 256;

/// Placeholder for a topic's random values, which the task fills in.
pub const UNDRAWN: TopicDraws = TopicDraws { id: [0, 0], start: 0 };

/// The state available to a controller write.
pub struct Desk<'a> {
    /// The controller, which rejects writes unless it is active.
    pub controller: &'a mut Controller,
    /// The monotonic clock.
    pub now: Instant,
    /// The offset that the next record will have.
    pub next: Offset,
    /// This node.
    pub me: BrokerId,
    /// The file descriptor budget for partitions.
    pub descriptors: Descriptors,
    /// The clients' controller mutation quotas.
    pub mutations: &'a mut Mutations,
    /// Random bits.
    pub draw: &'a mut dyn FnMut() -> u64,
}

/// Records to append, and the callback for their result.
pub(super) struct Plan {
    /// Has no records if nothing changes.
    pub(super) decision: Decision<()>,
    /// Called when the log is committed up to these records, or with an error.
    pub(super) done: Done,
}

/// Callback that receives the committed end offset, or the reason why the commit cannot be confirmed.
pub(super) type Done = Box<dyn FnOnce(Result<Offset, Refusal>) + Send>;

/// A controller write. It returns `None` if it has already responded with an error.
pub(super) type Decide = Box<dyn FnOnce(&mut Desk<'_>) -> Option<Plan> + Send>;

/// Read-only view of the quorum and the controller.
pub struct Seen<'a> {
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
pub(super) type Look = Box<dyn FnOnce(&Seen<'_>) + Send>;

/// A request to the metadata task.
pub(super) enum Request {
    /// A write.
    Decide(Decide),
    /// A read.
    Look(Look),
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
    pub(super) heard: mpsc::Sender<Heard>,
    pub(super) applied: Applied,
    pub(super) leadership: Arc<Snapshot<Leadership>>,
    pub(super) alarms: mpsc::Sender<Alarm>,
    pub(super) recoveries: mpsc::Sender<Requested>,
    /// Whether this handle rejects all writes.
    pub(super) refuses: bool,
}

impl Handle {
    /// The quorum's leader, as far as this node knows.
    pub fn leadership(&self) -> Leadership {
        *self.leadership.load()
    }

    /// The node to send writes to: the active controller, while this node is in contact with it.
    pub fn decider(&self) -> Option<BrokerId> {
        let known = self.leadership();
        // A node with a full disk does not hear from the leader, which may well still be active.
        if self.is_held_up() { known.leader } else { known.active() }
    }

    /// Whether there has been no active controller for longer than an election takes, so that waiting is
    /// pointless.
    pub fn is_vacant(&self, now: Instant) -> bool {
        self.decider().is_none() && self.leadership().is_vacant(now)
    }

    /// Whether the last quorum write failed because the disk is full.
    pub fn is_held_up(&self) -> bool {
        self.stuck.load().is_some()
    }

    /// Whether the metadata log has lacked disk space for longer than `STUCK_AFTER`. Such a node sees no
    /// metadata changes, so it does not know which partitions it leads.
    pub fn is_stuck(&self, now: Instant) -> bool {
        self.stuck.load().is_some_and(|since| now > since + STUCK_AFTER)
    }

    /// A handle that rejects every write with the error for an unknown outcome.
    pub fn refusing(&self) -> Handle {
        Handle { refuses: true, ..self.clone() }
    }

    /// Queues another replica's Raft request for this node's quorum. Returns, once it is queued, a future for
    /// the response, which yields `None` if the task has stopped.
    pub async fn ask(
        &self,
        request: raft::Request,
        bytes_max: usize,
    ) -> impl Future<Output = Option<Told>> + Send + use<> {
        let (reply, told) = oneshot::channel();
        let question = Heard::Question(Question { request, bytes_max, reply });
        // If the task has stopped, the reply channel is dropped with the request.
        let _ = self.heard.send(question).await;
        async move { told.await.ok() }
    }

    /// Runs the read-only query `query` in the task. `None` if the task has stopped.
    pub async fn look<T: Send + 'static>(
        &self,
        look: impl FnOnce(&Seen<'_>) -> T + Send + 'static,
    ) -> Option<T> {
        let (reply, seen) = oneshot::channel();
        let look = Box::new(move |at: &Seen<'_>| drop(reply.send(look(at))));
        self.requests.send(Request::Look(look)).await.ok()?;
        seen.await.ok()
    }

    /// Runs a write on the active controller and returns when it is committed. After an error with
    /// [`Reason::NotController`], the write may still commit.
    pub async fn decide<T: Send + 'static>(
        &self,
        decide: impl FnOnce(&mut Desk<'_>) -> Result<Decision<T>, Refusal> + Send + 'static,
    ) -> Result<Committed<T>, Refusal> {
        let (reply, answer) = oneshot::channel();
        let decide = Box::new(move |desk: &mut Desk<'_>| match decide(desk) {
            Ok(Decision { records, atomicity, reply: value }) => {
                let done = move |end: Result<Offset, Refusal>| {
                    // The caller may have stopped waiting.
                    let _ = reply.send(end.map(|end| Committed { value, end }));
                };
                let decision = Decision { records, atomicity, reply: () };
                Some(Plan { decision, done: Box::new(done) })
            }
            Err(refusal) => {
                let _ = reply.send(Err(refusal));
                None
            }
        });
        if self.refuses {
            let message =
                "The controller has not answered: this may have been done, or be done yet.".to_owned();
            return Err(Refusal { reason: Reason::NotController, message });
        }
        let stopped =
            || Refusal { reason: Reason::NotController, message: "The node is stopping.".to_owned() };
        self.requests.send(Request::Decide(decide)).await.map_err(|_| stopped())?;
        answer.await.unwrap_or_else(|_| Err(stopped()))
    }

    /// Waits until this broker has applied all records below `end`. Returns false if the publisher has
    /// stopped.
    pub async fn applied(&self, end: Offset) -> bool {
        self.applied.wait(end).await
    }

    /// Reports this broker's registration in `epoch`, and waits until an image with it is applied. Returns
    /// false if the publisher has stopped.
    pub async fn joined(&self, epoch: BrokerEpoch) -> bool {
        self.applied.joined(epoch).await
    }

    /// Stops the metadata publisher after its current work.
    pub async fn stop_applying(&self) {
        self.applied.stop().await;
    }

    /// Registers a broker.
    pub async fn register_broker(
        &self,
        request: BrokerRegistration,
    ) -> Result<Committed<BrokerEpoch>, Refusal> {
        self.decide(move |desk| desk.register_broker(&request)).await
    }

    /// Handles a broker's heartbeat.
    pub async fn heartbeat(&self, heartbeat: Heartbeat) -> Result<Committed<HeartbeatReply>, Refusal> {
        self.decide(move |desk| desk.controller.heartbeat(desk.now, &heartbeat)).await
    }

    /// Reports that a broker's heartbeat connection has closed, so that the failure detector probes it.
    pub fn cut_off(&self, id: BrokerId) {
        // If the alert is dropped, the missing heartbeats trigger a probe later.
        let _ = self.alarms.try_send(Alarm::CutOff(id));
    }

    /// Registers a controller.
    pub async fn register_controller(&self, request: ControllerRegistration) -> Result<(), Refusal> {
        self.decide(move |desk| desk.controller.register_controller(&request)).await.map(drop)
    }

    /// Handles an AlterPartition request.
    pub async fn alter_partitions(&self, request: AlterPartitions) -> Result<Vec<AlterOutcome>, Refusal> {
        Ok(self.decide(move |desk| desk.controller.alter_partitions(&request)).await?.value)
    }

    /// Marks a broker's replicas as lost.
    pub async fn lose_replicas(&self, request: LoseReplicas) -> Result<Vec<LossOutcome>, Refusal> {
        Ok(self.decide(move |desk| desk.controller.lose_replicas(&request)).await?.value)
    }

    /// Allocates a block of producer IDs to a broker.
    pub async fn allocate_producer_ids(
        &self,
        id: BrokerId,
        epoch: BrokerEpoch,
    ) -> Result<ProducerIdBlock, Refusal> {
        Ok(self.decide(move |desk| desk.controller.allocate_producer_ids(id, epoch)).await?.value)
    }

    /// Creates topics, and returns the outcomes and the throttle time. The partitions that this broker leads
    /// accept writes when this returns.
    pub async fn create_topics(
        &self,
        mut request: CreateTopics,
        by: Mutator,
    ) -> Result<(Vec<TopicOutcome>, Duration), Refusal> {
        let decide = move |desk: &mut Desk<'_>| {
            for topic in &mut request.topics {
                let id = [(desk.draw)(), (desk.draw)()];
                topic.draws = TopicDraws { id, start: (desk.draw)() };
            }
            desk.within(&by, |desk, permits| desk.create_topics(request, permits))
        };
        self.change(decide).await
    }

    /// Deletes topics, and returns the outcomes and the throttle time. This broker has applied the deletion
    /// when this returns.
    pub async fn delete_topics(
        &self,
        topics: Vec<TopicToDelete>,
        by: Mutator,
    ) -> Result<(Vec<DeletedTopic>, Duration), Refusal> {
        let decide = move |desk: &mut Desk<'_>| {
            desk.within(&by, |desk, permits| desk.controller.delete_topics(&topics, permits))
        };
        self.change(decide).await
    }

    /// Adds partitions, and returns the outcomes and the throttle time. The partitions that this broker leads
    /// accept writes when this returns.
    pub async fn create_partitions(
        &self,
        mut request: CreatePartitions,
        by: Mutator,
    ) -> Result<(Vec<PartitionsOutcome>, Duration), Refusal> {
        let decide = move |desk: &mut Desk<'_>| {
            for topic in &mut request.topics {
                topic.start = (desk.draw)();
            }
            desk.within(&by, |desk, permits| desk.create_partitions(request, permits))
        };
        self.change(decide).await
    }

    /// Changes configs. This broker has applied them when this returns.
    pub async fn alter_configs(&self, request: AlterConfigs) -> Result<Vec<Result<(), Refusal>>, Refusal> {
        self.change(move |desk| desk.controller.alter_configs(&request)).await
    }

    /// Starts or cancels partition reassignments. Does not wait for the new replicas to catch up.
    pub async fn reassign_partitions(
        &self,
        request: ReassignPartitions,
    ) -> Result<Vec<ReassignmentOutcomes>, Refusal> {
        self.change(move |desk| desk.controller.reassign_partitions(&request)).await
    }

    /// Elects leaders. An unclean election first queries the replicas' logs.
    pub async fn elect_leaders(&self, request: ElectLeaders) -> Result<Vec<ElectionOutcomes>, Refusal> {
        let mut recoveries = Vec::new();
        if request.kind == ElectionKind::Unclean && !self.refuses {
            let (reply, compared) = oneshot::channel();
            // On a node that is not a controller there is no receiver, and the write below is rejected.
            let _ = self.recoveries.send((request.clone(), reply)).await;
            recoveries = compared.await.unwrap_or_default();
        }
        self.change(move |desk| desk.controller.elect_leaders(&request, &recoveries)).await
    }

    /// Sets and removes client quotas.
    pub async fn alter_quotas(&self, request: AlterQuotas) -> Result<Vec<Result<(), Refusal>>, Refusal> {
        self.change(move |desk| desk.controller.alter_quotas(&request)).await
    }

    /// Changes the levels of finalized features.
    pub async fn update_features(&self, request: UpdateFeatures) -> Result<(), Refusal> {
        self.change(move |desk| desk.controller.update_features(&request)).await
    }

    /// Unregisters a broker.
    pub async fn unregister_broker(&self, id: BrokerId) -> Result<(), Refusal> {
        self.change(move |desk| desk.controller.unregister_broker(id)).await
    }

    /// Runs a write on the active controller, and waits until this broker has applied it.
    async fn change<T: Send + 'static>(
        &self,
        decide: impl FnOnce(&mut Desk<'_>) -> Result<Decision<T>, Refusal> + Send + 'static,
    ) -> Result<T, Refusal> {
        let Committed { value, end } = self.decide(decide).await?;
        self.applied(end).await;
        Ok(value)
    }

    /// Stops the task, which resigns and closes the log. Returns false if it had already stopped or could not
    /// close the log.
    pub async fn stop(&self) -> bool {
        let (reply, stopped) = oneshot::channel();
        self.stopping.notify_one();
        self.requests.send(Request::Stop(reply)).await.is_ok() && stopped.await.is_ok()
    }
}
