//! SyncGroup (key 14): the group leader sends the assignment, and each member receives its part.
//!
//! Versions 0 to 5. From version 5 on, the client must send the group's protocol type and name, or it gets
//! INCONSISTENT_GROUP_PROTOCOL (KIP-559). The response is sent when the assignment is committed.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use coordinator::{GroupRequest, GroupResponse, Member, Sync, Synced};
use protocol::ErrorCode;
use protocol::messages::sync_group::{SyncGroupRequest, SyncGroupResponse};
use std::sync::Arc;

/// The first version that requires the protocol type and name.
const PROTOCOL_REQUIRED_FROM: i16 = 5;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: SyncGroupRequest,
) -> Result<Outcome, RequestError> {
    if !has_required_protocol(&request, request_ctx.version) {
        // As in Kafka, this precedes authorization. The response says nothing about the group.
        let _ = request_ctx.access();
        let rejected = error_response(ErrorCode::InconsistentGroupProtocol);
        return Ok(Outcome::Ready(encode(&request_ctx, &rejected, Vec::new())));
    }
    let group = request.group_id;
    let who = Member {
        group: group.clone(),
        member: request.member_id,
        instance: request.group_instance_id,
        generation: request.generation_id,
    };
    let assignments = request.assignments.into_iter().map(|given| (given.member_id, given.assignment));
    let sync = Sync {
        who,
        protocol_type: request.protocol_type,
        protocol: request.protocol_name,
        assignments: assignments.collect(),
    };
    Ok(routing::submit_as_member(context, request_ctx, &group, GroupRequest::Sync(sync), |response| {
        match response {
            Ok(GroupResponse::Synced(Ok(Synced { protocol_type, protocol, assignment }))) => {
                SyncGroupResponse {
                    protocol_type: Some(protocol_type),
                    protocol_name: Some(protocol),
                    assignment,
                    ..SyncGroupResponse::default()
                }
            }
            Ok(GroupResponse::Synced(Err(rejected))) => error_response(error_codes::group(rejected)),
            Ok(other) => routing::unexpected_response(&other),
            Err(code) => error_response(code),
        }
    })
    .await)
}

/// Whether the request has the protocol type and name, if its version requires them.
fn has_required_protocol(request: &SyncGroupRequest, version: i16) -> bool {
    version < PROTOCOL_REQUIRED_FROM || (request.protocol_type.is_some() && request.protocol_name.is_some())
}

fn error_response(code: ErrorCode) -> SyncGroupResponse {
    SyncGroupResponse { error_code: code as i16, ..SyncGroupResponse::default() }
}

#[cfg(test)]
#[path = "sync_group_test.rs"]
mod tests;
