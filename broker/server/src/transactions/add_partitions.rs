//! The client by which a partition leader or a group coordinator asks a transaction coordinator to verify or
//! add partitions, before a transaction's first write to them (KIP-890). Kafka's `AddPartitionsToTxnManager`.
//!
//! It follows a change of the coordinator itself, because a producer would first back off and refresh
//! metadata.

use super::batch_sender::{BatchEntry, BatchSender};
use super::handle::TransactionCoordinators;
use super::partition_results::PendingPartitions;
use super::{BoxFuture, ImageWatch, TRANSACTION_STATE_TOPIC};
use crate::groups::partition_of;
use ::coordinator::transaction::Protocol;
use controller::ClusterImage;
use kraft::node_security::NodeSecurity;
use model::config::{BrokerSettings, TransactionSettings};
use model::time::Duration;
use model::{BrokerId, LeaderEpoch, PartitionIndex, ProducerId};
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnRequest, AddPartitionsToTxnResponse, AddPartitionsToTxnTopic,
    AddPartitionsToTxnTopicResult, AddPartitionsToTxnTransaction,
};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::ops::RangeInclusive;
use std::sync::Arc;

/// Maximum duration of one call, with all its attempts.
const CALL_TIMEOUT: Duration = Duration::from_secs(5);
/// Time for which a call tries again while the coordinator is unavailable. Most failovers are shorter.
const FAILOVER_WAIT: Duration = Duration::from_secs(1);

/// What the coordinator does with a partition that is not in the transaction.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AddPartitionsMode {
    /// It reports TRANSACTION_ABORTABLE, because the producer should have added the partition.
    Verify,
    /// It adds the partition (`transaction.version` 2).
    Add,
}

/// The partitions to which one producer is about to write.
#[derive(Clone, Debug)]
pub struct AddPartitions {
    pub transactional_id: String,
    pub producer_id: ProducerId,
    pub producer_epoch: i16,
    pub mode: AddPartitionsMode,
    /// Topic names and partition indexes.
    pub partitions: Vec<(String, PartitionIndex)>,
}

/// The handle to the client. Cheap to clone.
#[derive(Clone)]
pub struct AddPartitionsClient(
    Arc<dyn Fn(AddPartitions, LeaderEpoch) -> BoxFuture<Vec<ErrorCode>> + Send + Sync>,
);

impl AddPartitionsClient {
    pub(super) fn start<R: Runtime>(
        rt: &R,
        settings: &BrokerSettings,
        security: NodeSecurity,
        watch: ImageWatch,
        local: TransactionCoordinators,
    ) -> AddPartitionsClient {
        let remote = BatchSender::start(rt, settings, security, watch.image.clone());
        let (me, settings) = (settings.node_id, settings.transactions);
        let client = Arc::new(Client { rt: rt.clone(), me, settings, watch, local, remote });
        AddPartitionsClient(Arc::new(move |request, epoch_min| {
            Box::pin(client.clone().call(request, epoch_min))
        }))
    }

    /// Returns one code for each partition, in order. NONE means that the partition is in the producer's open
    /// transaction. A fenced producer gets INVALID_PRODUCER_EPOCH, and a timeout is NETWORK_EXCEPTION.
    ///
    /// `coordinator_epoch` is that of the producer's last marker in the partitions, or -1. An earlier
    /// coordinator is not asked, because it may believe that the marker's transaction is still open.
    pub async fn send(&self, request: AddPartitions, coordinator_epoch: i32) -> Vec<ErrorCode> {
        (self.0)(request, LeaderEpoch(coordinator_epoch)).await
    }
}

struct Client<R> {
    rt: R,
    me: BrokerId,
    settings: TransactionSettings,
    watch: ImageWatch,
    local: TransactionCoordinators,
    remote: BatchSender<AddPartitionsToTxnTransaction>,
}

impl<R: Runtime> Client<R> {
    async fn call(self: Arc<Self>, request: AddPartitions, epoch_min: LeaderEpoch) -> Vec<ErrorCode> {
        let started = self.rt.now();
        let all = |code| vec![code; request.partitions.len()];
        loop {
            let image_changed = self.watch.changed.notified();
            let found = coordinator_of(&self.watch.image.load(), &request.transactional_id);
            let codes = match found.filter(|(_, epoch)| *epoch >= epoch_min) {
                None => all(ErrorCode::CoordinatorNotAvailable),
                Some((broker, _)) => tokio::select! { biased;
                    results = self.attempt(broker, &request) => error_codes(&request, &results),
                    () = self.replaced(broker, &request.transactional_id) => all(ErrorCode::NotCoordinator),
                    () = self.rt.sleep_until(started + CALL_TIMEOUT) => all(ErrorCode::NetworkException),
                },
            };
            let retry_for = codes.first().map_or(Duration::ZERO, |code| self.retry_for(*code, request.mode));
            let retry_at = self.rt.now() + Duration::from_millis(self.settings.add_partitions_backoff_ms);
            if retry_at > started + retry_for.min(CALL_TIMEOUT) {
                return codes;
            }
            tokio::select! { biased;
                () = image_changed => {}
                () = self.rt.sleep_until(retry_at) => {}
            }
        }
    }

