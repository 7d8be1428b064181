//! Sends an operation to the share coordinator of its share-partition, on any broker. Kafka's
//! `PersisterStateManager`.
//!
//! It finds the coordinator in the image, and follows a failover as soon as the image shows it.

use super::coordinator::StateRequest;
use super::state_rpc::{Entry, StateRpc};
use super::{BoxFuture, SHARE_STATE_TOPIC, ShareService};
use crate::groups::partition_of;
use crate::transactions::batch_sender::BatchSender;
use ::coordinator::share_state::{SharePartitionKey, StateOperation, StoredState};
use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::delete_share_group_state::DeleteShareGroupStateRequest;
use protocol::messages::initialize_share_group_state::InitializeShareGroupStateRequest;
use protocol::messages::read_share_group_state::ReadShareGroupStateRequest;
use protocol::messages::read_share_group_state_summary::ReadShareGroupStateSummaryRequest;
use protocol::messages::write_share_group_state::WriteShareGroupStateRequest;
use runtime::Runtime;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::oneshot;

/// Maximum duration of one call, with all its attempts.
pub(super) const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Backoff between attempts, unless a new image arrives first.
const RETRY_BACKOFF: Duration = Duration::from_millis(25);
/// Maximum operations of one [`ShareService::call_all`] in progress.
const CONCURRENT_MAX: usize = 1_000;

/// The result of an operation.
pub(super) type StateResult = Result<StoredState, ErrorCode>;

/// The connections to other brokers' share coordinators, for each API.
pub(super) struct RemoteCoordinators {
    initialize: BatchSender<Entry<InitializeShareGroupStateRequest>>,
    read: BatchSender<Entry<ReadShareGroupStateRequest>>,
    write: BatchSender<Entry<WriteShareGroupStateRequest>>,
    delete: BatchSender<Entry<DeleteShareGroupStateRequest>>,
    summary: BatchSender<Entry<ReadShareGroupStateSummaryRequest>>,
}

impl RemoteCoordinators {
    pub(super) fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        security: &NodeSecurity,
        image: &Arc<Snapshot<ClusterImage>>,
    ) -> RemoteCoordinators {
        RemoteCoordinators {
            initialize: BatchSender::start(rt, settings, security.clone(), image.clone()),
            read: BatchSender::start(rt, settings, security.clone(), image.clone()),
            write: BatchSender::start(rt, settings, security.clone(), image.clone()),
            delete: BatchSender::start(rt, settings, security.clone(), image.clone()),
            summary: BatchSender::start(rt, settings, security.clone(), image.clone()),
        }
    }

    fn send(
        &self,
        to: BrokerId,
        key: SharePartitionKey,
        operation: StateOperation,
    ) -> oneshot::Receiver<StateResult> {
        match operation {
            StateOperation::Initialize { .. } => self.initialize.send(to, StateRpc::entry(key, operation)),
            StateOperation::Read { .. } => self.read.send(to, StateRpc::entry(key, operation)),
            StateOperation::Write { .. } => self.write.send(to, StateRpc::entry(key, operation)),
            StateOperation::Delete => self.delete.send(to, StateRpc::entry(key, operation)),
            StateOperation::Summary => self.summary.send(to, StateRpc::entry(key, operation)),
        }
    }
}

impl ShareService {
    /// Queues an operation at this broker's coordinator, and returns the future of its result. `sent_after`
    /// is a time at which its sender had not sent it yet.
    pub async fn submit(
        &self,
        key: SharePartitionKey,
        operation: StateOperation,
        sent_after: Option<Instant>,
    ) -> BoxFuture<StateResult> {
        if key.group.is_empty() || key.group.len() > i16::MAX as usize || key.partition.index.0 < 0 {
            return Box::pin(async { Err(ErrorCode::InvalidRequest) });
        }
        let text = key.to_string();
        let request = StateRequest::Operation(key, operation, sent_after);
        let pending = self.router.send(|partitions| partition_of(&text, partitions), request).await;
        Box::pin(async move { pending.response().await?.result })
    }

