//! Tests of the texts, errors and fields of a JSON Schema.

use serde_json::json;

use super::fixture_test::parse;
use crate::{FieldType, Format, JsonForm, Schema};

#[test]
fn the_canonical_text_keeps_the_order_of_keys_and_the_normalized_text_sorts_them() {
    let schema =
        Schema::parse(Format::Json, r#"{ "type": "number", "title": "T", "minimum": 1.50 }"#, &[]).unwrap();
    assert_eq!(schema.canonical(), r#"{"type":"number","title":"T","minimum":1.50}"#);
    assert_eq!(schema.normalized(), r#"{"minimum":1.50,"title":"T","type":"number"}"#);
    assert_eq!(schema.record_name(), Some("T"));
}

#[test]
fn an_error_names_the_path_and_not_the_whole_value() {
    let schema = parse(
        &json!({"additionalProperties": {"items": {"type": "object", "required": ["id"]}, "maxItems": 2}}),
    );
    let error = |value| schema.encode(&value, JsonForm::Plain).unwrap_err().to_string();
    assert_eq!(error(json!({"0": [{"id": 1}, 7]})), "field 0[1]: 7 is not of type \"object\"");
    assert_eq!(error(json!({"a/b": [{}]})), "field a/b[0]: \"id\" is a required property");
    assert_eq!(error(json!({"a": vec![json!({"id": 1}); 3]})), "field a: the array has more than 2 items");
    assert!(schema.validate(b"{} x").unwrap_err().message.starts_with("the payload is not JSON"));
}

#[test]
fn decoding_keeps_the_text_but_joins_its_lines() {
    let decoded = parse(&json!({})).decode(b"{\r\n  \"b\": 1.50,\n  \"a\": \" \\n \"\n}\n", JsonForm::Plain);
    assert_eq!(decoded.unwrap(), r#"{"b": 1.50,"a": " \n "}"#);
}

#[test]
fn fields_have_the_order_of_the_text() {
    let text = r##"{"$ref": "#/definitions/a", "definitions": {"a": {"required": ["z"], "properties": {
        "z": {"type": "integer"},
        "y": {"oneOf": [{"type": "null"}, {"enum": ["A"]}]},
        "x": {"type": ["integer", "number"]},
        "w": {}}}}}"##;
    let fields = Schema::parse(Format::Json, text, &[]).unwrap().fields().unwrap();
    let fields: Vec<_> = fields.iter().map(|f| (f.name.as_str(), f.kind, f.nullable, f.optional)).collect();
    let expected = [
        ("z", FieldType::Integer, false, false),
        ("y", FieldType::Text, true, true),
        ("x", FieldType::Number, false, true),
        ("w", FieldType::Any, true, true),
    ];
    assert_eq!(fields, expected);
}

#[test]
fn a_payload_with_too_many_values_is_decoded_but_not_validated() {
    let (schema, count) = (parse(&json!({})), crate::limits::MAX_JSON_VALUES);
    let many = format!("[{}0]", r#"{"":0},"#.repeat(count / 2));
    assert!(schema.validate(many.as_bytes()).unwrap_err().message.contains("JSON values"));
    assert_eq!(schema.decode(many.as_bytes(), JsonForm::Plain).unwrap(), many);
    assert!(schema.encode(&json!(vec![0; count]), JsonForm::Plain).is_err());
    let commas = json!([format!("\"{}", ",".repeat(count))]).to_string();
    assert_eq!(schema.validate(commas.as_bytes()), Ok(()));
    assert!(schema.decode(b"\"\xff\"", JsonForm::Plain).is_err());
}
