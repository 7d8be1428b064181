//! LeaveGroup (key 13): removes members from a group, which rebalances immediately.
//!
//! Versions 0 to 5. Up to version 2, a request removes one member, whose result is the top-level error code.
//! From version 3 on, it may remove several members, each with its own error code, and may identify static
//! members by instance ID alone (KIP-345).

use super::{error_codes, routing};
use crate::context::Context;
use crate::groups::ClientRequest;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count};
use coordinator::{GroupRequest, GroupResponse, Leave};
use protocol::ErrorCode;
use protocol::messages::leave_group::{LeaveGroupRequest, LeaveGroupResponse, MemberResponse};
use std::sync::Arc;

/// The first version with several members in one request.
const BATCHED_FROM: i16 = 3;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: LeaveGroupRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.members.iter().map(|_| 0))?;
    let group = request.group_id;
    let is_batched = request_ctx.version >= BATCHED_FROM;
    // A client gives all members of a request the same reason.
    let reason = request.members.first().and_then(|member| member.reason.clone());
    let members: Vec<_> = if is_batched {
        request.members.into_iter().map(|member| (member.member_id, member.group_instance_id)).collect()
    } else {
        vec![(request.member_id, None)]
    };
    let body = GroupRequest::Leave(Leave { group: group.clone(), members: members.clone() });
    let group_request = ClientRequest { body, reason };
    Ok(routing::submit_as_member(context, request_ctx, &group, group_request, move |response| {
        let left = match response {
            Ok(GroupResponse::Left(left)) => left.map_err(error_codes::group),
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => Err(code),
        };
        let codes = left.map(|left| {
            left.into_iter().map(|left| left.map_or_else(error_codes::group, |()| ErrorCode::None) as i16)
        });
        match codes {
            Err(code) => LeaveGroupResponse { error_code: code as i16, ..LeaveGroupResponse::default() },
            Ok(mut codes) if !is_batched => {
                let error_code = codes.next().expect("one result for each member");
                LeaveGroupResponse { error_code, ..LeaveGroupResponse::default() }
            }
            Ok(codes) => {
                let member = |((member_id, group_instance_id), error_code)| MemberResponse {
                    member_id,
                    group_instance_id,
                    error_code,
                };
                let members = members.into_iter().zip(codes).map(member).collect();
                LeaveGroupResponse { members, ..LeaveGroupResponse::default() }
            }
        }
    })
    .await)
}
