//! Compares validation and both conversions with prost-reflect's.

use proptest::prelude::*;
use prost_reflect::DynamicMessage;
use serde_json::{Value, json};

use crate::JsonForm;
use crate::protobuf::fixture_test::*;

/// A value of the message `All`.
fn value(depth: u32) -> BoxedStrategy<Value> {
    let inner = if depth == 0 { Just(json!({})).boxed() } else { value(depth - 1) };
    let numbers = any::<(i32, i64, u32, u64, i16, bool, Option<i32>)>();
    let collections = (
        prop::collection::vec(any::<i32>(), 0..4),
        prop::collection::btree_map(".{0,3}", any::<i64>(), 0..3),
    );
    (numbers, collections, ".{0,5}", inner)
        .prop_map(|((i32, i64, u32, u64, small, flag, maybe), (numbers, counts), text, inner)| {
            json!({
                "i32": i32, "i64": i64, "u32": u32, "u64": u64, "s32": i32, "s64": i64, "f32": u32, "f64": u64,
                "sf32": i32, "sf64": i64, "real": f64::from(small) / 4.0, "wide": f64::from(i32) / 8.0,
                "flag": flag, "text": text, "raw": "_-8", "color": small % 3, "numbers": numbers, "counts": counts,
                "maybe": maybe, "next": inner, "children": {i32.to_string(): inner}, "word": text,
                "took": format!("{i32}.5s"), "wrapped": i64, "json": [text, flag, null],
                "any": {"@type": "type.googleapis.com/All", "i64": i64},
            })
        })
        .boxed()
}

#[test]
fn conversions_agree_with_prost_reflect() {
    let schema = proto3(EVERYTHING);
    let message = schema.first_message().unwrap();
    proptest!(ProptestConfig::with_cases(32), |(value in value(1))| {
        let payload = schema.encode(&value, JsonForm::Plain).unwrap();
        prop_assert_eq!(schema.validate(&payload), Ok(()));
        let ours = DynamicMessage::decode(message.clone(), &payload[1..]).unwrap();
        let theirs = DynamicMessage::deserialize(message.clone(), &value).unwrap();
        prop_assert_eq!(serde_json::to_value(&ours).unwrap(), serde_json::to_value(&theirs).unwrap());
        for form in [JsonForm::Standard, JsonForm::Plain] {
            let decoded: Value = serde_json::from_str(&schema.decode(&payload, form).unwrap()).unwrap();
            prop_assert_eq!(&schema.encode(&decoded, form).unwrap(), &payload);
        }
    });
}

#[test]
fn mutated_payload_is_valid_only_if_prost_reflect_reads_it_and_decodes_only_to_json() {
    let schema = proto3(EVERYTHING);
    let message = schema.first_message().unwrap();
    let changes = prop::collection::vec(any::<(prop::sample::Index, u8)>(), 16);
    proptest!(ProptestConfig::with_cases(32), |(value in value(0), changes in changes)| {
        for (index, byte) in changes {
            let mut payload = schema.encode(&value, JsonForm::Plain).unwrap();
            *index.get_mut(&mut payload[1..]) = byte;
            if schema.validate(&payload).is_ok() {
                prop_assert!(DynamicMessage::decode(message.clone(), &payload[1..]).is_ok());
            }
            if let Ok(text) = schema.decode(&payload, JsonForm::Standard) {
                prop_assert!(serde_json::from_str::<Value>(&text).is_ok(), "{}", text);
            }
        }
    });
}
