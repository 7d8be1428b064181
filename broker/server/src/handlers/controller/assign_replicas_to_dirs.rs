//! AssignReplicasToDirs (key 73): a broker reports lost replicas to the active controller (KIP-858).
//!
//! * As in Apache Kafka, the directory `LOST` marks a lost replica. A broker has only one directory, so
//!   partitions assigned to any other directory get INVALID_REQUEST.
//! * If no other replica has all committed records and has opened its log, the replica keeps its status and
//!   gets ELIGIBLE_LEADERS_NOT_AVAILABLE.
//! * A broker epoch other than the registered one fails the whole request with STALE_BROKER_EPOCH. Changes
//!   are committed before the response is sent.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use crate::kraft::error_codes;
use controller::{ApiError, LoseReplicas};
use model::{
    BrokerEpoch, BrokerId, CollectByInsert, DirectoryId, PartitionIndex, PartitionKey, TopicId, Uuid,
};
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::{
    AnsweredDirectoryData, AnsweredPartitionData, AnsweredTopicData, AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse, RequestedDirectoryData, RequestedPartitionData, RequestedTopicData,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// The controller's result for each replica that was reported as lost.
type Outcomes = BTreeMap<PartitionKey, Result<(), ApiError>>;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AssignReplicasToDirsRequest,
) -> Result<Outcome, RequestError> {
    let topics = request.directories.iter().flat_map(|directory| &directory.topics);
    check_entry_count(topics.map(|topic| topic.partitions.len()))?;
    let requested = LoseReplicas {
        broker: BrokerId(request.broker_id),
        epoch: BrokerEpoch(request.broker_epoch),
        partitions: lost(&request.directories),
    };
    let outcome = context.metadata.lose_replicas(requested).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(outcomes) => AssignReplicasToDirsResponse {
            directories: directories(request.directories, &outcomes.into_iter().collect_by_insert()),
            ..AssignReplicasToDirsResponse::default()
        },
        Err(rejected) => AssignReplicasToDirsResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..AssignReplicasToDirsResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn is_lost(directory: Uuid) -> bool {
    DirectoryId(directory) == DirectoryId::LOST
}

fn key(topic: Uuid, partition: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(topic), index: PartitionIndex(partition) }
}

/// The partitions that the request assigns to the `LOST` directory.
fn lost(directories: &[RequestedDirectoryData]) -> BTreeSet<PartitionKey> {
    let topics =
        directories.iter().filter(|directory| is_lost(directory.id)).flat_map(|directory| &directory.topics);
    let keys_of = |topic: &RequestedTopicData| -> Vec<PartitionKey> {
        topic.partitions.iter().map(|partition| key(topic.topic_id, partition.partition_index)).collect()
    };
    topics.flat_map(keys_of).collect_by_insert()
}

/// The outcomes in the order of the request.
fn directories(requested: Vec<RequestedDirectoryData>, outcomes: &Outcomes) -> Vec<AnsweredDirectoryData> {
    let code = |directory: Uuid, key: PartitionKey| match outcomes.get(&key) {
        Some(Ok(())) if is_lost(directory) => ErrorCode::None,
        Some(Err(rejected)) if is_lost(directory) => error_codes::controller(rejected.reason),
        _ => ErrorCode::InvalidRequest,
    };
    let directory = |RequestedDirectoryData { id, topics }| {
        let topic = |RequestedTopicData { topic_id, partitions }| {
            let partition = |RequestedPartitionData { partition_index }| AnsweredPartitionData {
                partition_index,
                error_code: code(id, key(topic_id, partition_index)) as i16,
            };
            AnsweredTopicData { topic_id, partitions: partitions.into_iter().map(partition).collect() }
        };
        AnsweredDirectoryData { id, topics: topics.into_iter().map(topic).collect() }
    };
    requested.into_iter().map(directory).collect()
}

#[cfg(test)]
#[path = "assign_replicas_to_dirs_test.rs"]
mod tests;
