//! AlterConfigs (key 33): replaces all configs of a topic, broker, group or subscription, through the
//! controller.
//!
//! * Configs that the request omits revert to their defaults. For that reason IncrementalAlterConfigs
//!   supersedes this API.
//! * Every entry of a duplicated resource is rejected. The response is in request order.

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use crate::kraft::{Handle, error_codes};
use controller::{AlterConfigs, AlteredConfig, AlteredResource};
use protocol::ErrorCode;
use protocol::messages::alter_configs::{
    AlterConfigsRequest, AlterConfigsResource, AlterConfigsResourceResponse, AlterConfigsResponse,
    AlterableConfig,
};

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: AlterConfigsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.resources.iter().map(|resource| resource.configs.len()))?;
    let AlterConfigsOutcome { resources, not_controller } =
        submit(metadata, controller_request(request)).await;
    let response = |resource: ResourceOutcome| AlterConfigsResourceResponse {
        error_code: resource.error as i16,
        error_message: resource.message,
        resource_type: resource.kind,
        resource_name: resource.name,
    };
    let responses = resources.into_iter().map(response).collect();
    let response = AlterConfigsResponse { responses, ..AlterConfigsResponse::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

fn controller_request(request: AlterConfigsRequest) -> AlterConfigs {
    let set = |AlterableConfig { name, value }| AlteredConfig { name, operation: AlteredConfig::SET, value };
    let resource = |AlterConfigsResource { resource_type, resource_name, configs }| AlteredResource {
        kind: resource_type,
        name: resource_name,
        configs: configs.into_iter().map(set).collect(),
    };
    let resources = request.resources.into_iter().map(resource).collect();
    AlterConfigs { resources, replaces: true, validate_only: request.validate_only }
}

/// The controller's result for a request.
pub(crate) struct AlterConfigsOutcome {
    /// The result for each resource, in request order.
    pub(crate) resources: Vec<ResourceOutcome>,
    /// Whether the request failed only because this node is not the active controller.
    pub(crate) not_controller: bool,
}

/// The controller's result for one resource.
pub(crate) struct ResourceOutcome {
    pub(crate) kind: i8,
    pub(crate) name: String,
    pub(crate) error: ErrorCode,
    pub(crate) message: Option<String>,
}

/// Submits an AlterConfigs or IncrementalAlterConfigs request to the controller.
pub(crate) async fn submit(metadata: &Handle, request: AlterConfigs) -> AlterConfigsOutcome {
    let named: Vec<_> =
        request.resources.iter().map(|resource| (resource.kind, resource.name.clone())).collect();
    let outcome = metadata.alter_configs(request).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let outcomes = outcome.unwrap_or_else(|rejection| vec![Err(rejection); named.len()]);
    let resource_outcome = |((kind, name), outcome): ((i8, String), Result<(), controller::ApiError>)| {
        let (error, message) = match outcome {
            Ok(()) => (ErrorCode::None, None),
            Err(rejection) => (error_codes::controller(rejection.reason), Some(rejection.message)),
        };
        ResourceOutcome { kind, name, error, message }
    };
    AlterConfigsOutcome {
        resources: named.into_iter().zip(outcomes).map(resource_outcome).collect(),
        not_controller,
    }
}

#[cfg(test)]
#[path = "alter_configs_test.rs"]
mod tests;
