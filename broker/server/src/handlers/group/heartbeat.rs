//! Heartbeat (key 12): a member keeps its session alive, and learns whether it must rejoin. As in Kafka,
//! heartbeats succeed while the coordinator is loading.

use super::{error_codes, routing};
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError};
use coordinator::{GroupRequest, GroupResponse, Member};
use protocol::ErrorCode;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: HeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let group = request.group_id;
    let member = Member {
        group: group.clone(),
        member: request.member_id,
        instance: request.group_instance_id,
        generation: request.generation_id,
    };
    Ok(routing::submit_as_member(context, request_ctx, &group, GroupRequest::Heartbeat(member), |response| {
        let code = match response {
            Ok(GroupResponse::Alive(alive)) => alive.map_or_else(error_codes::group, |()| ErrorCode::None),
            Ok(other) => routing::unexpected_response(&other),
            // No session expires during the load, and the member need not rejoin.
            Err(ErrorCode::CoordinatorLoadInProgress) => ErrorCode::None,
            Err(code) => code,
        };
        HeartbeatResponse { error_code: code as i16, ..HeartbeatResponse::default() }
    })
    .await)
}
