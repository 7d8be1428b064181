//! OffsetForLeaderEpoch (key 23): returns the end offset of an epoch in the leader's log, so that consumers
//! can detect truncation after a leader change (KIP-320).
//!
//! * Versions 2 to 4. The response has the log's largest epoch up to the requested one, and that epoch's end
//!   offset. For the latest epoch this is the log end offset, committed or not, as in Kafka. For -1, or an
//!   epoch newer than all in the log, both values are -1, which is not an error.
//! * Only the leader responds, and only if its epoch matches the request's current leader epoch, when that is
//!   set.
//! * A client that requests an epoch above the leader's has seen another leader. Unless this broker confirms
//!   that its metadata is current, it returns UNKNOWN_LEADER_EPOCH, because consumers reset their offset if
//!   the epoch does not exist.
//! * An extension to Kafka, from version 3 on: any replica of a leaderless partition reports where its
//!   records end to replica ID -2, if the request has the partition's current epoch. The controller uses this
//!   to compare logs in unclean recovery. It needs ClusterAction.
//! * A duplicated partition gets two results.

use super::offset_queries::OffsetQueries;
use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, ResponseResult, check_entry_count, encode, find_topic,
};
use controller::{ClusterImage, Partition, Topic};
use model::security::{AclOperation, ResourceType};
use model::{LeaderEpoch, PartitionIndex, PartitionKey, Uuid};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    DEBUGGER, EpochEndOffset, OffsetForLeaderEpochRequest, OffsetForLeaderEpochResponse,
    OffsetForLeaderPartition, OffsetForLeaderTopic, OffsetForLeaderTopicResult,
};
use shard::messages::offsets::{Listing, OffsetRequester, Target};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: OffsetForLeaderEpochRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let mut denied = Vec::new();
    if !access.allows_cluster(AclOperation::ClusterAction) {
        // Only the controller may compare logs.
        request.replica_id = request.replica_id.max(-1);
        let is_denied = |topic: &str| !access.authorize(AclOperation::Describe, ResourceType::Topic, topic);
        denied.extend(request.topics.extract_if(.., |topic| is_denied(&topic.topic)).map(denied_topic));
    }
    if !has_future_epoch(&context.image(), &request) {
        return Ok(Outcome::Ready(respond(context, &request_ctx, request, denied, true).await));
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let is_current = context.is_current(request_ctx.arrived).await;
        respond(&context, &request_ctx, request, denied, is_current).await
    })))
}

fn denied_topic(topic: OffsetForLeaderTopic) -> OffsetForLeaderTopicResult {
    let denied = |requested: OffsetForLeaderPartition| EpochEndOffset {
        error_code: ErrorCode::TopicAuthorizationFailed as i16,
        partition: requested.partition,
        ..EpochEndOffset::default()
    };
    OffsetForLeaderTopicResult {
        topic: topic.topic,
        partitions: topic.partitions.into_iter().map(denied).collect(),
    }
}

/// Whether the requested epoch is above the leader epoch, and another replica may lead in it.
fn may_be_of_successor(requested: &OffsetForLeaderPartition, partition: &Partition) -> bool {
    requested.leader_epoch > partition.leader_epoch.0 && partition.replicas.len() > 1
}

/// Whether the request has such an epoch, by this broker's image.
fn has_future_epoch(image: &ClusterImage, request: &OffsetForLeaderEpochRequest) -> bool {
    request.topics.iter().any(|topic| {
        let known = find_topic(image, &topic.topic, Uuid::ZERO);
        let later = |requested: &OffsetForLeaderPartition| {
            let partition =
                known.and_then(|known| known.partitions.get(&PartitionIndex(requested.partition)));
            partition.is_some_and(|partition| may_be_of_successor(requested, partition))
        };
        topic.partitions.iter().any(later)
    })
}

/// Builds the response. `is_current` is true if the metadata is current, so that an unknown epoch does not
/// exist.
async fn respond(
    context: &Context,
    request_ctx: &RequestContext,
    request: OffsetForLeaderEpochRequest,
    denied: Vec<OffsetForLeaderTopicResult>,
    is_current: bool,
) -> ResponseResult {
    let image = context.image();
    let mut topics: Vec<OffsetForLeaderTopicResult> = Vec::with_capacity(request.topics.len());
    let mut queries = OffsetQueries::new(context, OffsetRequester::Consumer);
    let mut comparisons = OffsetQueries::new(context, OffsetRequester::Debugger);
    let compares = request_ctx.version >= 3 && request.replica_id == DEBUGGER;
    for topic in request.topics {
        let known = find_topic(&image, &topic.topic, Uuid::ZERO);
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for requested in topic.partitions {
            let index = PartitionIndex(requested.partition);
            let known = known.filter(|topic| topic.partitions.contains_key(&index));
            let later = |topic: &Topic| may_be_of_successor(&requested, &topic.partitions[&index]);
            let error = match known {
                None => ErrorCode::UnknownTopicOrPartition,
                Some(topic) if !is_current && later(topic) => ErrorCode::UnknownLeaderEpoch,
                Some(topic) => {
                    let key = PartitionKey { topic: topic.id, index };
                    let (current, up_to) =
                        (LeaderEpoch(requested.current_leader_epoch), LeaderEpoch(requested.leader_epoch));
                    let (position, partition) = ((topics.len(), partitions.len()), &topic.partitions[&index]);
                    if compares && partition.leader.is_none() && partition.leader_epoch == current {
                        comparisons.push(context, position, key, current, Target::RecordsUpTo(up_to));
                    } else {
                        queries.push(context, position, key, current, Target::EndOf(up_to));
                    }
                    // This error remains only if the shard has stopped.
                    ErrorCode::KafkaStorageError
                }
            };
            partitions.push(EpochEndOffset {
                error_code: error as i16,
                partition: index.0,
                ..EpochEndOffset::default()
            });
        }
        topics.push(OffsetForLeaderTopicResult { topic: topic.topic, partitions });
    }
    for ((topic, partition), result) in
        queries.run(context).await.into_iter().chain(comparisons.run(context).await)
    {
        set_result(&mut topics[topic].partitions[partition], result);
    }
    topics.extend(denied);
    let response = OffsetForLeaderEpochResponse { topics, ..OffsetForLeaderEpochResponse::default() };
    encode(request_ctx, &response, Vec::new())
}

/// Copies a shard's result into the partition's response.
fn set_result(response: &mut EpochEndOffset, result: Result<Listing, ErrorCode>) {
    response.error_code = match result {
        Ok(Listing::Known(found)) => {
            if let Some(end) = found {
                (response.leader_epoch, response.end_offset) = (end.epoch.0, end.offset.0);
            }
            ErrorCode::None as i16
        }
        // The controller compares the valid prefix with the other logs.
        Ok(Listing::Incomplete(end)) => {
            (response.leader_epoch, response.end_offset) = (end.epoch.0, end.end.0);
            ErrorCode::CorruptMessage as i16
        }
        Ok(Listing::Search(_) | Listing::Remote(_)) => unreachable!("an epoch lookup needs no search"),
        Err(code) => code as i16,
    };
}

#[cfg(test)]
#[path = "offset_for_leader_epoch_test.rs"]
mod tests;
