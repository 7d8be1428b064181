//! JoinGroup (key 11): a client joins a group, and waits until the other members have joined.
//!
//! * Versions 0 to 9. Version 0 uses the session timeout as the rebalance timeout. From version 4 on, a new
//!   dynamic member first gets a member ID and then joins with it (KIP-394). From version 9 on, a returning
//!   static leader skips the assignment (KIP-814).
//! * The response is sent when the generation begins. Meanwhile the connection processes further requests.

use super::{error_codes, routing};
use crate::context::Context;
use crate::groups::ClientRequest;
use crate::handlers::common::{Outcome, RequestContext, RequestError};
use coordinator::{Client, GroupRequest, GroupResponse, Join, JoinGroupError, Joined};
use protocol::ErrorCode;
use protocol::messages::join_group::{JoinGroupRequest, JoinGroupResponse, JoinGroupResponseMember};
use std::sync::Arc;

/// The first version in which a member must join with an assigned member ID.
const ID_FIRST_FROM: i16 = 4;
/// The first version in which the protocol name may be null.
const NULL_FROM: i16 = 7;
/// The first version with `skip_assignment`.
const SKIP_FROM: i16 = 9;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,

    request: JoinGroupRequest,
) -> Result<Outcome, RequestError> {
    let version = request_ctx.version;
    let client = Client {
        id: request_ctx.client_id.clone().unwrap_or_default(),
        host: format!("/{}", request_ctx.peer),
    };
    let rebalance_timeout_ms =
        if version == 0 { request.session_timeout_ms } else { request.rebalance_timeout_ms };
    let join = Join {
        group: request.group_id.clone(),
        member: request.member_id.clone(),
        instance: request.group_instance_id,
        client,
        session_timeout_ms: request.session_timeout_ms,
        rebalance_timeout_ms,
        protocol_type: request.protocol_type,
        protocols: request.protocols.into_iter().map(|known| (known.name, known.metadata)).collect(),
        id_first: version >= ID_FIRST_FROM,
        can_skip_assignment: version >= SKIP_FROM,
    };
    let group_request = ClientRequest { body: GroupRequest::Join(join), reason: request.reason };
    Ok(routing::submit_as_member(context, request_ctx, &request.group_id, group_request, move |result| {
        let response = match result {
            Ok(GroupResponse::Joined(Ok(joined))) => return joined_response(joined),
            Ok(GroupResponse::Joined(Err(JoinGroupError { refusal: rejection, member }))) => {
                error_response(error_codes::group(rejection), member)
            }
            Ok(other) => routing::unexpected_response(&other),
            Err(code @ ErrorCode::GroupAuthorizationFailed) => error_response(code, String::new()),
            Err(code) => error_response(code, request.member_id),
        };
        JoinGroupResponse { protocol_name: (version < NULL_FROM).then(String::new), ..response }
    })
    .await)
}

fn joined_response(joined: Joined) -> JoinGroupResponse {
    let member = |(member_id, group_instance_id, metadata)| JoinGroupResponseMember {
        member_id,
        group_instance_id,
        metadata,
    };
    JoinGroupResponse {
        throttle_time_ms: 0,
        error_code: ErrorCode::None as i16,
        generation_id: joined.generation,
        protocol_type: Some(joined.protocol_type),
        protocol_name: Some(joined.protocol),
        leader: joined.leader,
        skip_assignment: joined.skip_assignment,
        member_id: joined.member,
        members: joined.members.into_iter().map(member).collect(),
    }
}

fn error_response(code: ErrorCode, member: String) -> JoinGroupResponse {
    JoinGroupResponse { error_code: code as i16, member_id: member, ..JoinGroupResponse::default() }
}
