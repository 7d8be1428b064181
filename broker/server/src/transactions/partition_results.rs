//! Serves one transaction of an AddPartitionsToTxn request, whether it came over the network or from this
//! broker.

use super::handle::{PendingOperation, TransactionCoordinators};
use ::coordinator::transaction::{Operation, Producer, Protocol, Success};
use controller::ClusterImage;
use model::{INTERNAL_TOPICS, PartitionIndex, ProducerId};
use protocol::ErrorCode;
use protocol::messages::add_partitions_to_txn::{
    AddPartitionsToTxnPartitionResult, AddPartitionsToTxnTopic, AddPartitionsToTxnTopicResult,
    AddPartitionsToTxnTransaction,
};
use records::transaction::TransactionPartitions;
use std::collections::BTreeMap;

/// A transaction whose partitions are being added or verified.
pub enum PendingPartitions {
    /// A partition is invalid, so the coordinator was not asked.
    Rejected(Vec<AddPartitionsToTxnTopicResult>),
    /// The coordinator has the request for these partitions.
    Submitted(TransactionPartitions, PendingOperation),
}

impl PendingPartitions {
    /// Checks the partitions against `image`, and passes them to the coordinator. Only a producer of the
    /// classic protocol sends the request itself.
    pub async fn submit(
        coordinators: &TransactionCoordinators,
        image: &ClusterImage,
        transaction: AddPartitionsToTxnTransaction,
        protocol: Protocol,
    ) -> PendingPartitions {
        let requested = by_topic(transaction.topics);
        if let Some(results) = rejection(image, &requested, protocol) {
            return PendingPartitions::Rejected(results);
        }
        let producer =
            Producer { id: ProducerId(transaction.producer_id), epoch: transaction.producer_epoch };
        let partitions = requested.clone();
        let operation = match transaction.verify_only {
            true => Operation::Verify { producer, partitions },
            false => Operation::Add { producer, partitions, protocol },
        };
        PendingPartitions::Submitted(
            requested,
            coordinators.submit(&transaction.transactional_id, operation).await,
        )
    }

    /// Rejects a producer's transaction. `denied` has the error of each topic that the producer may not add.
    pub fn denied(
        image: &ClusterImage,
        transaction: AddPartitionsToTxnTransaction,
        denied: &BTreeMap<String, ErrorCode>,
    ) -> PendingPartitions {
        PendingPartitions::Rejected(topic_results(&by_topic(transaction.topics), |topic, index| {
            let error = denied
                .get(topic)
                .copied()
                .or_else(|| partition_error(image, Protocol::Classic, topic, index));
            error.unwrap_or(ErrorCode::OperationNotAttempted)
        }))
    }

    /// Waits for the result of each partition.
    pub async fn results(self) -> Vec<AddPartitionsToTxnTopicResult> {
        let (requested, result) = match self {
            PendingPartitions::Rejected(results) => return results,
            PendingPartitions::Submitted(requested, pending) => (requested, pending.result().await),
        };
        topic_results(&requested, |topic, index| match &result {
            Ok(Success::Missing(missing)) if missing.get(topic).is_some_and(|it| it.contains(&index)) => {
                ErrorCode::TransactionAbortable
            }
            Ok(_) => ErrorCode::None,
            Err(code) => *code,
        })
    }
}

fn by_topic(topics: Vec<AddPartitionsToTxnTopic>) -> TransactionPartitions {
    let mut requested = TransactionPartitions::new();
    for topic in topics.into_iter().filter(|topic| !topic.partitions.is_empty()) {
        requested.entry(topic.name).or_default().extend(topic.partitions);
    }
    requested
}

fn partition_error(image: &ClusterImage, protocol: Protocol, topic: &str, index: i32) -> Option<ErrorCode> {
    if protocol == Protocol::Classic && INTERNAL_TOPICS.contains(&topic) {
        return Some(ErrorCode::TopicAuthorizationFailed);
    }
    let partition = image.topic_named(topic).and_then(|topic| topic.partition(PartitionIndex(index)));
    partition.is_none().then_some(ErrorCode::UnknownTopicOrPartition)
}

/// The results if any partition is invalid. The valid ones are then not added either.
fn rejection(
    image: &ClusterImage,
    requested: &TransactionPartitions,
    protocol: Protocol,
) -> Option<Vec<AddPartitionsToTxnTopicResult>> {
    let error = |topic: &str, index| partition_error(image, protocol, topic, index);
    let mut topics = requested.iter();
    let is_rejected =
        topics.any(|(topic, indexes)| indexes.iter().any(|index| error(topic, *index).is_some()));
    let code = |topic: &str, index| error(topic, index).unwrap_or(ErrorCode::OperationNotAttempted);
    is_rejected.then(|| topic_results(requested, code))
}

fn topic_results(
    partitions: &TransactionPartitions,
    code: impl Fn(&str, i32) -> ErrorCode,
) -> Vec<AddPartitionsToTxnTopicResult> {
    let topics = partitions.iter().map(|(topic, indexes)| {
        let results = indexes.iter().map(|index| AddPartitionsToTxnPartitionResult {
            partition_index: *index,
            partition_error_code: code(topic, *index) as i16,
        });
        AddPartitionsToTxnTopicResult { name: topic.clone(), results_by_partition: results.collect() }
    });
    topics.collect()
}

#[cfg(test)]
#[path = "partition_results_test.rs"]
mod tests;
