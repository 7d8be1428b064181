//! OffsetCommit (key 8): commits a group's consumed offsets.
//!
//! * Versions 2 to 10. Up to version 4, the client may set the retention time. From version 10 on, topics are
//!   identified by ID.
//! * An unknown topic or partition gets UNKNOWN_TOPIC_OR_PARTITION or UNKNOWN_TOPIC_ID, and does not affect
//!   the others.
//! * The response is sent when the offsets are committed. After `offsets.commit.timeout.ms` it is
//!   COORDINATOR_NOT_AVAILABLE, which clients retry.

use super::commit_offsets::{CommitOffsets, RequestedOffset, merge_results};
use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use coordinator::{Commit, GroupRequest, GroupResponse};
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestTopic, OffsetCommitResponse, OffsetCommitResponsePartition,
    OffsetCommitResponseTopic,
};
use std::sync::Arc;

/// The first version that supports GROUP_ID_NOT_FOUND.
const NOT_FOUND_FROM: i16 = 9;
/// The first version that a member of the consumer protocol may use.
const MEMBER_EPOCH_FROM: i16 = 9;
/// From this version on topics are named by id.
const IDS_FROM: i16 = 10;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: OffsetCommitRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let (image, version) = (context.image(), request_ctx.version);
    let group = request.group_id;
    let denied = denial::of_group(&access, AclOperation::Read, &group);
    let mut commits = CommitOffsets {
        image: &image,
        access: &access,
        denied,
        by_id: version >= IDS_FROM,
        offsets: Vec::new(),
    };
    let topic = |topic: OffsetCommitRequestTopic| {
        let requested = topic.partitions.into_iter().map(|partition| RequestedOffset {
            index: partition.partition_index,
            offset: partition.committed_offset,
            leader_epoch: partition.committed_leader_epoch,
            metadata: partition.committed_metadata,
        });
        let partitions = commits.add_topic((&topic.name, topic.topic_id), requested).into_iter();
        let partitions = partitions.map(|(partition_index, error_code)| OffsetCommitResponsePartition {
            partition_index,
            error_code,
        });
        OffsetCommitResponseTopic {
            name: topic.name,
            topic_id: topic.topic_id,
            partitions: partitions.collect(),
        }
    };
    let mut topics: Vec<_> = request.topics.into_iter().map(topic).collect();
    let (count, offsets) = (commits.offsets.len(), commits.offsets);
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
    let commit = if version >= MEMBER_EPOCH_FROM {
        GroupRequest::Commit(commit)
    } else {
        GroupRequest::ClassicCommit(commit)
    };
    Ok(routing::submit(context, request_ctx, &group, commit, move |result| {
        let partitions = topics.iter_mut().flat_map(|topic| &mut topic.partitions);
        merge_results(
            partitions.map(|partition| &mut partition.error_code),
            codes(result, count, version).into_iter(),
        );
        OffsetCommitResponse { topics, ..OffsetCommitResponse::default() }
    })
    .await)
}

/// The error code of each of the `count` offsets that the coordinator got.
fn codes(result: Result<GroupResponse, ErrorCode>, count: usize, version: i16) -> Vec<ErrorCode> {
    match result {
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
        Err(code) => vec![code; count],
    }
}
