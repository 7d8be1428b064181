//! ControllerRegistration (key 70): a starting controller registers with the active controller (KIP-919).

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use crate::kraft::error_codes;
use controller::{ApiError, ControllerRegistration, FeatureRange, NodeEndpoint, Reason};
use model::BrokerId;
use protocol::messages::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse, Feature, Listener,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ControllerRegistrationRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.listeners.iter().map(|_| 0).chain(request.features.iter().map(|_| 0)))?;
    let request = read(request);
    // Accept only voters, because a registration is never removed from the metadata.
    let outcome = match context.replicas.voters.contains_key(&request.id) {
        true => context.metadata.register_controller(request).await,
        false => Err(ApiError {
            reason: Reason::InvalidRegistration,
            message: format!("{} is not among the controllers (controller.quorum.voters).", request.id),
        }),
    };
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(()) => ControllerRegistrationResponse::default(),
        Err(rejected) => ControllerRegistrationResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            error_message: Some(rejected.message),
            ..ControllerRegistrationResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn read(request: ControllerRegistrationRequest) -> ControllerRegistration {
    let endpoint = |at: Listener| {
        let Listener { name, host, port, security_protocol } = at;
        NodeEndpoint { name, host, port, security_protocol }
    };
    let feature = |feature: Feature| {
        let Feature { name, min_supported_version, max_supported_version } = feature;
        (name, FeatureRange { min: min_supported_version, max: max_supported_version })
    };
    ControllerRegistration {
        id: BrokerId(request.controller_id),
        incarnation: request.incarnation_id,
        endpoints: request.listeners.into_iter().map(endpoint).collect(),
        features: request.features.into_iter().map(feature).collect(),
    }
}
