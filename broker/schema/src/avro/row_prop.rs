//! A field that is encoded on its own has the bytes that the general encoder gives it.

use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use crate::{FieldValue, Format, JsonForm, Schema};

fn field_type() -> impl Strategy<Value = Value> {
    let plain = select(vec![
        json!("int"),
        json!("long"),
        json!("float"),
        json!("double"),
        json!("string"),
        json!("boolean"),
        json!({"type": "enum", "name": "E", "symbols": ["a", "b"]}),
        json!({"type": "int", "logicalType": "date"}),
        json!({"type": "bytes", "logicalType": "decimal", "precision": 6, "scale": 2}),
        json!({"type": "bytes", "logicalType": "decimal", "precision": 30, "scale": 0}),
    ]);
    (plain, 0..3).prop_map(|(of, shape)| match shape {
        0 => of,
        1 => json!(["null", of]),
        _ => json!([of, "null"]),
    })
}

proptest! {
    #[test]
    fn a_field_has_the_bytes_of_the_general_encoder(
        field_type in field_type(),
        number in "-?(0|[1-9][0-9]{0,4}|[1-9][0-9]{0,19})(\\.[0-9]{1,3})?",
        word in select(vec!["a", "é", "", "2024-02-29", "2023-02-29", "-", "1.2.3"]),
    ) {
        let text = json!({"type": "record", "name": "R", "fields": [{"name": "a", "type": field_type}]});
        let schema = Schema::parse(Format::Avro, &text.to_string(), &[]).unwrap();
        for (value, object) in [
            (FieldValue::Omitted, json!({})),
            (FieldValue::Null, json!({"a": null})),
            (FieldValue::Boolean(true), json!({"a": true})),
            (FieldValue::Number(&number), json!({"a": number.parse::<Value>().unwrap()})),
            (FieldValue::Text(&number), json!({"a": number})),
            (FieldValue::Text(word), json!({"a": word})),
        ] {
            let mut out = Vec::new();
            if schema.encode_field(0, value, &mut out) {
                prop_assert_eq!(Ok(out), schema.encode(&object, JsonForm::Plain), "{:?}", value);
            }
        }
    }
}
