//! Builds schemas for tests.

use serde_json::Value;

use crate::{Format, ParseError, Schema};

pub(super) const DRAFT_2020: &str = "https://json-schema.org/draft/2020-12/schema";

pub(super) fn try_parse(schema: &Value) -> Result<Schema, ParseError> {
    Schema::parse(Format::Json, &schema.to_string(), &[])
}

pub(super) fn parse(schema: &Value) -> Schema {
    try_parse(schema).unwrap()
}

pub(super) fn accepts(schema: &Schema, value: &Value) -> bool {
    schema.validate(value.to_string().as_bytes()).is_ok()
}

/// A schema that starts at the definition `0`. `link` builds each definition from a `$ref` to the next, and
/// the last is a string.
pub(super) fn chain(length: usize, link: impl Fn(Value) -> Value) -> Value {
    let reference = |n: usize| serde_json::json!({"$ref": format!("#/definitions/{n}")});
    let mut schema = reference(0);
    schema["definitions"] = (0..length).map(|n| (n.to_string(), link(reference(n + 1)))).collect();
    schema["definitions"][length.to_string()] = serde_json::json!({"type": "string"});
    schema
}
