//! AssignReplicasToDirs (key 73): a broker tells the active controller that it has lost replicas (KIP-858).
//!
//! * That is what directory `LOST` says, as with Apache Kafka. Of others there is nothing to tell, each broker having one: they are
//!   refused partition by partition, with INVALID_REQUEST.
//! * Where nobody else has everything the replica counts as before, and that is told with ELIGIBLE_LEADERS_NOT_AVAILABLE.
//! * A broker of another epoch than the registered one is told STALE_BROKER_EPOCH as a whole. What is written is committed before it
//!   is answered.

use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::error_codes;
use controller::{LoseReplicas, Refusal};
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::assign_replicas_to_dirs::{
    AnsweredDirectoryData, AnsweredPartitionData, AnsweredTopicData, AssignReplicasToDirsRequest,
    AssignReplicasToDirsResponse, RequestedDirectoryData, RequestedPartitionData, RequestedTopicData,
};
use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

/// What became of the replicas that were told to be lost.
type Outcomes = BTreeMap<PartitionKey, Result<(), Refusal>>;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: AssignReplicasToDirsRequest,
) -> Result<Outcome, RequestError> {
    let topics = request.directories.iter().flat_map(|directory| &directory.topics);
    check_named(topics.map(|topic| topic.partitions.len()))?;
    let wanted = LoseReplicas {
        broker: BrokerId(request.broker_id),
        epoch: BrokerEpoch(request.broker_epoch),
        partitions: lost(&request.directories),
    };
    let outcome = context.metadata.lose_replicas(wanted).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(outcomes) => AssignReplicasToDirsResponse {
            directories: directories(request.directories, &outcomes.into_iter().collect()),
            ..AssignReplicasToDirsResponse::default()
        },
        Err(refused) => AssignReplicasToDirsResponse {
            error_code: error_codes::controller(refused.reason) as i16,
            ..AssignReplicasToDirsResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

fn is_lost(directory: Uuid) -> bool {
    DirectoryId(directory) == DirectoryId::LOST
}

fn key(topic: Uuid, partition: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(topic), index: PartitionIndex(partition) }
}

/// The partitions that are in no directory any more.
fn lost(directories: &[RequestedDirectoryData]) -> BTreeSet<PartitionKey> {
    let topics =
        directories.iter().filter(|directory| is_lost(directory.id)).flat_map(|directory| &directory.topics);
    let of = |topic: &RequestedTopicData| -> Vec<PartitionKey> {
        topic.partitions.iter().map(|partition| key(topic.topic_id, partition.partition_index)).collect()
    };
    topics.flat_map(of).collect()
}

/// The outcomes in the order of the request.
fn directories(asked: Vec<RequestedDirectoryData>, outcomes: &Outcomes) -> Vec<AnsweredDirectoryData> {
    let code = |directory: Uuid, key: PartitionKey| match outcomes.get(&key) {
        Some(Ok(())) if is_lost(directory) => ErrorCode::None,
        Some(Err(refused)) if is_lost(directory) => error_codes::controller(refused.reason),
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
    asked.into_iter().map(directory).collect()
}

#[cfg(test)]
#[path = "assign_replicas_to_dirs_test.rs"]
mod tests;
