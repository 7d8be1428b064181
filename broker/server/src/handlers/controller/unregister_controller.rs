//! UnregisterController (key 94): removes the registration of a decommissioned controller (KIP-1312).
//!
//! * The active controller's own ID gets INVALID_REQUEST. As in Kafka 4.4.0, any other voter can be
//!   unregistered, and stays a voter.
//! * Below `metadata.version` 4.4-IV2, the response is UNSUPPORTED_VERSION.
//! * An ID without a registration gets CONTROLLER_ID_NOT_REGISTERED.

use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use kraft::{Handle, error_codes};
use model::BrokerId;
use protocol::ErrorCode;
use protocol::messages::unregister_controller::{UnregisterControllerRequest, UnregisterControllerResponse};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: UnregisterControllerRequest,
) -> Result<Outcome, RequestError> {
    let id = BrokerId(request.controller_id);
    let outcome = metadata.unregister_controller(id).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let error = |code: ErrorCode, message| UnregisterControllerResponse {
        error_code: code as i16,
        error_message: Some(message),
        ..UnregisterControllerResponse::default()
    };
    let response = match outcome {
        Ok(true) => UnregisterControllerResponse::default(),
        Ok(false) => error(
            ErrorCode::ControllerIdNotRegistered,
            format!("Controller ID {id} is not currently registered."),
        ),
        Err(rejected) => error(error_codes::controller(rejected.reason), rejected.message),
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
