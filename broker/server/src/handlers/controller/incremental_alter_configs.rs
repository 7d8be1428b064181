//! IncrementalAlterConfigs (key 44): changes individual configs of a topic, broker, group or subscription,
//! through the controller (KIP-339).
//!
//! * The operations set or delete a value, or append to or subtract from a list. Other configs are unchanged.
//! * A broker ID selects that broker's configs, and the empty name selects the cluster-wide defaults. Any
//!   broker accepts any ID; Kafka's brokers accept only their own.
//! * Log levels are local to the receiving node. A request that contains only loggers does not reach this
//!   handler.
//! * The response is sent when the change is committed and this broker has applied it.

use super::alter_configs::{Decided, DecidedResource, decide};
use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use controller::{AlterConfigs, AlteredConfig, AlteredResource};
use protocol::messages::incremental_alter_configs::{
    AlterConfigsResource, AlterConfigsResourceResponse, AlterableConfig, IncrementalAlterConfigsRequest,
    IncrementalAlterConfigsResponse,
};

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,
    request: IncrementalAlterConfigsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.resources.iter().map(|resource| resource.configs.len()))?;
    let Decided { resources, not_controller } = decide(metadata, wanted(request)).await;
    let response = |resource: DecidedResource| AlterConfigsResourceResponse {
        error_code: resource.error as i16,
        error_message: resource.message,
        resource_type: resource.kind,
        resource_name: resource.name,
    };
    let responses = resources.into_iter().map(response).collect();
    let response =
        IncrementalAlterConfigsResponse { responses, ..IncrementalAlterConfigsResponse::default() };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

fn wanted(request: IncrementalAlterConfigsRequest) -> AlterConfigs {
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
