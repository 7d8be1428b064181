//! DeleteTopics (key 20): deletes topics, through the controller.
//!
//! * By name up to version 5, and by name or ID from version 6 on (KIP-516). A topic that is listed twice is
//!   not deleted.
//! * If `delete.topic.enable` is false, versions below 3 get INVALID_REQUEST.
//! * The response is sent when the deletion is committed, and this broker has removed the topic from its
//!   metadata and renamed its directories. The files are deleted later.
//! * From version 5 on, a topic gets THROTTLING_QUOTA_EXCEEDED if the client has exceeded its mutation quota
//!   (KIP-599).

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, denial, encode_controller_response,
};
use crate::quotas::throttle_ms;
use crate::security::Access;
use controller::{ApiError, ClusterImage, DeletedTopic, Reason, TopicToDelete};
use kraft::mutation_quotas::Mutator;
use kraft::{Handle, error_codes};
use model::security::{AclOperation, ResourceType};
use model::time::Duration;
use model::{TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

/// The first version that supports TOPIC_DELETION_DISABLED.
const DISABLED_ERROR_FROM: i16 = 3;
/// The first version that supports THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 5;
/// The first version with topic IDs.
const HAS_IDS: i16 = 6;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,

    request: DeleteTopicsRequest,
) -> Result<Outcome, RequestError> {
    check_entry_count(request.topics.iter().map(|_| 0).chain(request.topic_names.iter().map(|_| 0)))?;
    let topics = convert(request, request_ctx.version);
    let access = request_ctx.access();
    let (mut submitted, mut denied) = (topics.clone(), Vec::new());
    if !access.cluster_right_covers_all(AclOperation::Delete) {
        let image = metadata.security_image().loaded().ok_or(RequestError::AclsNotLoaded)?;
        denied = remove_denied(image.visible(), &access, &mut submitted);
    }
    let mutator = Mutator {
        user: request_ctx.principal.name().to_owned(),
        client: request_ctx.client_id.clone(),
        is_strict: request_ctx.version >= STRICT_FROM,
    };
    let outcome = metadata.delete_topics(submitted, mutator).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|rejection| {
        denied.clear();
        let rejected = |topic: TopicToDelete| {
            let TopicToDelete { name, id } = topic;
            DeletedTopic { name, id, outcome: Err(rejection.clone()) }
        };
        (topics.into_iter().map(rejected).collect(), Duration::ZERO)
    });
    let responses =
        outcomes.into_iter().map(|topic| result(topic, request_ctx.version)).chain(denied).collect();
    let response = DeleteTopicsResponse { throttle_time_ms: throttle_ms(throttle), responses };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}

/// Removes the topics that the client may not delete, and returns their results. These reveal a topic's name
/// or its absence only to a client that may describe it. Malformed and repeated entries stay, because the
/// controller rejects them without looking them up.
fn remove_denied(
    image: &ClusterImage,
    access: &Access,
    topics: &mut Vec<TopicToDelete>,
) -> Vec<DeletableTopicResult> {
    let repeated = denial::repeated(topics.iter().map(|topic| (topic.name.clone(), topic.id)));
    let may_describe = |name: &str| access.authorize(AclOperation::Describe, ResourceType::Topic, name);
    let may_delete = |name: &str| access.authorize_topic(AclOperation::Delete, name);
    let mut denied = Vec::new();
    topics.retain(|TopicToDelete { name, id }| {
        let (code, name) = match (name, id.0 != Uuid::ZERO) {
            _ if repeated.contains(&(name.clone(), *id)) => return true,
            (None, false) | (Some(_), true) => return true,
            (None, true) => match image.topic(*id).map(|topic| &*topic.name) {
                None => (ErrorCode::UnknownTopicId, None),
                Some(name) if may_delete(name) => return true,
                Some(name) => (ErrorCode::TopicAuthorizationFailed, may_describe(name).then_some(name)),
            },
            (Some(name), false) if access.cluster_right_covers(AclOperation::Delete, name) => return true,
            (Some(name), false) if !may_describe(name) => {
                (ErrorCode::TopicAuthorizationFailed, Some(&**name))
            }
            (Some(name), false) if may_delete(name) => return true,
            (Some(name), false) => match image.topic_named(name) {
                Some(_) => (ErrorCode::TopicAuthorizationFailed, Some(&**name)),
                None => (ErrorCode::UnknownTopicOrPartition, Some(&**name)),
            },
        };
        denied.push(DeletableTopicResult {
            name: name.map(str::to_owned),
            topic_id: id.0,
            error_code: code as i16,
            error_message: denial::message(code),
        });
        false
    });
    denied
}

/// The topics that a request deletes.
pub(in crate::handlers) fn convert(request: DeleteTopicsRequest, version: i16) -> Vec<TopicToDelete> {
    if version >= HAS_IDS {
        let convert = |DeleteTopicState { name, topic_id }| TopicToDelete { name, id: TopicId(topic_id) };
        return request.topics.into_iter().map(convert).collect();
    }
    let named = |name| TopicToDelete { name: Some(name), id: TopicId(Uuid::ZERO) };
    request.topic_names.into_iter().map(named).collect()
}

fn result(topic: DeletedTopic, version: i16) -> DeletableTopicResult {
    let (error_code, error_message) = match topic.outcome {
        Ok(()) => (ErrorCode::None, None),
        Err(ApiError { reason: Reason::TopicDeletionDisabled, .. }) if version < DISABLED_ERROR_FROM => {
            let message = "This version does not support topic deletion.".to_owned();
            (ErrorCode::InvalidRequest, Some(message))
        }
        Err(ApiError { reason, message }) => (error_codes::controller(reason), Some(message)),
    };
    DeletableTopicResult {
        name: topic.name,
        topic_id: topic.id.0,
        error_code: error_code as i16,
        error_message,
    }
}

#[cfg(test)]
#[path = "delete_topics_test.rs"]
mod tests;
