//! DeleteTopics (key 20): deletes topics, through the controller.
//!
//! * By name up to version 5, and by name or ID from version 6 on (KIP-516). A topic that is listed twice is
//!   not deleted.
//! * If `delete.topic.enable` is false, versions below 3 get INVALID_REQUEST.
//! * The response is sent when the deletion is committed, and this broker has removed the topic from its
//!   metadata and renamed its directories. The files are deleted later.
//! * From version 5 on, a topic gets THROTTLING_QUOTA_EXCEEDED if the client has exceeded its mutation quota
//!   (KIP-599).

use crate::handlers::common::RequestContext;
use crate::handlers::common::RequestError;
use crate::handlers::common::check_named;
use crate::handlers::common::{Outcome, encode_of_controller};
use crate::kraft::Handle;
use crate::kraft::error_codes;
use crate::quotas::{Mutator, throttle_ms};
use controller::{DeletedTopic, Reason, Refusal, TopicToDelete};
use model::time::Duration;
use model::{TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::delete_topics::{
    DeletableTopicResult, DeleteTopicState, DeleteTopicsRequest, DeleteTopicsResponse,
};

/// The first version that supports TOPIC_DELETION_DISABLED.
const KNOWS_DISABLED: i16 = 3;
/// The first version that supports THROTTLING_QUOTA_EXCEEDED.
const STRICT_FROM: i16 = 5;
/// The first version with topic IDs.
const HAS_IDS: i16 = 6;

pub(crate) async fn apply(
    metadata: &Handle,
    asked: RequestContext,

    request: DeleteTopicsRequest,
) -> Result<Outcome, RequestError> {
    check_named(request.topics.iter().map(|_| 0).chain(request.topic_names.iter().map(|_| 0)))?;
    let topics = meant(request, asked.version);
    let by = Mutator {
        principal: asked.principal.clone(),
        client: asked.client_id.clone(),
        is_strict: asked.version >= STRICT_FROM,
    };
    let outcome = metadata.delete_topics(topics.clone(), by).await;
    let not_controller = error_codes::is_not_controller(&outcome);
    let (outcomes, throttle) = outcome.unwrap_or_else(|refusal| {
        let refused = |topic: TopicToDelete| {
            let TopicToDelete { name, id } = topic;
            DeletedTopic { name, id, outcome: Err(refusal.clone()) }
        };
        (topics.into_iter().map(refused).collect(), Duration::ZERO)
    });
    let responses = outcomes.into_iter().map(|topic| result(topic, asked.version)).collect();
    let response = DeleteTopicsResponse { throttle_time_ms: throttle_ms(throttle), responses };
    Ok(Outcome::Ready(encode_of_controller(&asked, &response, not_controller)))
}

/// The topics that a request deletes.
fn meant(request: DeleteTopicsRequest, version: i16) -> Vec<TopicToDelete> {
    if version >= HAS_IDS {
        let meant = |DeleteTopicState { name, topic_id }| TopicToDelete { name, id: TopicId(topic_id) };
        return request.topics.into_iter().map(meant).collect();
    }
    let named = |name| TopicToDelete { name: Some(name), id: TopicId(Uuid::ZERO) };
    request.topic_names.into_iter().map(named).collect()
}

fn result(topic: DeletedTopic, version: i16) -> DeletableTopicResult {
    let (error_code, error_message) = match topic.outcome {
        Ok(()) => (ErrorCode::None, None),
        Err(Refusal { reason: Reason::TopicDeletionDisabled, .. }) if version < KNOWS_DISABLED => {
            let message = "This version does not support topic deletion.".to_owned();
            (ErrorCode::InvalidRequest, Some(message))
        }
        Err(Refusal { reason, message }) => (error_codes::controller(reason), Some(message)),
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
