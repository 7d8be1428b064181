//! The media types of requests and responses.

use axum::http::HeaderMap;
use axum::http::header::{ACCEPT, CONTENT_TYPE};

pub(super) const V2: &str = "application/vnd.kafka.v2+json";
pub(super) const V2_BINARY: &str = "application/vnd.kafka.binary.v2+json";
pub(super) const V2_JSON: &str = "application/vnd.kafka.json.v2+json";
pub(super) const V2_AVRO: &str = "application/vnd.kafka.avro.v2+json";
pub(super) const V2_PROTOBUF: &str = "application/vnd.kafka.protobuf.v2+json";
pub(super) const V2_JSON_SCHEMA: &str = "application/vnd.kafka.jsonschema.v2+json";
pub(super) const JSON_LINES: &str = "application/x-ndjson";
pub(super) const CSV: &str = "text/csv; charset=utf-8";
pub(super) const TSV: &str = "text/tab-separated-values";
pub(super) const EVENT_STREAM: &str = "text/event-stream";

/// The request's media type in lower case, without parameters. It is empty if the request has none.
pub(super) fn content_type(headers: &HeaderMap) -> String {
    essence(headers.get(CONTENT_TYPE).and_then(|value| value.to_str().ok()).unwrap_or_default())
}

/// The `charset` parameter of the request's media type.
pub(super) fn charset(headers: &HeaderMap) -> Option<&str> {
    headers.get(CONTENT_TYPE)?.to_str().ok()?.split(';').skip(1).find_map(|parameter| {
        let (name, value) = parameter.split_once('=')?;
        name.trim().eq_ignore_ascii_case("charset").then(|| value.trim().trim_matches('"'))
    })
}

/// The media types that the client accepts, its preferred one first. Without a header it is `*/*`.
pub(super) fn accepted(headers: &HeaderMap) -> Vec<String> {
    let weight = |range: &str| {
        let mut parameters = range.split(';').skip(1);
        parameters.find_map(|parameter| parameter.trim().strip_prefix("q=")?.parse().ok()).unwrap_or(1.0)
    };
    let values = headers.get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok());
    let ranges = values.flat_map(|value| value.split(',')).filter(|range| !range.trim().is_empty());
    let mut ranges: Vec<(f32, String)> = ranges.map(|range| (weight(range), essence(range))).collect();
    if ranges.is_empty() {
        return vec!["*/*".to_owned()];
    }
    ranges.sort_by(|a, b| b.0.total_cmp(&a.0).then(a.1.contains('*').cmp(&b.1.contains('*'))));
    ranges.into_iter().filter(|(weight, _)| *weight > 0.0).map(|(_, name)| name).collect()
}

/// Whether a range of `Accept` includes every JSON response.
pub(super) fn is_any_json(range: &str) -> bool {
    matches!(range, "*/*" | "application/*" | "application/json")
}

fn essence(media_type: &str) -> String {
    media_type.split(';').next().unwrap_or_default().trim().to_ascii_lowercase()
}

#[cfg(test)]
#[path = "media_test.rs"]
mod tests;
