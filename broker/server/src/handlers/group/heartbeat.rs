//! Heartbeat (key 12): a member keeps its session alive, and learns whether it must rejoin. As in Kafka,
//! heartbeats succeed while the coordinator is loading.

use super::error_codes;
use super::routing;
use crate::context::Context;
use crate::handlers::common::Outcome;
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use coordinator::{Answer, Member, Question};
use protocol::ErrorCode;
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    asked: RequestContext,
    request: HeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let group = request.group_id;
    let member = Member {
        group: group.clone(),
        member: request.member_id,
        instance: request.group_instance_id,
        generation: request.generation_id,
    };
    Ok(routing::ask(context, asked, &group, Question::Heartbeat(member), |answer| {
        let code = match answer {
            Ok(Answer::Alive(alive)) => alive.map_or_else(error_codes::group, |()| ErrorCode::None),
            Ok(other) => routing::other(&other),
            // No session expires during the load, and the member need not rejoin.
            Err(ErrorCode::CoordinatorLoadInProgress) => ErrorCode::None,
            Err(code) => code,
        };
        HeartbeatResponse { error_code: code as i16, ..HeartbeatResponse::default() }
    })
    .await)
}
