//! The errors of the admin client.

use crate::error::CallError;
use protocol::ErrorCode;
use std::fmt::Display;

/// The reason an admin request failed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum AdminError {
    /// The client could not connect to any broker. Holds the last endpoint tried and its error.
    #[error("{0}")]
    Unreachable(String),
    /// The broker rejected the request.
    #[error("{} ({code:?})", .words.as_deref().unwrap_or(.code.description()))]
    Refused {
        /// The error code in the response.
        code: ErrorCode,
        /// The error message in the response, if any.
        words: Option<String>,
    },
    /// The connection failed or the request timed out.
    #[error(transparent)]
    Failed(CallError),
}

pub(super) fn check(code: i16, message: Option<String>) -> Result<(), AdminError> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        code => Err(AdminError::Refused { code, words: message }),
    }
}

/// Whether an error code reports a failed authorization.
pub(crate) fn is_denial(code: ErrorCode) -> bool {
    use ErrorCode as E;
    matches!(
        code,
        E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
    )
}

impl AdminError {
    /// The error code, if a broker rejected the request.
    pub fn code(&self) -> Option<ErrorCode> {
        match self {
            AdminError::Refused { code, .. } => Some(*code),
            AdminError::Unreachable(_) | AdminError::Failed(_) => None,
        }
    }

    /// Whether the error means that the group does not exist.
    pub fn is_unknown_group(&self) -> bool {
        self.code() == Some(ErrorCode::GroupIdNotFound)
    }

    /// Whether the error means that the topic does not exist.
    pub fn is_unknown_topic(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::UnknownTopicOrPartition, .. })
    }

    /// Whether the error means that the topic already exists.
    pub fn is_existing_topic(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::TopicAlreadyExists, .. })
    }

    /// Whether the error means that an ACL is missing, or that one denies the operation.
    pub fn is_denied(&self) -> bool {
        matches!(self, AdminError::Refused { code, .. } if is_denial(*code))
    }

    pub(super) fn is_not_controller(&self) -> bool {
        matches!(self, AdminError::Refused { code: ErrorCode::NotController, .. })
    }

    /// Names the subject of a rejection in its message.
    pub(super) fn about(self, subject: impl Display) -> AdminError {
        let AdminError::Refused { code, words } = self else { return self };
        let words = format!("{subject}: {}", words.as_deref().unwrap_or(code.description()));
        AdminError::Refused { code, words: Some(words) }
    }

    /// Names the missing right in the message of a denial. Kafka's message has only the resource type.
    pub(super) fn needs(self, right: &str) -> AdminError {
        match self {
            AdminError::Refused { code, .. } if is_denial(code) => {
                AdminError::Refused { code, words: Some(format!("this needs {right}")) }
            }
            other => other,
        }
    }

    /// The error for an entry that is missing from a response.
    pub(super) fn omitted() -> AdminError {
        let words = Some("the broker's response has no result for it".to_owned());
        AdminError::Refused { code: ErrorCode::UnknownServerError, words }
    }

    /// The error for a change that this client has not sent.
    pub(crate) fn invalid(why: String) -> AdminError {
        AdminError::Refused { code: ErrorCode::InvalidRequest, words: Some(why) }
    }

    /// What the user should know and do, if the error leaves open whether a change was made.
    pub fn uncertainty(&self) -> Option<&'static str> {
        let is_open = match self {
            AdminError::Refused { code, .. } => {
                matches!(code, ErrorCode::RequestTimedOut | ErrorCode::NotController)
            }
            AdminError::Failed(error) => {
                !matches!(error, CallError::Encode(_) | CallError::Unspoken | CallError::Busy)
            }
            AdminError::Unreachable(_) => false,
        };
        is_open.then_some(
            "the cluster has not confirmed the request, so a change may or may not have been made. Check that a \
             majority of the controllers runs, and look for the change before you repeat it",
        )
    }

    pub(super) fn rejected(code: ErrorCode) -> AdminError {
        AdminError::Refused { code, words: None }
    }
}
