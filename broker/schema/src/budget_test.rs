//! Tests that the payloads of a batch share one budget.

use serde_json::json;

use super::*;
use crate::{Format, Schema};

/// The number of copies of `payload` that pass in one batch, up to `count`.
fn accepted(schema: &Schema, payload: &[u8], count: usize) -> usize {
    let mut budget = BatchBudget::default();
    (0..count).take_while(|_| schema.validate_in_batch(payload, &mut budget).is_ok()).count()
}

#[test]
fn tiny_payloads_of_an_expensive_schema_exhaust_the_batch() {
    let nulls: Vec<_> = (0..900).map(|at| json!({"name": format!("f{at}"), "type": "null"})).collect();
    for (format, text, payload) in [
        (Format::Json, json!({"allOf": vec![true; 4000]}), &b"1"[..]),
        (Format::Avro, json!({"type": "record", "name": "Nulls", "fields": nulls}), b""),
    ] {
        let schema = Schema::parse(format, &text.to_string(), &[]).unwrap();
        let count = accepted(&schema, payload, 65_000);
        assert!((10..2000).contains(&count), "{format}: {count}");
    }
}

#[test]
fn tiny_payloads_of_an_ordinary_schema_all_pass() {
    let schema =
        Schema::parse(Format::Json, r#"{"anyOf":[{"type":"null"},{"type":"integer"}]}"#, &[]).unwrap();
    assert_eq!(accepted(&schema, b"1", 65_000), 65_000);
}

#[test]
fn a_batch_of_any_size_has_a_limit() {
    let mut budget = BatchBudget::default();
    assert!(budget.spend(1 << 30, usize::MAX, |steps| steps.charge(MAX_BATCH_STEPS)));
    assert!(!budget.spend(1 << 30, usize::MAX, |steps| steps.charge(1)));
}