    /// Performs operations concurrently, and returns their results in order. After COORDINATOR_NOT_AVAILABLE
    /// an operation may still take effect.
    pub async fn call_all(
        self: &Arc<Self>,
        operations: Vec<(SharePartitionKey, StateOperation)>,
    ) -> Vec<StateResult> {
        self.call_all_until(operations, self.tasks.now() + CALL_TIMEOUT).await
    }

    /// Like [`ShareService::call_all`], with a deadline for all operations.
    pub async fn call_all_until(
        self: &Arc<Self>,
        operations: Vec<(SharePartitionKey, StateOperation)>,
        deadline: Instant,
    ) -> Vec<StateResult> {
        let mut results = Vec::with_capacity(operations.len());
        for operations in operations.chunks(CONCURRENT_MAX) {
            let start = |(key, operation): &(SharePartitionKey, StateOperation)| {
                let (reply, result) = oneshot::channel();
                let call = self.clone().call_until(key.clone(), operation.clone(), deadline);
                self.tasks.spawn("share-state", Box::pin(async move { drop(reply.send(call.await)) }));
                result
            };
            for result in operations.iter().map(start).collect::<Vec<_>>() {
                results.push(result.await.unwrap_or(Err(ErrorCode::CoordinatorNotAvailable)));
            }
        }
        results
    }

    /// Performs one operation, like [`ShareService::call_all`].
    pub(super) fn call(
        self: &Arc<Self>,
        key: &SharePartitionKey,
        operation: StateOperation,
    ) -> BoxFuture<StateResult> {
        Box::pin(self.clone().call_until(key.clone(), operation, self.tasks.now() + CALL_TIMEOUT))
    }

    async fn call_until(
        self: Arc<Self>,
        key: SharePartitionKey,
        operation: StateOperation,
        deadline: Instant,
    ) -> StateResult {
        let text = key.to_string();
        while self.tasks.now() < deadline {
            let image_changed = self.image_changed.notified();
            let result = match self.coordinator_of(&text) {
                None => Err(ErrorCode::CoordinatorNotAvailable),
                Some(broker) => tokio::select! { biased;
                    result = self.attempt(broker, key.clone(), operation.clone()) => result,
                    () = self.replaced(broker, &text) => continue,
                    () = self.tasks.sleep_until(deadline) => break,
                },
            };
            match result {
                Err(
                    ErrorCode::NotCoordinator
                    | ErrorCode::CoordinatorNotAvailable
                    | ErrorCode::CoordinatorLoadInProgress,
                ) => {}
                // The coordinator has not learned of a new topic or partition yet.
                Err(ErrorCode::UnknownTopicOrPartition)
                    if self.image.load().topic(key.partition.topic).is_some() => {}
                result => return result,
            }
            tokio::select! { biased;
                () = image_changed => {}
                () = self.tasks.sleep_until(self.tasks.now() + RETRY_BACKOFF) => {}
            }
        }
        Err(ErrorCode::CoordinatorNotAvailable)
    }

    async fn attempt(
        &self,
        broker: BrokerId,
        key: SharePartitionKey,
        operation: StateOperation,
    ) -> StateResult {
        match broker == self.settings.node_id {
            true => self.submit(key, operation, Some(self.tasks.now())).await.await,
            false => self
                .remote
                .send(broker, key, operation)
                .await
                .unwrap_or(Err(ErrorCode::CoordinatorNotAvailable)),
        }
    }

    /// Completes when `broker` no longer coordinates the key.
    async fn replaced(&self, broker: BrokerId, key: &str) {
        loop {
            let image_changed = self.image_changed.notified();
            if self.coordinator_of(key) != Some(broker) {
                return;
            }
            image_changed.await;
        }
    }

    fn coordinator_of(&self, key: &str) -> Option<BrokerId> {
        let image = self.image.load();
        let topic = image.topic_named(SHARE_STATE_TOPIC)?;
        topic.partition(PartitionIndex(partition_of(key, topic.partitions.len() as u32)))?.leader
    }
}
