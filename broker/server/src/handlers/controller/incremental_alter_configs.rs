//! IncrementalAlterConfigs (key 44): changes individual configs of a topic, broker, group or subscription,
//! through the controller (KIP-339).
//!
//! * The operations set or delete a value, or append to or subtract from a list. Other configs are unchanged.
//! * A broker ID selects that broker's configs, and the empty name selects the cluster-wide defaults. Any
//!   broker accepts any ID; Kafka's brokers accept only their own.
//! * Log levels are local to the receiving node. A request that contains only loggers does not reach this
//!   handler.
//! * The response is sent when the change is committed and this broker has applied it.

use super::alter_configs::{AlterConfigsOutcome, ResourceOutcome, submit};
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use controller::{AlterConfigs, AlteredConfig, AlteredResource};
use kraft::Handle;
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, AlterableConfig, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.resources.iter().map(|resource| resource.configs.len()))?;
    let AlterConfigsOutcome { resources, not_controller } =
        submit(metadata, &request_ctx, controller_request(request)).await;
    let response = |resource: ResourceOutcome| AlterConfigsResourceResponse {
        error_code: resource.error as i16,
        error_message: resource.message,
        resource_type: resource.kind,
        resource_name: resource.name,
    };
    let responses = resources.into_iter().map(response).collect();
    let response =
        IncrementalAlterConfigsResponse { responses, ..IncrementalAlterConfigsResponse::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

pub(crate) fn controller_request(request: IncrementalAlterConfigsRequest) -> AlterConfigs {
    let change = |AlterableConfig { name, config_operation, value }| AlteredConfig {
        name,
        operation: config_operation,
        value,
    };
    let resource = |AlterConfigsResource { resource_type, resource_name, configs }| AlteredResource {
        kind: resource_type,
        name: resource_name,
        configs: configs.into_iter().map(change).collect(),
    };
    let resources = request.resources.into_iter().map(resource).collect();
    AlterConfigs { resources, replaces: false, validate_only: request.validate_only }
}

#[cfg(test)]
#[path = "incremental_alter_configs_test.rs"]
mod tests;
