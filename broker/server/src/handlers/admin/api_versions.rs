//! ApiVersions (key 18): lists the APIs that this listener supports. Clients send it first.
//!
//! * The body of an unknown version cannot be decoded. The response then has version 0, UNSUPPORTED_VERSION
//!   and the supported range of this API, from which the client picks another version (KIP-511).
//! * Versions 0 to 3 omit supported features whose minimum level is 0.
//! * From version 5 on, the client may send the cluster ID and node ID that it expects. A mismatch gets
//!   REBOOTSTRAP_REQUIRED (KIP-1242). One ID without the other gets INVALID_REQUEST.
//! * From version 3 on, the client's software name and version must consist of letters, digits, `-` and `.`.
//! * Another Tidemark node also gets the capabilities and, from a controller, the metadata log's history.

use crate::context::Context;
use crate::handlers::common::{RequestContext, ResponseResult, decode, encode};
use crate::handlers::{ConnectionState, ListenerType};
use bytes::Bytes;
use controller::features;
use kraft::capabilities::{self, NODE_SOFTWARE};
use protocol::messages::api_versions::{
    ApiVersionsRequest, ApiVersionsResponse, FinalizedFeatureKey, SupportedFeatureKey,
};
use protocol::{ApiKey, ErrorCode};

pub(crate) fn respond(
    context: &Context,
    connection: &ConnectionState,
    request_ctx: &RequestContext,
    body: Bytes,
) -> ResponseResult {
    let supported_apis = request_ctx.listener_type.supported_apis();
    let range = supported_apis
        .iter()
        .find(|range| range.key == ApiKey::ApiVersions)
        .expect("every listener supports ApiVersions");
    if !range.accepts(request_ctx.version) {
        let request_ctx = RequestContext { version: 0, ..request_ctx.clone() };
        return encode(&request_ctx, &ApiVersionsResponse::unsupported(supported_apis), Vec::new());
    }
    let request = decode::<ApiVersionsRequest>(body, request_ctx.version)?;
    let image = context.image();
    let (cluster_id, node_id) = (&*image.cluster_id().0, context.settings.node_id.0);
    if let Err(code) = check(&request, request_ctx.version, cluster_id, node_id) {
        let response = ApiVersionsResponse { error_code: code as i16, ..ApiVersionsResponse::default() };
        return encode(request_ctx, &response, Vec::new());
    }
    let (name, version) = (&request.client_software_name, &request.client_software_version);
    connection.stats.activity.with(|activity| activity.set_software(name, version));
    let supported_feature = |(name, range): (String, controller::FeatureRange)| SupportedFeatureKey {
        name,
        min_version: range.min,
        max_version: range.max,
    };
    let finalized = |(name, level): (&str, i16)| FinalizedFeatureKey {
        name: name.to_owned(),
        max_version_level: level,
        min_version_level: level,
    };
    let mut supported = features::supported();
    // A cluster cannot return from 4.3-IV0, and Tidemark c6f19e4 recognizes its peers by this minimum.
    if let Some(range) = supported.get_mut(features::METADATA_VERSION)
        && !(range.min..features::METADATA_VERSION_4_3)
            .contains(&image.feature_level(features::METADATA_VERSION))
    {
        range.min = features::METADATA_VERSION_4_3;
    }
    let kraft = Some((features::KRAFT_VERSION, context.replicas.controllers.load().kraft_version()));
    let kraft = kraft.filter(|(_, level)| *level > 0 && image.is_bootstrapped());
    let mut response = ApiVersionsResponse {
        supported_features: supported.into_iter().map(supported_feature).collect(),
        finalized_features_epoch: image.finalized_features_epoch(),
        finalized_features: image.finalized_features().chain(kraft).map(finalized).collect(),
        ..ApiVersionsResponse::offering(supported_apis)
    };
    if name == NODE_SOFTWARE {
        response.capabilities = capabilities::OWN;
        if matches!(request_ctx.listener_type, ListenerType::Controller) {
            context.replicas.history.load().advertise(&mut response);
        }
    }
    encode(request_ctx, &response.for_version(request_ctx.version), Vec::new())
}

/// Rejects a request that is malformed or intended for another node.
fn check(
    request: &ApiVersionsRequest,
    version: i16,
    cluster_id: &str,
    node_id: i32,
) -> Result<(), ErrorCode> {
    if version >= 5 && request.cluster_id.is_some() != (request.node_id != -1) {
        return Err(ErrorCode::InvalidRequest);
    }
    if version >= 3 && !(is_name(&request.client_software_name) && is_name(&request.client_software_version))
    {
        return Err(ErrorCode::InvalidRequest);
    }
    match &request.cluster_id {
        Some(cluster) if version >= 5 && (cluster != cluster_id || request.node_id != node_id) => {
            Err(ErrorCode::RebootstrapRequired)
        }
        _ => Ok(()),
    }
}

/// Kafka's pattern for client names and versions: `[a-zA-Z0-9](?:[a-zA-Z0-9\-.]*[a-zA-Z0-9])?`.
fn is_name(text: &str) -> bool {
    let bytes = text.as_bytes();
    let alphanumeric = |byte: Option<&u8>| byte.is_some_and(u8::is_ascii_alphanumeric);
    alphanumeric(bytes.first())
        && alphanumeric(bytes.last())
        && bytes.iter().all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'-' | b'.'))
}

#[cfg(test)]
#[path = "api_versions_test.rs"]
mod tests;
