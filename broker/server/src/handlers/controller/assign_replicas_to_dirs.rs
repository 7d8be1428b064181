//! AssignReplicasToDirs (key 73): a broker reports its replicas' directories to the active controller
//! (KIP-858).
//!
//! * As in Apache Kafka, the directory `LOST` marks a lost replica. Any other reserved directory ID gets
//!   INVALID_REQUEST.
//! * If a partition is listed under several real directories, the last one applies.
//! * If no other replica has all committed records and has opened its log, a lost replica keeps its status
//!   and gets ELIGIBLE_LEADERS_NOT_AVAILABLE.
//! * A broker epoch other than the registered one fails the whole request with STALE_BROKER_EPOCH. Changes
//!   are committed before the response is sent.

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{ApiError, AssignDirectories, LoseReplicas, Reason};
use kraft::{Handle, error_codes};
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

/// The controller's result for each replica.
#[derive(Default)]
struct Outcomes {
    lost: BTreeMap<PartitionKey, Result<(), ApiError>>,
    assigned: BTreeMap<PartitionKey, Result<(), ApiError>>,
}

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: AssignReplicasToDirsRequest,
) -> Result<Outcome, RequestError> {
    let topics = request.directories.iter().flat_map(|directory| &directory.topics);
    check_entry_count(topics.map(|topic| topic.partitions.len()))?;
    let outcome = submit(&context.metadata, &request).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(outcomes) => AssignReplicasToDirsResponse {
            directories: directories(request.directories, &outcomes),
            ..AssignReplicasToDirsResponse::default()
        },
        Err(rejected) => AssignReplicasToDirsResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..AssignReplicasToDirsResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

/// Submits the lost replicas first, so that a replica which is also assigned to a directory stays marked.
async fn submit(metadata: &Handle, request: &AssignReplicasToDirsRequest) -> Result<Outcomes, ApiError> {
    let (broker, epoch) = (BrokerId(request.broker_id), BrokerEpoch(request.broker_epoch));
    let (partitions, directories) = (lost(&request.directories), assigned(&request.directories));
    let mut outcomes = Outcomes::default();
    // Even an empty request has its broker epoch checked.
    if !partitions.is_empty() || directories.is_empty() {
        outcomes.lost.extend(metadata.lose_replicas(LoseReplicas { broker, epoch, partitions }).await?);
    }
    if !directories.is_empty() {
        let request = AssignDirectories { broker, epoch, directories };
        outcomes.assigned.extend(metadata.assign_directories(request).await?);
    }
    Ok(outcomes)
}

fn is_real(directory: Uuid) -> bool {
    AssignDirectories::is_assignable(DirectoryId(directory))
}

fn is_lost(directory: Uuid) -> bool {
    DirectoryId(directory) == DirectoryId::LOST
}

fn key(topic: Uuid, partition: i32) -> PartitionKey {
    PartitionKey { topic: TopicId(topic), index: PartitionIndex(partition) }
}

fn keys(directory: &RequestedDirectoryData) -> impl Iterator<Item = PartitionKey> {
    directory.topics.iter().flat_map(|topic| {
        topic.partitions.iter().map(|partition| key(topic.topic_id, partition.partition_index))
    })
}

/// The partitions that the request assigns to the `LOST` directory.
fn lost(directories: &[RequestedDirectoryData]) -> BTreeSet<PartitionKey> {
    directories.iter().filter(|directory| is_lost(directory.id)).flat_map(keys).collect_by_insert()
}

/// The partitions that the request assigns to real directories.
fn assigned(directories: &[RequestedDirectoryData]) -> BTreeMap<PartitionKey, DirectoryId> {
    let real = directories.iter().filter(|directory| is_real(directory.id));
    real.flat_map(|directory| keys(directory).map(|key| (key, DirectoryId(directory.id)))).collect_by_insert()
}

/// The outcomes in the order of the request.
fn directories(requested: Vec<RequestedDirectoryData>, outcomes: &Outcomes) -> Vec<AnsweredDirectoryData> {
    let code = |directory: Uuid, key: PartitionKey| {
        let outcome = match is_lost(directory) {
            true => outcomes.lost.get(&key),
            false => outcomes.assigned.get(&key).filter(|_| is_real(directory)),
        };
        match outcome.map(|outcome| outcome.as_ref().map_err(|rejected| rejected.reason)) {
            Some(Ok(())) => ErrorCode::None,
            // The directory is valid, so the broker has no replica of the partition.
            Some(Err(Reason::InvalidRequest)) if is_real(directory) => ErrorCode::NotLeaderOrFollower,
            Some(Err(reason)) => error_codes::controller(reason),
            None => ErrorCode::InvalidRequest,
        }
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
