//! ControllerRegistration (key 70): a starting controller registers with the active controller (KIP-919).

use crate::context::Context;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{ApiError, ControllerRegistration, FeatureRange, NodeEndpoint, Reason};
use kraft::error_codes;
use model::{BrokerId, CollectByInsert};
use protocol::messages::controller_registration::{
    ControllerRegistrationRequest, ControllerRegistrationResponse, Feature, Listener,
};
use std::sync::Arc;

/// Maximum number of registered controllers, from which on only voters can register.
const REGISTRATIONS_MAX: usize = 256;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ControllerRegistrationRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.listeners.iter().map(|_| 0).chain(request.features.iter().map(|_| 0)))?;
    let request = read(request);
    // A registration stays until an operator removes it, so only a node that can become a voter may register.
    let (controllers, image) = (context.replicas.controllers.load(), context.image());
    let has_room = image.controller(request.id).is_some() || image.controllers().count() < REGISTRATIONS_MAX;
    let may_register =
        controllers.voters().contains_key(&request.id) || (controllers.are_dynamic() && has_room);
    let outcome = match may_register {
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
        features: request.features.into_iter().map(feature).collect_by_insert(),
    }
}
