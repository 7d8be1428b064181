//! The error response of all routes except monitoring: `{"error_code": 40401, "message": "..."}`.

use crate::response::{self, JSON};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde::Serialize;

/// An error response in Confluent's format. A handler returns `Result<Response, ApiError>`.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, thiserror::Error)]
#[error("{message}")]
pub struct ApiError {
    /// The status of the response.
    #[serde(skip)]
    pub status: StatusCode,
    /// Confluent's code, such as 40401. It equals the status if there is no specific one.
    pub error_code: u32,
    /// The cause, for a person.
    pub message: String,
    #[serde(skip)]
    pub(crate) content_type: &'static str,
}

impl ApiError {
    /// An error whose code is its status.
    pub fn new(status: StatusCode, message: impl Into<String>) -> ApiError {
        ApiError { status, error_code: status.as_u16().into(), message: message.into(), content_type: JSON }
    }

    /// An error whose status is the first three digits of its code, such as 404 for 40401.
    pub fn coded(error_code: u32, message: impl Into<String>) -> ApiError {
        let mut status = error_code;
        while status >= 1000 {
            status /= 10;
        }
        let status = StatusCode::from_u16(status as u16).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        ApiError { error_code, ..ApiError::new(status, message) }
    }

    /// An error that says only its status, as Confluent's servers do for a path or method that they lack.
    pub fn of_status(status: StatusCode) -> ApiError {
        ApiError::new(status, format!("HTTP {status}"))
    }

    /// An error with status 400.
    pub fn bad_request(message: impl Into<String>) -> ApiError {
        ApiError::new(StatusCode::BAD_REQUEST, message)
    }

    /// Replaces the content type, which is `application/json` by default.
    pub fn with_content_type(self, content_type: &'static str) -> ApiError {
        ApiError { content_type, ..self }
    }

    /// The error as one line of JSON, for a response that has already begun.
    pub(crate) fn to_json(&self) -> String {
        serde_json::to_string(self).expect("an error serializes to JSON")
    }
}

impl IntoResponse for ApiError {
    fn into_response(self) -> Response {
        response::json(self.status, self.content_type, &self)
    }
}
