//! BrokerHeartbeat (key 63): a broker renews its session with the active controller, and may request fencing
//! or a controlled shutdown (KIP-631).
//!
//! * Version 1 reports offline log directories (KIP-858), and version 2 cordoned ones (KIP-1066).
//! * Any change that the heartbeat causes is committed before the response is sent.
//! * A broker epoch other than the registered one gets STALE_BROKER_EPOCH.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use bytes::Bytes;
use controller::BrokerHeartbeat;
use kraft::error_codes;
use model::{BrokerEpoch, BrokerId, DirectoryId, Offset, Uuid};
use protocol::Request;
use protocol::messages::broker_heartbeat::{BrokerHeartbeatRequest, BrokerHeartbeatResponse};
use std::sync::Arc;

/// The broker that sent the heartbeat, or `None` if the request is malformed.
pub(crate) fn sender(body: Bytes, version: i16) -> Option<BrokerId> {
    let request = BrokerHeartbeatRequest::decode_body(body, version).ok()?;
    Some(BrokerId(request.broker_id))
}

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: BrokerHeartbeatRequest,
) -> Result<Outcome, RequestError> {
    let directories = |ids: Vec<Uuid>| ids.into_iter().map(DirectoryId).collect();
    let heartbeat = BrokerHeartbeat {
        id: BrokerId(request.broker_id),
        epoch: BrokerEpoch(request.broker_epoch),
        metadata_offset: Offset(request.current_metadata_offset),
        want_fence: request.want_fence,
        want_shutdown: request.want_shut_down,
        offline_directories: directories(request.offline_log_dirs),
        cordoned_directories: request.cordoned_log_dirs.map(directories),
    };
    let outcome = context.metadata.heartbeat(heartbeat).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(committed) => BrokerHeartbeatResponse {
            is_caught_up: committed.value.caught_up,
            is_fenced: committed.value.fenced,
            should_shut_down: committed.value.should_shut_down,
            ..BrokerHeartbeatResponse::default()
        },
        Err(rejected) => BrokerHeartbeatResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..BrokerHeartbeatResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
