//! Property test: a compatible reader accepts the values of the writer.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::incompatibilities;
use crate::json::fixture_test::{accepts, parse};

/// Builds a schema from the keywords for which Confluent's rules are sound. Schemas from similar choices are
/// similar, so that many pairs are compatible.
fn schema(choices: &mut impl Iterator<Item = u8>, depth: usize) -> Value {
    let mut choose = |count: u8| choices.next().unwrap_or(0) % count;
    match (choose(if depth == 0 { 4 } else { 7 }), choose(3)) {
        (0, bound) => json!({"type": "integer", "maximum": bound}),
        (1, bound) => json!({"type": "number", "maximum": bound}),
        (2, bound) => json!({"type": "string", "minLength": bound}),
        (3, last) => json!({"enum": (0..=last).collect::<Vec<_>>()}),
        (4, bound) => json!({"type": "array", "maxItems": bound, "items": schema(choices, depth - 1)}),
        (5, _) => json!({"anyOf": [schema(choices, depth - 1), schema(choices, depth - 1)]}),
        (_, model) => {
            let properties = json!({"a": schema(choices, depth - 1)});
            let required = if model == 0 { json!(["a"]) } else { json!([]) };
            json!({"type": "object", "properties": properties, "required": required, "additionalProperties": model == 2})
        }
    }
}

fn values(depth: usize) -> Vec<Value> {
    let mut all = vec![json!(0), json!(1), json!(2), json!(0.5), json!(""), json!("a"), json!([]), json!({})];
    for inner in if depth == 0 { Vec::new() } else { values(depth - 1) } {
        all.extend([json!([inner]), json!({"a": inner}), json!({"a": inner, "b": 0})]);
    }
    all
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn a_compatible_reader_accepts_the_writers_values(mut choices: [u8; 14], index in 0..6usize, change: u8) {
        let writer = parse(&schema(&mut choices.into_iter(), 2));
        choices[index] = change;
        let reader = parse(&schema(&mut choices.into_iter(), 2));
        prop_assert_eq!(incompatibilities(&reader, &reader), []);
        if incompatibilities(&reader, &writer).is_empty() {
            for value in values(2).iter().filter(|value| accepts(&writer, value)) {
                prop_assert!(accepts(&reader, value), "{reader:?} {writer:?} {value}");
            }
        }
    }
}
