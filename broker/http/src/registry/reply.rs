//! Writes the registry's responses and errors as Confluent's server does.

use crate::error::ApiError;
use crate::response;
use ::registry::{Error, Response as Reply, SchemaInfo};
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use serde_json::json;

/// Which part of a response a route returns.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Shape {
    Whole,
    WithoutId,
    WithoutSubject,
    /// The text of the schema, which need not be JSON.
    Text,
    /// A config, with the level under its name in an update.
    Update,
}

pub(super) fn error(error: Error) -> ApiError {
    ApiError::coded(error.code(), error.to_string())
}

pub(super) fn render(reply: Reply, shape: Shape, verbose: bool, media: &'static str) -> Response {
    let ok = StatusCode::OK;
    let body = match reply {
        Reply::Empty => return StatusCode::NO_CONTENT.into_response(),
        Reply::Schema(info) => {
            return match shape {
                Shape::Text => response::bytes(ok, media, info.schema),
                Shape::WithoutId => response::json(ok, media, &SchemaInfo { id: -1, ..*info }),
                Shape::WithoutSubject => response::json(ok, media, &SchemaInfo { subject: None, ..*info }),
                Shape::Whole | Shape::Update => response::json(ok, media, &*info),
            };
        }
        Reply::Schemas(schemas) => return response::json(ok, media, &schemas),
        Reply::SubjectVersions(versions) => return response::json(ok, media, &versions),
        Reply::Resolved(resolved) => json!(resolved),
        Reply::Names(names) => names.into(),
        Reply::Number(number) => number.into(),
        Reply::Numbers(numbers) => numbers.into(),
        Reply::ContextIds(ids) => json!(ids),
        Reply::Incompatibilities(messages) if verbose => {
            json!({"is_compatible": messages.is_empty(), "messages": messages})
        }
        Reply::Incompatibilities(messages) => json!({"is_compatible": messages.is_empty()}),
        Reply::Config(mut config) => {
            let level = config.compatibility_level.take_if(|_| shape == Shape::Update);
            let mut body = json!(config);
            if let Some(level) = level {
                body["compatibility"] = json!(level);
            }
            body
        }
        Reply::Mode(Some(mode)) => json!({"mode": mode}),
        Reply::Mode(None) => json!({}),
    };
    response::json(ok, media, &body)
}
