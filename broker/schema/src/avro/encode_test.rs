//! Tests of the conversion from JSON to Avro.

use serde_json::{Value, json};

use crate::JsonForm::{self, Plain, Standard};
use crate::avro::fixture_test::{holding, parse, record};

fn convert(schema: &Value, value: Value, from: JsonForm, to: JsonForm) -> String {
    let schema = parse(schema);
    schema
        .encode(&value, from)
        .map_or_else(|error| error.to_string(), |payload| schema.decode(&payload, to).unwrap())
}

#[test]
fn the_standard_form_wraps_unions_and_writes_bytes_as_characters() {
    let schema = holding(json!(["null", "bytes"]));
    assert_eq!(parse(&schema).encode(&json!({"f": {"bytes": "ÿ"}}), Standard).unwrap(), [2, 2, 0xff]);
    assert_eq!(convert(&schema, json!({"f": "/w=="}), Plain, Standard), r#"{"f":{"bytes":"ÿ"}}"#);
    assert_eq!(convert(&schema, json!({"f": null}), Standard, Plain), r#"{"f":null}"#);
    assert_eq!(
        convert(&schema, json!({"f": "x"}), Standard, Plain),
        "field f: expected an object whose only key names a branch of the union [null, bytes], found \"x\""
    );
}

#[test]
fn a_plain_value_takes_the_branch_that_keeps_it_exact() {
    let schema = json!(["float", "double", "bytes", "int", "long", "string"]);
    for (value, expected) in [
        (json!(1), r#"{"int":1}"#),
        (json!(9007199254740993i64), r#"{"long":9007199254740993}"#),
        (json!(0.1), r#"{"double":0.1}"#),
        (json!("abcd"), r#"{"string":"abcd"}"#),
    ] {
        assert_eq!(convert(&schema, value, Plain, Standard), expected);
    }
}

#[test]
fn an_omitted_field_takes_its_default_or_null() {
    let fields = json!([
        {"name": "z", "type": ["bytes", "null"], "default": "ÿ"},
        {"name": "a", "type": ["null", "int"]},
    ]);
    let schema = record("R", fields);
    assert_eq!(convert(&schema, json!({}), Plain, Plain), r#"{"z":"/w==","a":null}"#);
    assert_eq!(
        convert(&schema, json!({}), Standard, Plain),
        "field a: the field is missing and has no default"
    );
}

#[test]
fn an_error_names_the_path() {
    let schema = json!({"type": "array", "items": ["null", holding(json!("int"))]});
    for (item, expected) in [
        (json!({"f": "1"}), "field [1].f: expected int, found \"1\""),
        (json!({"f": 1.5}), "field [1].f: expected int, found 1.5"),
        (json!({"f": 2147483648u32}), "field [1].f: 2147483648 is out of range for int"),
        (json!({"f": 1, "g": 2}), "field [1].g: the schema has no such field"),
        (json!(true), "field [1]: expected one of [null, R], found true"),
    ] {
        assert_eq!(convert(&schema, json!([null, item]), Plain, Plain), expected);
    }
}

#[test]
fn floats_that_json_lacks_are_strings() {
    for text in ["NaN", "Infinity", "-Infinity"] {
        assert_eq!(convert(&json!("float"), json!(text), Plain, Standard), format!("{text:?}"));
    }
    assert_eq!(convert(&json!("float"), json!(0.1), Plain, Plain), "0.1");
    assert!(convert(&json!("float"), json!(1e39), Plain, Plain).contains("out of range"));
}

#[test]
fn trying_union_branches_is_limited() {
    let branch = |name| record(name, json!([{"name": "f", "type": ["A", "B"]}]));
    let value = (0..60).fold(json!(1), |inner, _| json!({"f": inner}));
    assert!(convert(&json!([branch("A"), branch("B")]), value, Plain, Plain).contains("limit of steps"));
}
