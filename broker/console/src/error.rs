//! The error of a handler, which the user sees as a page.

use crate::prelude::*;
use client::admin::AdminError;
use protocol::ErrorCode;
use std::fmt::{self, Display};

pub(crate) type Result<T, E = PageError> = std::result::Result<T, E>;

/// Why a page cannot be shown, or why a change has failed.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PageError {
    pub status: StatusCode,
    pub message: String,
}

impl PageError {
    pub fn new(status: StatusCode, message: impl Display) -> PageError {
        PageError { status, message: message.to_string() }
    }

    pub fn bad_request(message: impl Display) -> PageError {
        PageError::new(StatusCode::BAD_REQUEST, message)
    }

    pub fn forbidden(message: impl Display) -> PageError {
        PageError::new(StatusCode::FORBIDDEN, message)
    }

    pub fn not_found(message: impl Display) -> PageError {
        PageError::new(StatusCode::NOT_FOUND, message)
    }

    /// A failure that a retry may resolve.
    pub fn unavailable(message: impl Display) -> PageError {
        PageError::new(StatusCode::SERVICE_UNAVAILABLE, message)
    }

    /// The error for a Kafka error code, with the broker's message if it sent one.
    pub fn kafka(code: ErrorCode, message: Option<String>) -> PageError {
        use ErrorCode as E;
        let status = match code {
            E::TopicAuthorizationFailed
            | E::GroupAuthorizationFailed
            | E::ClusterAuthorizationFailed
            | E::TransactionalIdAuthorizationFailed
            | E::DelegationTokenAuthorizationFailed => StatusCode::FORBIDDEN,
            E::UnknownTopicOrPartition | E::GroupIdNotFound | E::TransactionalIdNotFound => {
                StatusCode::NOT_FOUND
            }
            E::UnknownServerError => StatusCode::INTERNAL_SERVER_ERROR,
            code if code.is_retriable() => StatusCode::SERVICE_UNAVAILABLE,
            _ => StatusCode::BAD_REQUEST,
        };
        PageError::new(status, message.as_deref().filter(|it| !it.is_empty()).unwrap_or(code.description()))
    }

    /// Converts the error fields of a Kafka response.
    pub fn check(code: i16, message: Option<String>) -> Result<()> {
        match ErrorCode::from_code(code) {
            ErrorCode::None => Ok(()),
            code => Err(PageError::kafka(code, message)),
        }
    }
}

impl Display for PageError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.message)
    }
}

impl From<http::ApiError> for PageError {
    fn from(error: http::ApiError) -> PageError {
        PageError { status: error.status, message: error.message }
    }
}

impl From<AdminError> for PageError {
    fn from(error: AdminError) -> PageError {
        if let Some(advice) = error.uncertainty() {
            return PageError::unavailable(format!("The request failed ({error}): {advice}."));
        }
        match error {
            AdminError::Refused { code, words } => PageError::kafka(code, words),
            AdminError::Failed(cause @ client::CallError::Encode(_)) => PageError::bad_request(cause),
            other => PageError::unavailable(other),
        }
    }
}

impl From<registry::Error> for PageError {
    fn from(error: registry::Error) -> PageError {
        let status = StatusCode::from_u16(error.status()).unwrap_or(StatusCode::BAD_REQUEST);
        match error {
            registry::Error::Incompatible(subject, reasons) => {
                let faults = schema::readable_faults(&reasons).join(" ");
                PageError::new(status, format!("The schema is incompatible with subject {subject}. {faults}"))
            }
            error => PageError::new(status, error),
        }
    }
}

#[derive(Template)]
#[template(path = "ui/error.html")]
struct Explanation<'a> {
    message: &'a str,
    advice: &'a str,
}

impl IntoResponse for PageError {
    fn into_response(self) -> Response {
        let (title, advice) = match self.status {
            StatusCode::FORBIDDEN => ("Not allowed", ""),
            StatusCode::NOT_FOUND => ("Not found", ""),
            StatusCode::SERVICE_UNAVAILABLE => ("Not available", "Reload the page to try again."),
            status if status.is_server_error() => {
                ("The request failed", "The broker's log may have the cause.")
            }
            _ => ("Invalid request", ""),
        };
        Page::new(title, &Explanation { message: &self.message, advice }).status(self.status).into_response()
    }
}
