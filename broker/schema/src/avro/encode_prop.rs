//! Property tests of Avro values in the binary and the JSON forms.

use proptest::prelude::*;
use serde_json::{Value, json};

use crate::avro::fixture_test::{parse, record};
use crate::{Format, JsonForm, Schema, incompatibilities};

/// A schema whose records are all named `R`, and one of its values in plain JSON.
fn typed_value() -> impl Strategy<Value = (Value, Value)> {
    let leaf = prop_oneof![
        any::<bool>().prop_map(|value| (json!("boolean"), json!(value))),
        any::<i32>().prop_map(|value| (json!("int"), json!(value))),
        any::<i64>().prop_map(|value| (json!("long"), json!(value))),
        (-1e300..1e300).prop_map(|value: f64| (json!("double"), json!(value))),
        "(?s).{0,5}".prop_map(|value| (json!("string"), json!(value))),
    ];
    leaf.prop_recursive(4, 16, 3, |inner| {
        prop_oneof![
            (inner.clone(), 0..3usize).prop_map(|((of, value), count)| (
                json!({"type": "array", "items": of}),
                json!(vec![value; count])
            )),
            inner.clone().prop_map(|(of, value)| (json!({"type": "map", "values": of}), json!({"k": value}))),
            (inner.clone(), inner, any::<bool>()).prop_map(|((a, first), (b, second), is_null)| {
                let fields = json!([{"name": "b", "type": a}, {"name": "a", "type": ["null", b]}]);
                (record("R", fields), json!({"b": first, "a": (!is_null).then_some(second)}))
            }),
        ]
    })
}

fn with_distinct_names(schema: &Value) -> String {
    let text = schema.to_string();
    text.split("\"R\"")
        .enumerate()
        .map(|(n, part)| if n == 0 { part.to_owned() } else { format!("\"R{n}\"{part}") })
        .collect()
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(128))]

    #[test]
    fn values_round_trip_through_both_forms((schema, value) in typed_value()) {
        let schema = Schema::parse(Format::Avro, &with_distinct_names(&schema), &[]).unwrap();
        let payload = schema.encode(&value, JsonForm::Plain).unwrap();
        prop_assert_eq!(schema.validate(&payload), Ok(()));
        prop_assert!(schema.validate(&payload[..payload.len() - 1]).is_err());
        let decode = |form| serde_json::from_str::<Value>(&schema.decode(&payload, form).unwrap()).unwrap();
        prop_assert_eq!(decode(JsonForm::Plain), value);
        prop_assert_eq!(schema.encode(&decode(JsonForm::Standard), JsonForm::Standard).unwrap(), payload);
    }

    #[test]
    fn the_stored_texts_parse_to_the_same_schema((schema, _) in typed_value()) {
        let schema = Schema::parse(Format::Avro, &with_distinct_names(&schema), &[]).unwrap();
        let again = Schema::parse(Format::Avro, schema.canonical(), &[]).unwrap();
        prop_assert_eq!((again.canonical(), again.normalized()), (schema.canonical(), schema.normalized()));
        prop_assert_eq!(incompatibilities(&schema, &again), []);
    }

    #[test]
    fn validate_and_decode_agree_on_any_bytes(payload in prop::collection::vec(prop_oneof![0..6u8, any::<u8>()], 0..8)) {
        let items = json!(["null", "R", "string", {"type": "map", "values": "boolean"}]);
        let schema = parse(&record("R", json!([{"name": "f", "type": {"type": "array", "items": items}}])));
        prop_assert_eq!(schema.validate(&payload), schema.decode(&payload, JsonForm::Plain).map(drop));
    }
}
