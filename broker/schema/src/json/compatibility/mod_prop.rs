//! Property test: a compatible reader accepts the values of the writer.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::incompatibilities;
use crate::json::fixture_test::{accepts, parse};

/// Builds a schema without defaults. Schemas from similar choices are similar, so that many pairs are
/// compatible.
fn schema(choices: &mut impl Iterator<Item = u8>, depth: usize) -> Value {
    let mut choose = |count: u8| choices.next().unwrap_or(0) % count;
    let (kind, variant) = (choose(if depth == 0 { 6 } else { 15 }), choose(4));
    let mut inner = || schema(choices, depth - 1);
    let pick = |names: [&'static str; 4]| names[usize::from(variant)];
    match kind {
        0 => json!({"type": "integer", "maximum": variant}),
        1 => json!({"type": "number", "maximum": variant}),
        2 => json!({"type": "string", "minLength": variant}),
        3 => json!({"enum": (0..=variant).collect::<Vec<_>>()}),
        4 => json!({pick(["minLength", "maximum", "maxItems", "maxProperties"]): 1}),
        5 => json!({"type": "object", "required": [pick(["a", "a", "b", "c"])]}),
        6 => json!({"type": "array", "maxItems": variant, "items": inner()}),
        7 => json!({pick(["anyOf", "oneOf", "oneOf", "allOf"]): [inner(), inner()]}),
        8 => json!({"type": "array", pick(["contains", "contains", "items", "unevaluatedItems"]): inner()}),
        9 => json!({"if": inner(), pick(["then", "then", "else", "not"]): inner()}),
        10 => {
            json!({"type": "object", pick(["propertyNames", "additionalProperties", "unevaluatedProperties", "not"]): inner()})
        }
        11 => {
            json!({"type": "object", "patternProperties": {pick(["a", "a", "b", "."]): inner()}, "additionalProperties": variant > 0})
        }
        12 => {
            json!({"allOf": [inner()], pick(["unevaluatedProperties", "unevaluatedItems", "items", "not"]): false})
        }
        _ => {
            let required = if variant == 0 { json!(["a"]) } else { json!([]) };
            json!({"type": "object", "properties": {"a": inner()}, "required": required, "additionalProperties": variant >= 2})
        }
    }
}

fn document(choices: [u8; 14]) -> crate::Schema {
    let mut root = schema(&mut choices.into_iter(), 2);
    root["$schema"] = json!("https://json-schema.org/draft/2020-12/schema");
    parse(&root)
}

fn values(depth: usize) -> Vec<Value> {
    let mut all = vec![json!(0), json!(1), json!(2), json!(0.5), json!(""), json!("a"), json!([]), json!({})];
    for inner in if depth == 0 { Vec::new() } else { values(depth - 1) } {
        all.extend([json!([inner]), json!({"a": inner}), json!({"a": inner, "b": 0})]);
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(512))]

    #[test]
    fn a_compatible_reader_accepts_the_writers_values(mut choices: [u8; 14], index in 0..10usize, change: u8) {
        let writer = document(choices);
        choices[index] = change;
        let reader = document(choices);
        prop_assert_eq!(incompatibilities(&reader, &reader), []);
        if incompatibilities(&reader, &writer).is_empty() {
            for value in values(2).iter().filter(|value| accepts(&writer, value)) {
                prop_assert!(accepts(&reader, value), "{reader:?} {writer:?} {value}");
            }
        }
    }
}
