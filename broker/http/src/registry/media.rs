//! The media types of the registry's API. All of them are JSON.

use crate::error::ApiError;
use crate::response::JSON;
use axum::http::header::{ACCEPT, CONTENT_TYPE};
use axum::http::{HeaderMap, StatusCode};

const V1: &str = "application/vnd.schemaregistry.v1+json";
const UNVERSIONED: &str = "application/vnd.schemaregistry+json";

/// In the server's order of preference.
pub(super) const RESPONSE_TYPES: &[&str] = &[V1, UNVERSIONED, JSON];
pub(super) const REQUEST_TYPES: &[&str] = &[V1, UNVERSIONED, JSON, "application/octet-stream"];

/// The type of the response: the one with the highest quality in `Accept`, and among equals the one that the
/// server prefers.
pub(super) fn negotiate(headers: &HeaderMap) -> Result<&'static str, ApiError> {
    let values = headers.get_all(ACCEPT).into_iter().filter_map(|value| value.to_str().ok());
    let mut ranges =
        values.flat_map(|value| value.split(',')).filter(|range| !range.trim().is_empty()).peekable();
    if ranges.peek().is_none() {
        return Ok(V1);
    }
    let mut best = None;
    for range in ranges {
        let mut parts = range.split(';').map(str::trim);
        let name = parts.next().unwrap_or_default().to_ascii_lowercase();
        let quality = parts.find_map(|part| part.strip_prefix("q=")?.parse::<f32>().ok()).unwrap_or(1.0);
        let is_wildcard = name == "*" || name.starts_with("*/") || name == "application/*";
        if let Some(index) = RESPONSE_TYPES.iter().position(|media| is_wildcard || *media == name) {
            best = best.max(Some(((quality * 1000.0) as u32, !is_wildcard, std::cmp::Reverse(index))));
        }
    }
    let index = best.filter(|(quality, ..)| *quality > 0).map(|(.., index)| index.0);
    index
        .map(|index| RESPONSE_TYPES[index])
        .ok_or(ApiError::of_status(StatusCode::NOT_ACCEPTABLE).with_content_type(V1))
}

/// Accepts a body of one of the [`REQUEST_TYPES`], or without a type.
pub(super) fn check_content_type(headers: &HeaderMap) -> Result<(), ApiError> {
    let Some(value) = headers.get(CONTENT_TYPE) else { return Ok(()) };
    let name = value.to_str().unwrap_or_default().split(';').next().unwrap_or_default().trim();
    if REQUEST_TYPES.iter().any(|media| media.eq_ignore_ascii_case(name)) {
        return Ok(());
    }
    Err(ApiError::of_status(StatusCode::UNSUPPORTED_MEDIA_TYPE))
}
