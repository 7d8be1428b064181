//! DescribeGroups (key 15): describes groups and their members.
//!
//! * Versions 0 to 6. An unknown group has the state `Dead` and no error. From version 6 on, it also gets
//!   GROUP_ID_NOT_FOUND (KIP-1043).
//! * Authorized operations are omitted for a group with an error.
//! * Unlike in Kafka, the subscriptions and assignments of consumers omit the topics that the client may not
//!   describe.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::metadata_view::GROUP_OPERATIONS;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use crate::security::Access;
use bytes::Bytes;
use coordinator::{DescribedMember, Description, GroupError, GroupRequest, GroupResponse};
use model::security::{AclOperation, ResourceType};
use protocol::ErrorCode;
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedGroupMember,
};
use records::consumer_protocol::{self, ConsumerProtocolAssignment, ConsumerProtocolSubscription};
use std::sync::Arc;

/// The first version in which an unknown group is an error.
const NOT_FOUND_FROM: i16 = 6;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    mut request: DescribeGroupsRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.groups.iter().map(|_| 0))?;
    // A description can be much longer than the group's name, so describe each group only once.
    routing::deduplicate(&mut request.groups);
    let mut pending = Vec::with_capacity(request.groups.len());
    for group in request.groups {
        let response = routing::send_if_allowed(
            context,
            &access,
            AclOperation::Describe,
            &group,
            GroupRequest::Describe(group.clone()),
        )
        .await;
        pending.push((group, response));
    }
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let mut groups = Vec::with_capacity(pending.len());
        for (group_id, pending) in pending {
            let described = match async { routing::result(&context, pending?).await }.await {
                Ok(GroupResponse::Described(Ok(description))) => describe(description, &access),
                Ok(GroupResponse::Described(Err(GroupError::GroupIdNotFound))) => {
                    dead(&group_id, request_ctx.version)
                }
                Ok(GroupResponse::Described(Err(rejected))) => error_result(error_codes::group(rejected)),
                Ok(other) => routing::unexpected_response(&other),
                Err(code) => error_result(code),
            };
            let authorized_operations =
                match request.include_authorized_operations && described.error_code == 0 {
                    true => access.operations(GROUP_OPERATIONS, ResourceType::Group, &group_id),
                    false => i32::MIN,
                };
            groups.push(DescribedGroup { group_id, authorized_operations, ..described });
        }
        let response = DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() };
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn describe(mut description: Description, access: &Access) -> DescribedGroup {
    if access.is_enforced() && description.protocol_type == consumer_protocol::PROTOCOL_TYPE {
        hide_topics(&mut description.members, access);
    }
    let member = |member: DescribedMember| DescribedGroupMember {
        member_id: member.member,
        group_instance_id: member.instance,
        client_id: member.client.id,
        client_host: member.client.host,
        member_metadata: member.metadata,
        member_assignment: member.assignment,
    };
    DescribedGroup {
        group_state: description.state.to_owned(),
        protocol_type: description.protocol_type,
        protocol_data: description.protocol,
        members: description.members.into_iter().map(member).collect(),
        ..DescribedGroup::default()
    }
}

/// Removes the topics that the client may not describe. If there is one, the assignor's data of all members
/// goes too, because it can name any topic of the group. Otherwise the bytes stay as the members sent them.
fn hide_topics(members: &mut [DescribedMember], access: &Access) {
    let mut hides = false;
    let mut is_visible = |topic: &String| {
        let is_allowed = access.allows(AclOperation::Describe, ResourceType::Topic, topic);
        hides |= !is_allowed;
        is_allowed
    };
    let filter = |member: &DescribedMember| {
        let subscription = rewrite(&member.metadata, |it: &mut ConsumerProtocolSubscription| {
            it.topics.retain(&mut is_visible);
            it.owned_partitions.retain(|owned| is_visible(&owned.topic));
            it.user_data = None;
        });
        let assignment = rewrite(&member.assignment, |it: &mut ConsumerProtocolAssignment| {
            it.assigned_partitions.retain(|assigned| is_visible(&assigned.topic));
            it.user_data = None;
        });
        (subscription, assignment)
    };
    let filtered: Vec<_> = members.iter().map(filter).collect();
    if hides {
        for (member, bytes) in members.iter_mut().zip(filtered) {
            (member.metadata, member.assignment) = bytes;
        }
    }
}

/// A subscription or an assignment after a change. Empty if it is malformed.
fn rewrite<M: protocol::Message>(bytes: &Bytes, change: impl FnOnce(&mut M)) -> Bytes {
    let Ok(mut message) = consumer_protocol::decode(bytes.clone()) else { return Bytes::new() };
    change(&mut message);
    consumer_protocol::encode(&message).unwrap_or_default()
}

fn dead(group: &str, version: i16) -> DescribedGroup {
    let described = DescribedGroup { group_state: "Dead".to_owned(), ..DescribedGroup::default() };
    if version < NOT_FOUND_FROM {
        return described;
    }
    let error_message = Some(format!("Group {group} not found."));
    DescribedGroup { error_code: ErrorCode::GroupIdNotFound as i16, error_message, ..described }
}

fn error_result(code: ErrorCode) -> DescribedGroup {
    DescribedGroup { error_code: code as i16, ..DescribedGroup::default() }
}
