//! Tests of the canonical and the normalized text.

use crate::{Format, Schema};

fn parse(text: &str) -> Schema {
    Schema::parse(Format::Avro, text, &[]).unwrap()
}

#[test]
fn a_primitive_without_properties_is_its_name() {
    assert_eq!(parse(r#"{ "type": "string" }"#).canonical(), r#""string""#);
    assert_eq!(parse(r#"{"x": 1e3, "type": "string"}"#).canonical(), r#"{"type":"string","x":1000.0}"#);
}

#[test]
fn attributes_have_javas_order_and_names_are_relative() {
    let schema = parse(
        r#"{"aliases": ["a.Old", "b.Old"], "z": 1, "doc": "d", "name": "a.R", "type": "record", "fields": [
            {"y": 2, "order": "ascending", "default": null, "type": ["null", "a.R"], "name": "next"},
            {"name": "e", "type": {"symbols": ["A"], "namespace": "", "name": "E", "type": "enum"}}]}"#,
    );
    let expected = concat!(
        r#"{"type":"record","name":"R","namespace":"a","doc":"d","fields":["#,
        r#"{"name":"next","type":["null","R"],"default":null,"y":2},"#,
        r#"{"name":"e","type":{"type":"enum","name":"E","namespace":"","symbols":["A"]}}],"#,
        r#""z":1,"aliases":["Old","b.Old"]}"#
    );
    assert_eq!(schema.canonical(), expected);
    assert_eq!(parse(expected).canonical(), expected);
}

#[test]
fn the_order_of_properties_and_aliases_does_not_affect_the_normalized_text() {
    let first = parse(r#"{"type":"fixed","name":"F","size":4,"aliases":["B","A"],"y":{"b":1,"a":2},"x":1}"#);
    let second = parse(r#"{"x":1,"y":{"a":2,"b":1},"aliases":["A","B"],"size":4,"name":"F","type":"fixed"}"#);
    assert_ne!(first.canonical(), second.canonical());
    assert_eq!(first.normalized(), second.normalized());
}

#[test]
fn the_attributes_of_a_logical_type_are_normalized_to_the_front() {
    let schema =
        parse(r#"{"type":"bytes","scale":2,"connect.version":1,"precision":4,"logicalType":"decimal"}"#);
    let expected = r#"{"type":"bytes","logicalType":"decimal","precision":4,"scale":2,"connect.version":1}"#;
    assert_eq!(schema.normalized(), expected);
}

#[test]
fn a_referenced_type_stays_a_name() {
    let address = r#"{"type":"record","name":"a.Address","fields":[{"name":"zip","type":"int"}]}"#;
    let schema = Schema::parse(Format::Avro, r#"[ "null", "a.Address" ]"#, &[("any name", address)]).unwrap();
    assert_eq!(
        (schema.canonical(), schema.normalized()),
        (r#"["null","a.Address"]"#, r#"["null","a.Address"]"#)
    );
    assert_eq!(schema.decode(&[2, 4], crate::JsonForm::Standard).unwrap(), r#"{"a.Address":{"zip":2}}"#);
}
