//! Encoding a value in parts gives the payload of the whole value.

use proptest::collection::{btree_map, vec};
use proptest::prelude::*;
use proptest::sample::select;
use serde_json::{Value, json};

use super::encode;
use crate::JsonForm;
use crate::avro::AvroSchema;
use crate::origin::Origin;

const NODE: &str = r#"["null","long","string",
    {"type":"record","name":"Node","fields":[
        {"name":"a","type":["long","Node",{"type":"array","items":["null","long","string","Node"]}]},
        {"name":"b","type":"string","default":"x"}]},
    {"type":"map","values":["null","long","string",{"type":"array","items":["long","string"]}]},
    {"type":"array","items":["null","long","string","Node"]}]"#;

fn value() -> impl Strategy<Value = Value> {
    let text = select(vec!["a", "b", "", "\",:", "\\", "]}é"]);
    let leaf = prop_oneof![
        Just(Value::Null),
        any::<i64>().prop_map(Value::from),
        text.clone().prop_map(Value::from)
    ];
    leaf.prop_recursive(3, 12, 3, move |inner| {
        prop_oneof![
            vec(inner.clone(), 0..3).prop_map(Value::from),
            inner.clone().prop_map(|inner| json!({"a": inner})),
            btree_map(text.clone(), inner, 0..3).prop_map(|members| json!(members)),
        ]
    })
}

proptest! {
    #[test]
    fn parts_give_the_payload_of_the_whole_value(value in value(), parsed_bytes_max in 0..12_usize) {
        let schema = AvroSchema::parse(NODE, &[], Origin::New).unwrap();
        let whole = schema.encode(&value, JsonForm::Plain).ok();
        prop_assert_eq!(encode(&schema, &value.to_string(), parsed_bytes_max).ok(), whole);
    }
}
