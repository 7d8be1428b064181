//! OffsetDelete (key 47): deletes a group's committed offsets for partitions that it no longer consumes
//! (KIP-496).
//!
//! Errors are per partition: GROUP_SUBSCRIBED_TO_TOPIC if members still subscribe to the topic, and
//! UNKNOWN_TOPIC_OR_PARTITION if it does not exist.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, denial, encode};
use crate::security::audit::Quoted;
use coordinator::{DeleteOffsets, GroupRequest, GroupResponse};
use model::PartitionIndex;
use model::security::{AclOperation, ResourceType};
use protocol::messages::offset_delete::{
    OffsetDeleteRequest, OffsetDeleteResponse, OffsetDeleteResponsePartition, OffsetDeleteResponseTopic,
};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: OffsetDeleteRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.topics.iter().map(|topic| topic.partitions.len()))?;
    let image = context.image();
    let group = request.group_id;
    if let Some(code) = denial::of_group(&access, AclOperation::Delete, &group) {
        let response = OffsetDeleteResponse { error_code: code as i16, ..OffsetDeleteResponse::default() };
        return Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    }
    let mut topics = Vec::with_capacity(request.topics.len());
    let (mut requested, mut positions) = (Vec::new(), Vec::new());
    let (requester, mut changes) = (request_ctx.requester(ApiKey::OffsetDelete), Vec::new());
    for topic in request.topics {
        let (known, error) = match access.authorize(AclOperation::Read, ResourceType::Topic, &topic.name) {
            true => (image.topic_named(&topic.name), ErrorCode::UnknownTopicOrPartition),
            false => (None, ErrorCode::TopicAuthorizationFailed),
        };
        let mut partitions = Vec::with_capacity(topic.partitions.len());
        for partition in topic.partitions {
            let index = PartitionIndex(partition.partition_index);
            let exists = known.is_some_and(|topic| topic.partitions.contains_key(&index));
            if exists {
                positions.push((topics.len(), partitions.len()));
                requested.push((topic.name.clone(), index));
                let fields =
                    format_args!("group={} topic={} partition={index}", Quoted(&group), Quoted(&topic.name));
                changes.push(requester.begin("deleted offset", fields));
            }
            let code = if exists { ErrorCode::None } else { error };
            partitions
                .push(OffsetDeleteResponsePartition { partition_index: index.0, error_code: code as i16 });
        }
        topics.push(OffsetDeleteResponseTopic { name: topic.name, partitions });
    }
    let group_request =
        GroupRequest::DeleteOffsets(DeleteOffsets { group: group.clone(), partitions: requested });
    Ok(routing::submit(context, request_ctx, &group, group_request, move |response| {
        let deleted = match response {
            Ok(GroupResponse::OffsetsDeleted(deleted)) => deleted.map_err(error_codes::group),
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => Err(code),
        };
        match deleted {
            Ok(deleted) => {
                for (((topic, partition), change), deleted) in positions.into_iter().zip(changes).zip(deleted)
                {
                    let code = deleted.map_or_else(error_codes::group, |()| ErrorCode::None);
                    topics[topic].partitions[partition].error_code = code as i16;
                    change.end(code);
                }
                OffsetDeleteResponse { topics, ..OffsetDeleteResponse::default() }
            }
            Err(code) => {
                changes.into_iter().for_each(|change| change.end(code));
                OffsetDeleteResponse { error_code: code as i16, ..OffsetDeleteResponse::default() }
            }
        }
    })
    .await)
}
