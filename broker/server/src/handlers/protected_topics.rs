//! Keeps a request that deletes a protected topic, or adds partitions to one, from a controller that would
//! execute it: one of Apache Kafka, or of Tidemark 0.3.0. `controller::protection` has the rule.
//!
//! The broker forwards a request as a whole, so a rejected one changes none of its topics.

use super::common::{Outcome, RequestContext, RequestError, check_entry_count, decode, denial, encode};
use super::controller::delete_topics;
use super::parsed_request::Request;
use crate::context::Context;
use controller::protection::{self, Change};
use controller::{ApiError, Settings, TopicToDelete};
use kraft::error_codes;
use model::security::AclOperation;
use protocol::messages::create_partitions::{
    CreatePartitionsRequest, CreatePartitionsResponse, CreatePartitionsTopicResult,
};
use protocol::messages::delete_topics::{DeletableTopicResult, DeleteTopicsResponse};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;

/// The topics of a request that breaks the rule.
pub(super) enum Harm {
    Deletion(Checked<TopicToDelete>),
    Partitions(Checked<String>),
}

type Checked<T> = Vec<(T, Option<Protected>)>;

/// The name of a protected topic, and the error of the rule.
pub(super) struct Protected(Arc<str>, ApiError);

impl Harm {
    /// `None` also for a malformed request, which the controller rejects.
    pub(super) fn of(
        context: &Context,
        api: ApiKey,
        request: &Request,
    ) -> Result<Option<Harm>, RequestError> {
        if !matches!(api, ApiKey::DeleteTopics | ApiKey::CreatePartitions) {
            return Ok(None);
        }
        let (image, settings) = (context.metadata.committed_image(), Settings::of(&context.settings));
        let (body, version) = (request.body.clone(), request.context.version);
        let check = |name: &str, change| {
            protection::check(&image, name, change, &settings)
                .err()
                .map(|error| Protected(name.into(), error))
        };
        if api == ApiKey::DeleteTopics {
            let Ok(request) = decode(body, version) else { return Ok(None) };
            let check = |topic: &TopicToDelete| {
                check(topic.name.as_deref().or_else(|| Some(&image.topic(topic.id)?.name))?, Change::Delete)
            };
            return Ok(checked(delete_topics::convert(request, version), check)?.map(Harm::Deletion));
        }
        let Ok(request) = decode::<CreatePartitionsRequest>(body, version) else { return Ok(None) };
        let names = request.topics.into_iter().map(|topic| topic.name).collect();
        Ok(checked(names, |name: &String| check(name, Change::AddPartitions))?.map(Harm::Partitions))
    }

    /// The response that fails all topics.
    pub(super) fn reject(self, request_ctx: &RequestContext) -> Outcome {
        Outcome::Ready(match self {
            Harm::Deletion(topics) => {
                let result = |(TopicToDelete { name, id }, protected)| {
                    let (error_code, error_message) = error(request_ctx, AclOperation::Delete, protected);
                    DeletableTopicResult { name, topic_id: id.0, error_code, error_message }
                };
                let responses = topics.into_iter().map(result).collect();
                encode(request_ctx, &DeleteTopicsResponse { throttle_time_ms: 0, responses }, Vec::new())
            }
            Harm::Partitions(topics) => {
                let result = |(name, protected)| {
                    let (error_code, error_message) = error(request_ctx, AclOperation::Alter, protected);
                    CreatePartitionsTopicResult { name, error_code, error_message }
                };
                let results = topics.into_iter().map(result).collect();
                encode(request_ctx, &CreatePartitionsResponse { throttle_time_ms: 0, results }, Vec::new())
            }
        })
    }
}

/// Each topic with the result of `check`, unless all of them pass.
fn checked<T>(
    topics: Vec<T>,
    check: impl Fn(&T) -> Option<Protected>,
) -> Result<Option<Checked<T>>, RequestError> {
    if topics.iter().all(|topic| check(topic).is_none()) {
        return Ok(None);
    }
    check_entry_count(topics.iter().map(|_| 0))?;
    let results = Vec::from_iter(topics.iter().map(check));
    Ok(Some(topics.into_iter().zip(results).collect()))
}

/// The error code and the message for one topic. The reason may name another topic, so it needs `operation`.
fn error(
    request_ctx: &RequestContext,
    operation: AclOperation,
    protected: Option<Protected>,
) -> (i16, Option<String>) {
    let (code, message) = match protected {
        None => (
            ErrorCode::InvalidRequest,
            Some("Not applied, because the request names a protected topic.".into()),
        ),
        Some(Protected(name, _)) if !request_ctx.access.authorize_topic(operation, &name) => {
            (ErrorCode::TopicAuthorizationFailed, denial::message(ErrorCode::TopicAuthorizationFailed))
        }
        Some(Protected(_, ApiError { reason, message })) => {
            let message = format!(
                "{message} The active controller lacks this rule, so the broker applies it, with its own \
                 settings."
            );
            (error_codes::controller(reason), Some(message))
        }
    };
    (code as i16, message)
}
