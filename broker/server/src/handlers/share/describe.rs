//! ShareGroupDescribe (key 77): describes share groups and their members.
//!
//! Version 1. The client needs Describe on the group, and on every topic that is assigned to a member.

use super::routing::{self, Failure};
use crate::context::Context;
use crate::handlers::common::metadata_view::GROUP_OPERATIONS;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::handlers::group::routing::deduplicate;
use crate::security::Access;
use coordinator::share_group::{ShareMemberDescription, ShareRequest, ShareResponse};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::share_group_describe::{
    Assignment, DescribedGroup, Member, ShareGroupDescribeRequest, ShareGroupDescribeResponse,
    TopicPartitions,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: ShareGroupDescribeRequest,
) -> Result<Outcome, RequestError> {
    let (context, access) = (context.clone(), request_ctx.access());
    check_entry_count(request.group_ids.iter().map(|_| 0))?;
    deduplicate(&mut request.group_ids);
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut groups = Vec::with_capacity(request.group_ids.len());
        for group_id in request.group_ids {
            let mut group =
                describe(&context, &access, &group_id).await.unwrap_or_else(|Failure { code, message }| {
                    DescribedGroup {
                        error_code: code as i16,
                        error_message: message,
                        ..DescribedGroup::default()
                    }
                });
            if request.include_authorized_operations && group.error_code == 0 {
                group.authorized_operations =
                    access.operations(GROUP_OPERATIONS, ResourceType::Group, &group_id);
            }
            groups.push(DescribedGroup { group_id, ..group });
        }
        encode(&request_ctx, &ShareGroupDescribeResponse { groups, ..Default::default() }, Vec::new())
    })))
}

async fn describe(context: &Context, access: &Access, group: &str) -> Result<DescribedGroup, Failure> {
    routing::admit(context, access, AclOperation::Describe, group)?;
    if group.is_empty() {
        return Err(ErrorCode::InvalidGroupId.into());
    }
    let description = match routing::call(context, group, ShareRequest::Describe).await? {
        ShareResponse::Described(description) => description,
        other => routing::unexpected_response(other),
    };
    let image = context.image();
    let member = |member: ShareMemberDescription| {
        let topics = member.assignment.into_iter().filter_map(|(id, partitions)| {
            let topic_name = image.topic(id)?.name.to_string();
            Some(TopicPartitions { topic_id: id.0, topic_name, partitions: partitions.into_iter().collect() })
        });
        Member {
            member_id: member.member,
            rack_id: member.rack,
            member_epoch: member.epoch,
            client_id: member.client.id,
            client_host: member.client.host,
            subscribed_topic_names: member.topics,
            assignment: Assignment { topic_partitions: topics.collect() },
        }
    };
    let members: Vec<Member> = description.members.into_iter().map(member).collect();
    let mut topics = members.iter().flat_map(|member| &member.assignment.topic_partitions);
    if !topics.all(|topic| access.authorize(AclOperation::Describe, ResourceType::Topic, &topic.topic_name)) {
        let message = "The group has described topic(s) that the client is not authorized to describe.";
        return Err(Failure::new(ErrorCode::TopicAuthorizationFailed, message));
    }
    Ok(DescribedGroup {
        group_state: description.state.to_owned(),
        group_epoch: description.epoch,
        assignment_epoch: description.assignment_epoch,
        assignor_name: "simple".to_owned(),
        members,
        ..DescribedGroup::default()
    })
}
