//! Builds schemas for tests.

use serde_json::{Value, json};

use crate::{Format, ParseError, Schema};

pub(super) fn try_parse(schema: &Value) -> Result<Schema, ParseError> {
    Schema::parse(Format::Avro, &schema.to_string(), &[])
}

pub(super) fn parse(schema: &Value) -> Schema {
    try_parse(schema).unwrap()
}

pub(super) fn record(name: &str, fields: Value) -> Value {
    json!({"type": "record", "name": name, "fields": fields})
}

/// A record `R` with the one field `f`.
pub(super) fn holding(field_type: Value) -> Value {
    record("R", json!([{"name": "f", "type": field_type}]))
}

/// The records `L0` to `L{levels}`. Each has two fields of the one before, and `L0` has `first_fields`.
pub(super) fn doubling(levels: usize, first_fields: Value) -> Vec<Value> {
    let level = |n: usize| {
        let below = format!("L{}", n - 1);
        record(&format!("L{n}"), json!([{"name": "a", "type": below}, {"name": "b", "type": below}]))
    };
    [record("L0", first_fields)].into_iter().chain((1..=levels).map(level)).collect()
}