    /// The time from the start of a call during which it tries again after this error.
    fn retry_for(&self, code: ErrorCode, mode: AddPartitionsMode) -> Duration {
        match code {
            ErrorCode::ConcurrentTransactions if mode == AddPartitionsMode::Add => {
                Duration::from_millis(self.settings.add_partitions_retry_ms)
            }
            ErrorCode::NotCoordinator
            | ErrorCode::CoordinatorNotAvailable
            | ErrorCode::CoordinatorLoadInProgress
            | ErrorCode::NetworkException => FAILOVER_WAIT,
            _ => Duration::ZERO,
        }
    }

    /// Asks the coordinator on `broker` once. The result is empty if there was no response.
    async fn attempt(&self, broker: BrokerId, request: &AddPartitions) -> Vec<AddPartitionsToTxnTopicResult> {
        let transaction = to_message(request);
        if broker != self.me {
            return self.remote.send(broker, transaction).await.unwrap_or_default();
        }
        let image = self.watch.image.load();
        PendingPartitions::submit(&self.local, &image, transaction, Protocol::EpochBump).await.results().await
    }

    /// Completes when `broker` no longer coordinates the id.
    async fn replaced(&self, broker: BrokerId, id: &str) {
        loop {
            let image_changed = self.watch.changed.notified();
            if coordinator_of(&self.watch.image.load(), id).is_none_or(|(leader, _)| leader != broker) {
                return;
            }
            image_changed.await;
        }
    }
}

/// The broker that coordinates a transactional id, and its coordinator epoch.
fn coordinator_of(image: &ClusterImage, id: &str) -> Option<(BrokerId, LeaderEpoch)> {
    let topic = image.topic_named(TRANSACTION_STATE_TOPIC)?;
    let partition = topic.partition(PartitionIndex(partition_of(id, topic.partitions.len() as u32)))?;
    Some((partition.leader?, partition.leader_epoch))
}

fn to_message(request: &AddPartitions) -> AddPartitionsToTxnTransaction {
    // A topic appears once, because Kafka looks topics up by name.
    let mut topics: BTreeMap<&str, Vec<i32>> = BTreeMap::new();
    for (topic, index) in &request.partitions {
        topics.entry(topic).or_default().push(index.0);
    }
    let topic = |(name, partitions): (&str, _)| AddPartitionsToTxnTopic { name: name.to_owned(), partitions };
    AddPartitionsToTxnTransaction {
        transactional_id: request.transactional_id.clone(),
        producer_id: request.producer_id.0,
        producer_epoch: request.producer_epoch,
        verify_only: request.mode == AddPartitionsMode::Verify,
        topics: topics.into_iter().map(topic).collect(),
    }
}

/// The code of each requested partition. A partition without a result is not verified.
fn error_codes(request: &AddPartitions, results: &[AddPartitionsToTxnTopicResult]) -> Vec<ErrorCode> {
    let mut codes = BTreeMap::new();
    for topic in results {
        for partition in &topic.results_by_partition {
            let code = match ErrorCode::from_code(partition.partition_error_code) {
                ErrorCode::ProducerFenced => ErrorCode::InvalidProducerEpoch,
                code => code,
            };
            codes.insert((topic.name.as_str(), partition.partition_index), code);
        }
    }
    let found = request.partitions.iter().map(|(topic, index)| codes.get(&(topic.as_str(), index.0)));
    found.map(|code| code.copied().unwrap_or(ErrorCode::NetworkException)).collect()
}

impl BatchEntry for AddPartitionsToTxnTransaction {
    type Key = String;
    type Result = Vec<AddPartitionsToTxnTopicResult>;
    type Request = AddPartitionsToTxnRequest;

    const NAME: &'static str = "txn-partitions";
    const VERSIONS: RangeInclusive<i16> = 4..=5;
    const TIMEOUT: Duration = CALL_TIMEOUT;

    fn key(&self) -> String {
        self.transactional_id.clone()
    }

    fn partition_count(&self) -> usize {
        self.topics.iter().map(|topic| topic.partitions.len()).sum()
    }

    fn request(transactions: Vec<AddPartitionsToTxnTransaction>) -> AddPartitionsToTxnRequest {
        AddPartitionsToTxnRequest { transactions, ..AddPartitionsToTxnRequest::default() }
    }

    fn results(response: AddPartitionsToTxnResponse) -> BTreeMap<String, Self::Result> {
        let results = response.results_by_transaction.into_iter();
        results.map(|result| (result.transactional_id, result.topic_results)).collect()
    }
}

#[cfg(test)]
#[path = "add_partitions_test.rs"]
mod tests;
