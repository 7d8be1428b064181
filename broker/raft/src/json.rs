//! Parses the JSON of Kafka's `quorum-state` file: one shallow object whose numbers are all integers.

use serde_json::{Map, Value};

/// The text is not a JSON object of the kind that Kafka writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("malformed JSON at byte {at}")]
pub struct JsonError {
    /// The byte position of the syntax error. 0 if the syntax is valid, but the object is nested too deeply
    /// or contains a number that is not a 64-bit integer.
    pub at: usize,
}

/// Maximum nesting depth of a field's value.
const DEPTH_MAX: usize = 8;

/// Parses one line as an object. If a field repeats, the last value takes precedence.
pub(crate) fn object(line: &str) -> Result<Map<String, Value>, JsonError> {
    let fields: Map<String, Value> = serde_json::from_str(line).map_err(|error| JsonError {
        at: if error.is_eof() { line.len() } else { error.column().saturating_sub(1) },
    })?;
    let supported = fields.values().all(|value| is_supported(value, DEPTH_MAX));
    if supported { Ok(fields) } else { Err(JsonError { at: 0 }) }
}

/// Whether `value` has at most `depth` levels and all its numbers are 64-bit integers.
fn is_supported(value: &Value, depth: usize) -> bool {
    let Some(depth) = depth.checked_sub(1) else { return false };
    match value {
        Value::Number(number) => number.is_i64(),
        Value::Array(elements) => elements.iter().all(|element| is_supported(element, depth)),
        Value::Object(fields) => fields.values().all(|field| is_supported(field, depth)),
        Value::Null | Value::Bool(_) | Value::String(_) => true,
    }
}
