//! Tests of the conversion from JSON.

use serde_json::{Value, json};

use crate::protobuf::fixture_test::*;
use crate::{FieldType, JsonForm};

#[test]
fn well_known_types_have_their_own_json() {
    let schema = proto3(EVERYTHING);
    let value = json!({
        "at": "2024-05-17T09:30:00.250Z", "took": "-1.500s", "wrapped": 7, "mask": "a,b.zipCode",
        "json": {"a": [null, true, 1.5, "x", {}]},
        "any": {"@type": "type.googleapis.com/google.protobuf.Duration", "value": "3s"},
    });
    let text = schema.decode(&schema.encode(&value, JsonForm::Plain).unwrap(), JsonForm::Plain).unwrap();
    let decoded: Value = serde_json::from_str(&text).unwrap();
    value.as_object().unwrap().iter().for_each(|(key, value)| assert_eq!(&decoded[key], value));
    let kinds: Vec<_> = schema.fields().unwrap()[23..27].iter().map(|field| field.kind).collect();
    assert_eq!(kinds, [FieldType::Text, FieldType::Text, FieldType::Any, FieldType::Integer]);
}

#[test]
fn errors_name_the_field_and_the_cause() {
    let schema = proto3(EVERYTHING);
    let cases = [
        (json!([]), "expected an object, found an array"),
        (json!({"next": {"nope": 1}}), "field next.nope: All has no such field"),
        (json!({"numbers": [1, 1.5]}), "field numbers[1]: expected a value of the type sint32, found 1.5"),
        (json!({"i32": 2147483648u32}), "field i32: expected a value of the type int32, found 2147483648"),
        (json!({"u64": "-1"}), "field u64: expected a value of the type uint64, found \"-1\""),
        (json!({"real": "1e39"}), "field real: expected a value of the type float, found \"1e39\""),
        (json!({"color": "PINK"}), "field color: expected a value of the type Color, found \"PINK\""),
        (json!({"children": {"x": {}}}), "field children.x: expected a value of the type int32, found \"x\""),
        (json!({"code": 1, "word": ""}), "field word: the oneof choice already has the field code"),
        (json!({"at": "2024-02-30T00:00:00Z"}), "field at: \"2024-02-30T00:00:00Z\" is not a timestamp"),
        (json!({"took": "9223372036854775807s"}), "field took: \"9223372036854775807s\" is not a duration"),
    ];
    for (value, expected) in cases {
        let error = schema.encode(&value, JsonForm::Plain).unwrap_err().to_string();
        assert!(error.starts_with(expected), "{error}");
    }
}

#[test]
fn proto2_has_required_fields_groups_and_extensions() {
    let schema = parse(
        "message M { required int32 id = 1; optional group G = 2 { optional int32 n = 1; } extensions 9; }
         extend M { optional bool on = 9; }",
    );
    let text = r#"{"id":0,"g":{"n":1},"[on]":true}"#;
    let payload = schema.encode(&serde_json::from_str(text).unwrap(), JsonForm::Plain).unwrap();
    assert_eq!(payload, b"\0\x08\0\x13\x08\x01\x14\x48\x01");
    assert_eq!(schema.decode(&payload, JsonForm::Plain).unwrap(), text);
    assert_eq!(schema.encode(&json!({"id": null}), JsonForm::Plain).unwrap_err().path, "id");
}
