//! StreamsGroupTopologyDescriptionUpdate (key 93). Kafka passes the description to a plugin. Tidemark loads
//! none, and responds as Kafka does without one.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, denial, encode};
use controller::features::STREAMS_VERSION;
use model::security::AclOperation;
use protocol::ErrorCode;
use protocol::messages::streams_group_topology_description_update::{
    StreamsGroupTopologyDescriptionUpdateRequest, StreamsGroupTopologyDescriptionUpdateResponse,
};
use std::sync::Arc;

/// Kafka's message, which its tests compare.
const NO_PLUGIN: &str = "The broker has no streams group topology description plugin configured.";

pub(crate) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: StreamsGroupTopologyDescriptionUpdateRequest,
) -> Result<Outcome, RequestError> {
    let (code, message) = if context.image().feature_level(STREAMS_VERSION) == 0 {
        (ErrorCode::UnsupportedVersion, None)
    } else if let Some(code) = denial::of_group(&request_ctx.access(), AclOperation::Read, &request.group_id)
    {
        (code, None)
    } else {
        (ErrorCode::UnsupportedVersion, Some(NO_PLUGIN))
    };
    let response = StreamsGroupTopologyDescriptionUpdateResponse {
        error_code: code as i16,
        error_message: message.map(str::to_owned),
        ..Default::default()
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}
