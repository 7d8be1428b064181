//! The errors of Confluent's REST proxy, with its codes. Clients match on the codes and on some messages.

use crate::error::ApiError;
use client::CallError;
use client::admin::AdminError;
use client::consumer::{ConsumeError, ConsumeErrorKind};
use client::producer::{Cause, Undelivered};
use protocol::ErrorCode;
use std::fmt::Display;

/// The login has ended.
pub(super) const UNAUTHENTICATED: u32 = 401;
/// An ACL is missing, or one denies the operation.
pub(super) const DENIED: u32 = 40301;
/// Kafka returned an error that a retry does not resolve.
pub(super) const KAFKA_ERROR: u32 = 50002;
/// Kafka returned an error that a retry may resolve.
pub(super) const RETRIABLE: u32 = 50003;

pub(super) fn topic_not_found() -> ApiError {
    ApiError::coded(40401, "Topic not found.")
}

pub(super) fn partition_not_found() -> ApiError {
    ApiError::coded(40402, "Partition not found.")
}

pub(super) fn instance_not_found() -> ApiError {
    ApiError::coded(40403, "Consumer instance not found.")
}

pub(super) fn not_found() -> ApiError {
    ApiError::coded(404, "HTTP 404 Not Found")
}

/// `what` names the resource, and begins a sentence.
pub(super) fn missing(what: impl Display) -> ApiError {
    ApiError::coded(404, format!("{what} cannot be found."))
}

pub(super) fn bad_request(detail: impl Display) -> ApiError {
    ApiError::bad_request(format!("Bad Request: {detail}"))
}

pub(super) fn illegal_state(detail: impl Display) -> ApiError {
    ApiError::coded(40903, format!("Illegal state: {detail}"))
}

pub(super) fn invalid_payload(detail: impl Display) -> ApiError {
    ApiError::coded(42206, format!("Payload error. {detail}"))
}

pub(super) fn empty_body() -> ApiError {
    invalid_payload("Request body is empty. Data is required.")
}

/// The input exceeds a limit. `what` is a plural, such as "records in one request".
pub(super) fn too_large(limit: usize, what: &str) -> ApiError {
    ApiError::coded(413, format!("The limit is {limit} {what}."))
}

pub(super) fn retriable(detail: impl Display) -> ApiError {
    ApiError::coded(RETRIABLE, detail.to_string())
}

pub(super) fn is_denial(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(code, E::TopicAuthorizationFailed | E::GroupAuthorizationFailed | E::ClusterAuthorizationFailed)
}

/// The error for a Kafka error code, with the broker's message if it sent one.
pub(super) fn kafka(code: ErrorCode, message: Option<String>) -> ApiError {
    use ErrorCode as E;
    let error_code = match code {
        code if is_denial(code) => DENIED,
        E::SaslAuthenticationFailed => UNAUTHENTICATED,
        E::UnknownTopicOrPartition => 40403,
        E::MessageTooLarge | E::RecordListTooLarge => 413,
        E::ThrottlingQuotaExceeded => 42901,
        E::BrokerNotAvailable => 50302,
        E::UnknownServerError | E::UnknownMemberId | E::IllegalGeneration => KAFKA_ERROR,
        E::RebalanceInProgress => RETRIABLE,
        code if code.is_retriable() => RETRIABLE,
        _ => 40002,
    };
    ApiError::coded(error_code, message.unwrap_or_else(|| code.description().to_owned()))
}

/// Converts the error fields of a Kafka response.
pub(super) fn check(code: i16, message: Option<String>) -> Result<(), ApiError> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err(kafka(code, message)),
    }
}

/// The error for a failed call of the admin client.
pub(super) fn admin(cause: AdminError) -> ApiError {
    match cause {
        AdminError::Refused { code, words } => kafka(code, words),
        AdminError::Failed(cause @ CallError::Encode(_)) => bad_request(cause),
        AdminError::Failed(_) | AdminError::Unreachable(_) => retriable(cause),
    }
}

/// Begins the message of `error` with its subject.
pub(super) fn about(subject: &str, error: ApiError) -> ApiError {
    ApiError { message: format!("{subject}: {}", error.message), ..error }
}

/// The error for a record that was not acknowledged. Its message says whether the record may be in the log.
pub(super) fn undelivered(error: &Undelivered) -> ApiError {
    let message = error.to_string();
    match error.cause {
        Cause::Refused { code, .. } | Cause::NoProducerId(code) => kafka(code, Some(message)),
        Cause::TooLarge { .. } => ApiError::coded(413, message),
        Cause::Overdue { .. }
        | Cause::Forgotten
        | Cause::NoPartition
        | Cause::TooManyTopics
        | Cause::Closed => retriable(message),
    }
}

pub(super) fn unconsumed(error: &ConsumeError) -> ApiError {
    match error.trouble {
        ConsumeErrorKind::Refused(code) => kafka(code, Some(error.to_string())),
        ConsumeErrorKind::NoTopic => ApiError::coded(40401, error.to_string()),
        _ => ApiError::coded(KAFKA_ERROR, error.to_string()),
    }
}

/// The error for a schema that the registry cannot find or register. `action` says what failed.
pub(super) fn registry(action: impl Display, error: &::registry::Error) -> ApiError {
    match error.status() {
        403 => ApiError::coded(DENIED, format!("{action}: {error}")),
        500.. => retriable(format!("{action}: {error}")),
        _ => ApiError::coded(42207, format!("Error serializing message. {action}\n{error}")),
    }
}

/// The start of a client's text, for an error message.
pub(super) fn excerpt(text: &str) -> String {
    match text.char_indices().nth(200) {
        Some((end, _)) => format!("{}...", &text[..end]),
        None => text.to_owned(),
    }
}
