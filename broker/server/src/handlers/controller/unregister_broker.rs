//! UnregisterBroker (key 64): removes the registration of a decommissioned broker, through the controller
//! (KIP-631).
//!
//! * The broker stays in its partitions' replica lists until they are reassigned.
//! * An unregistered broker ID gets BROKER_ID_NOT_REGISTERED.

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use model::BrokerId;
use protocol::messages::unregister_broker::{UnregisterBrokerRequest, UnregisterBrokerResponse};

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,
    request: UnregisterBrokerRequest,
) -> Result<Outcome, RequestError> {
    let outcome = metadata.unregister_broker(BrokerId(request.broker_id)).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(()) => UnregisterBrokerResponse::default(),
        Err(refused) => UnregisterBrokerResponse {
            error_code: error_codes::controller(refused.reason) as i16,
            error_message: Some(refused.message),
            ..UnregisterBrokerResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}
