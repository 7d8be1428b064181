//! OffsetCommit (key 8): commits a group's consumed offsets.
//!
//! * Versions 2 to 10. Up to version 4, the client may set the retention time. From version 10 on, topics are
//!   identified by ID.
//! * An unknown topic or partition gets UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID, and does not affect
//!   the others.
//! * The response is sent when the offsets are committed. After `offsets.commit.timeout.ms` it is
//!   COORDINATOR_NOT_AVAILABLE, which clients retry.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode, find_topic};
use coordinator::{Commit, CommitOffset, GroupRequest, GroupResponse};
use model::{LeaderEpoch, Offset, PartitionIndex};
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitResponse, OffsetCommitResponsePartition, OffsetCommitResponseTopic,
};
use std::sync::Arc;

/// The first version that supports GROUP_ID_NOT_FOUND.
const NOT_FOUND_FROM: i16 = 9;
/// From this version on topics are named by id.
const IDS_FROM: i16 = 10;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: OffsetCommitRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let (image, version) = (context.image(), request_ctx.version);
    let group = request.group_id;
    let mut topics = Vec::with_capacity(request.topics.len());
    // The offsets to commit, and their positions in the response.
    let (mut offsets, mut positions) = (Vec::new(), Vec::new());
    for topic in request.topics {
        let known = find_topic(&image, &topic.name, topic.topic_id);
        let unknown = if known.is_none() && version >= IDS_FROM {
            ErrorCode::UnknownTopicId
        } else {
            ErrorCode::UnknownTopicOrPartition
        };
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in topic.partitions {
            let index = PartitionIndex(partition.partition_index);
            let known = known.filter(|topic| topic.partitions.contains_key(&index));
            if let Some(known) = known {
                positions.push((topics.len(), partitions.len()));
                offsets.push(CommitOffset {
                    topic: known.name.to_string(),
                    topic_id: known.id,
                    partition: index,
                    offset: Offset(partition.committed_offset),
                    epoch: LeaderEpoch(partition.committed_leader_epoch),
                    metadata: partition.committed_metadata.unwrap_or_default(),
                });
            }
            partitions.push(OffsetCommitResponsePartition {
                partition_index: index.0,
                error_code: if known.is_some() { ErrorCode::None } else { unknown } as i16,
            });
        }
        topics.push(OffsetCommitResponseTopic { name: topic.name, topic_id: topic.topic_id, partitions });
    }
    if offsets.is_empty() {
        // Skip the coordinator, so that a commit for a misspelled topic does not create a group.
        let response = OffsetCommitResponse { topics, ..OffsetCommitResponse::default() };
        return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    }
    let commit = Commit {
        group: group.clone(),
        member: request.member_id,
        instance: request.group_instance_id,
        generation: request.generation_id_or_member_epoch,
        retention_ms: u64::try_from(request.retention_time_ms).ok().map(|ms| ms as i64),
        offsets,
    };
    Ok(routing::submit(context, request_ctx, &group, GroupRequest::Commit(commit), move |result| {
        let codes: Vec<ErrorCode> = match result {
            Ok(GroupResponse::Committed(committed)) => {
                let error_code = |why| match error_codes::group(why) {
                    // Older clients expect ILLEGAL_GENERATION for an unknown group.
                    ErrorCode::GroupIdNotFound if version < NOT_FOUND_FROM => ErrorCode::IllegalGeneration,
                    code => code,
                };
                let code = |committed: Result<(), _>| committed.map_or_else(error_code, |()| ErrorCode::None);
                committed.into_iter().map(code).collect()
            }
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => vec![code; positions.len()],
        };
        for ((topic, partition), code) in positions.into_iter().zip(codes) {
            topics[topic].partitions[partition].error_code = code as i16;
        }
        OffsetCommitResponse { topics, ..OffsetCommitResponse::default() }
    })
    .await)
}
