//! ConsumerGroupDescribe (key 69): describes consumer groups, with their members' current and target
//! assignments (KIP-848).
//!
//! * Versions 0 and 1. Version 1 says which members use the classic protocol.
//! * A group of another type gets GROUP_ID_NOT_FOUND. Clients then use DescribeGroups.
//! * A group that is assigned a topic which the client may not describe gets TOPIC_AUTHORIZATION_FAILED.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::metadata_view::GROUP_OPERATIONS;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use crate::security::Access;
use controller::features::GROUP_VERSION;
use coordinator::consumer_group::{
    ConsumerRequest, ConsumerResponse, GroupDescription, MemberDescription, Partitions, indexes_by_topic,
};
use coordinator::{GroupRequest, GroupResponse};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::consumer_group_describe::{
    Assignment, ConsumerGroupDescribeRequest, ConsumerGroupDescribeResponse, DescribedGroup, Member,
    TopicPartitions,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ConsumerGroupDescribeRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    let build = |group| GroupRequest::Consumer(ConsumerRequest::Describe(group));
    let pending = routing::describe_each(context, &access, GROUP_VERSION, request.group_ids, build).await?;
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut groups = Vec::with_capacity(pending.len());
        for (group_id, pending) in pending {
            let mut described = match async { routing::result(&context, pending?).await }.await {
                Ok(GroupResponse::Consumer(ConsumerResponse::Described(Ok(group)))) => {
                    describe(group, &access)
                }
                Ok(GroupResponse::Consumer(ConsumerResponse::Described(Err(rejection)))) => {
                    failed(error_codes::group(rejection.error), Some(&rejection.message))
                }
                Ok(other) => routing::unexpected_response(&other),
                Err(code) => failed(code, None),
            };
            if request.include_authorized_operations && described.error_code == 0 {
                described.authorized_operations =
                    access.operations(GROUP_OPERATIONS, ResourceType::Group, &group_id);
            }
            groups.push(DescribedGroup { group_id, ..described });
        }
        let response = ConsumerGroupDescribeResponse { groups, ..ConsumerGroupDescribeResponse::default() };
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn describe(group: GroupDescription, access: &Access) -> DescribedGroup {
    let names = &group.topic_names;
    if !names.values().all(|name| access.authorize(AclOperation::Describe, ResourceType::Topic, name)) {
        let message = "The group has described topic(s) that the client is not authorized to describe.";
        return failed(ErrorCode::TopicAuthorizationFailed, Some(message));
    }
    let assignment = |partitions: &Partitions| {
        let topics = indexes_by_topic(partitions).into_iter().filter_map(|(id, partitions)| {
            Some(TopicPartitions { topic_id: id.0, topic_name: names.get(&id)?.to_string(), partitions })
        });
        Assignment { topic_partitions: topics.collect() }
    };
    let member = |member: MemberDescription| Member {
        assignment: assignment(&member.assigned),
        target_assignment: assignment(&member.target),
        member_id: member.member,
        instance_id: member.instance,
        rack_id: member.rack,
        member_epoch: member.epoch,
        client_id: member.client.id,
        client_host: member.client.host,
        subscribed_topic_names: member.topics,
        subscribed_topic_regex: Some(member.regex),
        member_type: i8::from(!member.is_classic),
    };
    DescribedGroup {
        group_state: group.state.to_owned(),
        group_epoch: group.epoch,
        assignment_epoch: group.assignment_epoch,
        assignor_name: group.assignor.to_owned(),
        members: group.members.into_iter().map(member).collect(),
        ..DescribedGroup::default()
    }
}

fn failed(code: ErrorCode, message: Option<&str>) -> DescribedGroup {
    DescribedGroup {
        error_code: code as i16,
        error_message: message.map(str::to_owned),
        ..DescribedGroup::default()
    }
}
