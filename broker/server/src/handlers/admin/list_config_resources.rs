//! ListConfigResources (key 74): lists the configurable resources, from the image that this broker has
//! applied (KIP-1142).
//!
//! * Version 0 lists only client metrics subscriptions (KIP-714). From version 1 on, the request selects the
//!   resource types, and an empty list selects all.
//! * Groups and subscriptions are listed if they have a config. Each broker also has a logger resource.

use super::broker_loggers;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, respond_lazily};
use controller::{ClusterImage, ResourceKind};
use protocol::ErrorCode;
use protocol::messages::list_config_resources::{
    ConfigResource, ListConfigResourcesRequest, ListConfigResourcesResponse,
};
use std::sync::Arc;

/// The first version in which the request selects resource types.
const HAS_KINDS: i16 = 1;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: ListConfigResourcesRequest,
) -> Result<Outcome, RequestError> {
    let version = request_ctx.version;
    Ok(respond_lazily(context, request_ctx, move |context| respond(&context.image(), version, &request)))
}

fn respond(
    image: &ClusterImage,
    version: i16,
    request: &ListConfigResourcesRequest,
) -> ListConfigResourcesResponse {
    let requested_types = &request.resource_types;
    // In Kafka's order.
    let kinds = [
        ResourceKind::Group.code(),
        ResourceKind::ClientMetrics.code(),
        broker_loggers::KIND,
        ResourceKind::Broker.code(),
        ResourceKind::Topic.code(),
    ];
    if !requested_types.iter().all(|kind| kinds.contains(kind)) {
        let error_code = ErrorCode::UnsupportedVersion as i16;
        return ListConfigResourcesResponse { error_code, ..ListConfigResourcesResponse::default() };
    }
    let is_requested = |kind: &i8| match version {
        HAS_KINDS.. => requested_types.is_empty() || requested_types.contains(kind),
        _ => *kind == ResourceKind::ClientMetrics.code(),
    };
    let of_kind = |resource_type| {
        let resource = move |resource_name| ConfigResource { resource_name, resource_type };
        names(image, resource_type).into_iter().map(resource)
    };
    let config_resources = kinds.into_iter().filter(is_requested).flat_map(of_kind).collect();
    ListConfigResourcesResponse { config_resources, ..ListConfigResourcesResponse::default() }
}

fn names(image: &ClusterImage, kind: i8) -> Vec<String> {
    match ResourceKind::from_code(kind) {
        Some(ResourceKind::Topic) => image.topics().map(|topic| topic.name.to_string()).collect(),
        // `None` is the logger resource type, which exists once for each broker.
        Some(ResourceKind::Broker) | None => image.brokers().map(|broker| broker.id.to_string()).collect(),
        Some(kind @ (ResourceKind::ClientMetrics | ResourceKind::Group)) => {
            let configured = image.configured().filter(|resource| resource.kind == kind);
            configured.map(|resource| resource.name.to_string()).collect()
        }
    }
}

#[cfg(test)]
#[path = "list_config_resources_test.rs"]
mod tests;
