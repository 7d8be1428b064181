//! UnregisterBroker (key 64): removes the registration of a decommissioned broker, through the controller
//! (KIP-631).
//!
//! * The broker stays in its partitions' replica lists until they are reassigned.
//! * An unregistered broker ID gets BROKER_ID_NOT_REGISTERED.

use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use kraft::{Handle, error_codes};
use model::BrokerId;
use protocol::messages::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: UnregisterBrokerRequest,
) -> Result<Outcome, RequestError> {
    let outcome = metadata.unregister_broker(BrokerId(request.broker_id)).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(()) => UnregisterBrokerResponse::default(),
        Err(rejected) => UnregisterBrokerResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            error_message: Some(rejected.message),
            ..UnregisterBrokerResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
