//! AlterConfigs (key 33): replaces all configs of a topic, broker, group or subscription, through the
//! controller.
//!
//! * Configs that the request omits revert to their defaults. For that reason IncrementalAlterConfigs
//!   supersedes this API.
//! * Each resource is authorized before anything in it is validated.
//! * The brokers write dead letters with their own rights. So unlike in Kafka, a client that chooses a
//!   group's dead-letter topic, or turns on its copies, needs Write or AlterConfigs on that topic.
//! * Every entry of a duplicated resource is rejected. The response is in request order.

use super::cordons;
use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, encode_controller_response,
};
use crate::security::Access;
use controller::{AlterConfigs, AlteredConfig, AlteredResource, ResourceKind};
use kraft::{Handle, error_codes};
use model::security::{AclOperation, ResourceType};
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
        submit(metadata, &request_ctx, controller_request(request)).await;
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

pub(crate) fn controller_request(request: AlterConfigsRequest) -> AlterConfigs {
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

/// Submits the authorized resources of an AlterConfigs or IncrementalAlterConfigs request to the controller.
pub(crate) async fn submit(
    metadata: &Handle,
    request_ctx: &RequestContext,
    mut request: AlterConfigs,
) -> AlterConfigsOutcome {
    let access = request_ctx.access();
    let mut resources = Vec::with_capacity(request.resources.len());
    let mut dead_letter_topics = new_dead_letter_topics(metadata, &access, &request).await.into_iter();
    request.resources.retain(|AlteredResource { kind, name, .. }| {
        let topic = dead_letter_topics.next().flatten();
        let (error, message) = denial::of_configs(&access, AclOperation::AlterConfigs, *kind, name)
            .map(|code| (code, denial::message(code)))
            .or_else(|| deny_dead_letters(&access, &topic?))
            .unwrap_or((ErrorCode::None, None));
        resources.push(ResourceOutcome { kind: *kind, name: name.clone(), error, message });
        error == ErrorCode::None
    });
    let count = request.resources.len();
    let outcome = match request_ctx.bypasses_broker {
        true => cordons::alter_without_additions(metadata, request).await,
        false => metadata.alter_configs(request).await,
    };
    let not_controller = error_codes::is_not_controller(&outcome);
    let outcomes = outcome.unwrap_or_else(|rejection| vec![Err(rejection); count]);
    let submitted = resources.iter_mut().filter(|resource| resource.error == ErrorCode::None);
    for (resource, outcome) in submitted.zip(outcomes) {
        if let Err(rejection) = outcome {
            (resource.error, resource.message) =
                (error_codes::controller(rejection.reason), Some(rejection.message));
        }
    }
    AlterConfigsOutcome { resources, not_controller }
}

/// One entry for each resource, or none if there is nothing to authorize. There is also none if the metadata
/// task has stopped, and then the write fails.
async fn new_dead_letter_topics(
    metadata: &Handle,
    access: &Access,
    request: &AlterConfigs,
) -> Vec<Option<String>> {
    if !access.is_enforced() || request.resources.iter().all(|it| it.kind != ResourceKind::Group.code()) {
        return Vec::new();
    }
    let request = request.clone();
    metadata.read(move |view| view.controller.new_dead_letter_topics(&request)).await.unwrap_or_default()
}

/// The error if the client may not send dead letters to `topic`. AlterConfigs suffices, because it decides
/// whether the topic accepts dead letters. The message omits the name, which the client may not have sent.
fn deny_dead_letters(access: &Access, topic: &str) -> Option<(ErrorCode, Option<String>)> {
    let is_allowed = access.allows(AclOperation::AlterConfigs, ResourceType::Topic, topic)
        || access.authorize(AclOperation::Write, ResourceType::Topic, topic);
    let message = "This change needs Write or AlterConfigs on the group's dead-letter topic.";
    (!is_allowed).then(|| (ErrorCode::TopicAuthorizationFailed, Some(message.to_owned())))
}

#[cfg(test)]
#[path = "alter_configs_test.rs"]
mod tests;
