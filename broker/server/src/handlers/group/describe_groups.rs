//! DescribeGroups (key 15): describes groups and their members.
//!
//! * Versions 0 to 6. An unknown group has the state `Dead` and no error. From version 6 on, it also gets
//!   GROUP_ID_NOT_FOUND (KIP-1043).
//! * Authorized operations, if requested, include all operations: there is no authorizer yet. They are
//!   omitted for a group with an error.

use super::error_codes;
use super::routing;
use crate::context::Context;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::metadata_view::GROUP_OPERATIONS;
use crate::handlers::common::{Outcome, encode};
use coordinator::{Answer, DescribedMember, Description, Question, Refusal};
use protocol::ErrorCode;
use protocol::messages::describe_groups::{
    DescribeGroupsRequest, DescribeGroupsResponse, DescribedGroup, DescribedGroupMember,
};
use std::sync::Arc;

/// The first version in which an unknown group is an error.
const NOT_FOUND_FROM: i16 = 6;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    mut request: DescribeGroupsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.groups.iter().map(|_| 0))?;
    // A description can be much longer than the group's name, so describe each group only once.
    routing::once(&mut request.groups);
    let mut asking = Vec::with_capacity(request.groups.len());
    for group in request.groups {
        let answer = context.coordinators.send(&group, Question::Describe(group.clone())).await;
        asking.push((group, answer));
    }
    let context = context.clone();
    let operations = if request.include_authorized_operations { GROUP_OPERATIONS } else { i32::MIN };
    Ok(Outcome::Later(Box::pin(async move {
        let mut groups = Vec::with_capacity(asking.len());
        for (group_id, asking) in asking {
            let described = match routing::answer(&context, asking).await {
                Ok(Answer::Described(Ok(description))) => describe(description),
                Ok(Answer::Described(Err(Refusal::GroupIdNotFound))) => dead(&group_id, asked.version),
                Ok(Answer::Described(Err(refused))) => refused_with(error_codes::group(refused)),
                Ok(other) => routing::other(&other),
                Err(code) => refused_with(code),
            };
            let authorized_operations = if described.error_code == 0 { operations } else { i32::MIN };
            groups.push(DescribedGroup { group_id, authorized_operations, ..described });
        }
        let response = DescribeGroupsResponse { groups, ..DescribeGroupsResponse::default() };
        encode(&asked, &response, Vec::new())
    })))
}

fn describe(description: Description) -> DescribedGroup {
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

fn dead(group: &str, version: i16) -> DescribedGroup {
    let described = DescribedGroup { group_state: "Dead".to_owned(), ..DescribedGroup::default() };
    if version < NOT_FOUND_FROM {
        return described;
    }
    let error_message = Some(format!("Group {group} not found."));
    DescribedGroup { error_code: ErrorCode::GroupIdNotFound as i16, error_message, ..described }
}

fn refused_with(code: ErrorCode) -> DescribedGroup {
    DescribedGroup { error_code: code as i16, ..DescribedGroup::default() }
}
