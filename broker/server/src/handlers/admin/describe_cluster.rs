//! DescribeCluster (key 60): returns the nodes and the cluster ID, from the image that this node has applied.
//!
//! * Versions 0 to 2. A broker listener describes brokers, and a controller listener describes controllers
//!   (from version 1 on, KIP-919). A request for the other type gets MISMATCHED_ENDPOINT_TYPE, and an unknown
//!   type gets UNSUPPORTED_ENDPOINT_TYPE.
//! * From version 2 on, fenced brokers are included on request (KIP-1073).
//! * A broker reports itself as the controller, since every broker forwards requests (KIP-590). While it is
//!   fenced, it reports an unfenced broker. A controller reports the active controller.
//! * A controller is listed with its first listener, which is the one that its peers use.

use crate::context::Context;
use crate::handlers::common::{
    ListenerType, Outcome, RequestContext, RequestError, metadata_view, respond_lazily,
};
use controller::ClusterImage;
use model::BrokerId;
use protocol::ErrorCode;
use protocol::messages::describe_cluster::{
    DescribeClusterBroker, DescribeClusterRequest, DescribeClusterResponse,
};
use std::sync::Arc;

/// Kafka's endpoint types.
const BROKERS: i8 = 1;
const CONTROLLERS: i8 = 2;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeClusterRequest,
) -> Result<Outcome, RequestError> {
    let (listener_type, listener) =
        (request_ctx.listener_type, request_ctx.listener_name(context).to_owned());
    let access = request_ctx.access();
    Ok(respond_lazily(context, request_ctx, move |context| {
        let (settings, image) = (&context.settings, context.image());
        let mut response = match listener_type {
            ListenerType::Broker => brokers(&image, settings.node_id, &listener, &request),
            ListenerType::Controller => {
                controllers(&image, context.metadata.leadership().leader, &listener, &request)
            }
        };
        if request.include_cluster_authorized_operations && response.error_code == 0 {
            response.cluster_authorized_operations = metadata_view::cluster_operations(&access);
        }
        response
    }))
}

/// Returns an error response if the requested endpoint type is not this listener's.
fn check(requested_type: i8, listener_type: i8) -> Result<(), DescribeClusterResponse> {
    let rejected = |code: ErrorCode, message: String| DescribeClusterResponse {
        error_code: code as i16,
        error_message: Some(message),
        ..DescribeClusterResponse::default()
    };
    let kind = |endpoint_type| if endpoint_type == BROKERS { "BROKER" } else { "CONTROLLER" };
    match requested_type {
        BROKERS | CONTROLLERS if requested_type == listener_type => Ok(()),
        BROKERS | CONTROLLERS => {
            let (here, requested) = (kind(listener_type), kind(requested_type));
            let message = format!(
                "The request was sent to an endpoint of type {here}, but we wanted an endpoint of type {requested}"
            );
            Err(rejected(ErrorCode::MismatchedEndpointType, message))
        }
        other => {
            Err(rejected(ErrorCode::UnsupportedEndpointType, format!("Unsupported endpoint type {other}")))
        }
    }
}

/// Builds the response, for either brokers or controllers.
fn build_response(
    image: &ClusterImage,
    controller_id: i32,
    brokers: Vec<DescribeClusterBroker>,
    request: &DescribeClusterRequest,
) -> DescribeClusterResponse {
    DescribeClusterResponse {
        cluster_id: image.cluster_id().to_string(),
        endpoint_type: request.endpoint_type,
        controller_id,
        brokers,
        cluster_authorized_operations: i32::MIN,
        ..DescribeClusterResponse::default()
    }
}

fn controllers(
    image: &ClusterImage,
    active: Option<BrokerId>,
    listener: &str,
    request: &DescribeClusterRequest,
) -> DescribeClusterResponse {
    if let Err(rejection) = check(request.endpoint_type, CONTROLLERS) {
        return rejection;
    }
    let shown = image.controllers().filter_map(|node| {
        let endpoint = node.endpoints.iter().find(|at| at.name.eq_ignore_ascii_case(listener))?;
        Some(DescribeClusterBroker {
            broker_id: node.id.0,
            host: endpoint.host.clone(),
            port: i32::from(endpoint.port),
            rack: None,
            is_fenced: false,
        })
    });
    let shown: Vec<_> = shown.collect();
    // The client looks up the controller in the node list.
    let active = active.filter(|active| shown.iter().any(|node| node.broker_id == active.0));
    build_response(image, active.unwrap_or(BrokerId::NONE).0, shown, request)
}

fn brokers(
    image: &ClusterImage,
    me: BrokerId,
    listener: &str,
    request: &DescribeClusterRequest,
) -> DescribeClusterResponse {
    if let Err(rejection) = check(request.endpoint_type, BROKERS) {
        return rejection;
    }
    let shown = image.brokers().filter(|broker| request.include_fenced_brokers || !broker.fenced);
    let shown = shown.filter_map(|broker| {
        let endpoint = broker.endpoint(listener)?;
        Some(DescribeClusterBroker {
            broker_id: broker.id.0,
            host: endpoint.host.clone(),
            port: i32::from(endpoint.port),
            rack: broker.rack.clone(),
            is_fenced: broker.fenced,
        })
    });
    let shown: Vec<_> = shown.collect();
    let online = shown.iter().filter(|broker| !broker.is_fenced).map(|broker| broker.broker_id);
    build_response(image, metadata_view::controller(me, online), shown, request)
}

#[cfg(test)]
#[path = "describe_cluster_test.rs"]
mod tests;
