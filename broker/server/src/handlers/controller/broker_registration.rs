//! BrokerRegistration (key 62): a starting broker registers with the active controller (KIP-631).
//!
//! * The response contains the broker epoch, which identifies this incarnation from then on.
//! * From version 3 on, the broker sends the epoch of its last clean shutdown (KIP-966). After an unclean
//!   shutdown its logs may lack records.
//! * While the previous incarnation may be alive, the result is DUPLICATE_BROKER_REGISTRATION, unless the
//!   two have a log directory in common.
//! * The registered incarnation may register again with other log directories.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use controller::{BrokerRegistration, FeatureRange, NodeEndpoint};
use kraft::error_codes;
use model::{BrokerEpoch, BrokerId, ClusterId, CollectByInsert, DirectoryId};
use protocol::messages::broker_registration::{
    BrokerRegistrationRequest, BrokerRegistrationResponse, Feature, Listener,
};
use std::sync::Arc;

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: BrokerRegistrationRequest,
) -> Result<Outcome, RequestError> {
    let registration = read(request);
    let outcome = context.metadata.register_broker(registration).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let response = match outcome {
        Ok(committed) => BrokerRegistrationResponse {
            broker_epoch: committed.value.0,
            ..BrokerRegistrationResponse::default()
        },
        Err(rejected) => BrokerRegistrationResponse {
            error_code: error_codes::controller(rejected.reason) as i16,
            ..BrokerRegistrationResponse::default()
        },
    };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn read(request: BrokerRegistrationRequest) -> BrokerRegistration {
    let endpoint = |at: Listener| {
        let Listener { name, host, port, security_protocol } = at;
        NodeEndpoint { name, host, port, security_protocol }
    };
    let feature = |feature: Feature| {
        let Feature { name, min_supported_version, max_supported_version } = feature;
        (name, FeatureRange { min: min_supported_version, max: max_supported_version })
    };
    BrokerRegistration {
        id: BrokerId(request.broker_id),
        cluster_id: ClusterId(request.cluster_id.into()),
        incarnation: request.incarnation_id,
        endpoints: request.listeners.into_iter().map(endpoint).collect(),
        features: request.features.into_iter().map(feature).collect_by_insert(),
        rack: request.rack,
        directories: request.log_dirs.into_iter().map(DirectoryId).collect(),
        previous_epoch: (request.previous_broker_epoch >= 0)
            .then_some(BrokerEpoch(request.previous_broker_epoch)),
    }
}
