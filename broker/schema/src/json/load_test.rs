//! Tests of references and drafts.

use serde_json::json;

use crate::json::fixture_test::{DRAFT_2020, accepts, parse, try_parse};
use crate::{Format, Schema};

#[test]
fn a_ref_finds_a_dependency_by_its_name_or_its_id() {
    let dependency =
        r##"{"$id": "urn:age", "$ref": "#/definitions/a~1b", "definitions": {"a/b": {"minimum": 0}}}"##;
    for (id, reference) in [
        ("", "common/my age.json"),
        ("", "./common/my age.json#/$defs/a~1b"),
        ("https://example.invalid/a/root.json", "../a/common/my age.json"),
        ("", "urn:age"),
    ] {
        let text = json!({"$id": id, "items": {"$ref": reference}}).to_string();
        let schema = Schema::parse(Format::Json, &text, &[("common/my age.json", dependency)]).unwrap();
        assert!(accepts(&schema, &json!([0])) && !accepts(&schema, &json!([-1])), "{reference}");
    }
}

#[test]
fn a_ref_to_anything_else_is_an_error() {
    for reference in ["Cargo.toml", "#/definitions/missing", "#missing", "urn:missing"] {
        let error = try_parse(&json!({"properties": {"a": {"$ref": reference}}})).unwrap_err().to_string();
        assert!(error.contains("at #/properties/a") && error.contains("is not in this schema"), "{error}");
    }
}

#[test]
fn a_ref_finds_anchors_and_values_under_unknown_keywords() {
    let schema = parse(&json!({
        "items": [{"$ref": "#name"}, {"$ref": "#/components/a%20b"}],
        "definitions": {"x": {"$id": "#name", "type": "string"}, "unused": {"$ref": "missing"}},
        "components": {"a b": {"type": "null"}},
    }));
    assert!(accepts(&schema, &json!(["a", null])));
    assert!(!accepts(&schema, &json!([1, null])) && !accepts(&schema, &json!(["a", 1])));
}

#[test]
fn each_draft_keeps_its_meaning() {
    let draft_4 = "http://json-schema.org/draft-04/schema#";
    let beside_ref = |draft| json!({"$schema": draft, "$ref": "#/$defs/a", "maximum": 1, "$defs": {"a": {}}});
    for (schema, value, expected) in [
        (json!({"$schema": draft_4, "maximum": 1, "exclusiveMaximum": true}), json!(1), false),
        (json!({"$schema": draft_4, "maximum": 1, "exclusiveMaximum": false}), json!(1), true),
        (beside_ref(draft_4), json!(2), true),
        (beside_ref(DRAFT_2020), json!(2), false),
        (json!({"items": [true], "additionalItems": false}), json!([1, 2]), false),
        (json!({"additionalItems": false}), json!([1, 2]), true),
        (json!({"$schema": DRAFT_2020, "prefixItems": [true], "items": false}), json!([1]), true),
        (json!({"dependencies": {"a": ["b"]}}), json!({"a": 1}), false),
        (json!({"format": "date"}), json!("soon"), false),
        (json!({"$schema": DRAFT_2020, "format": "date"}), json!("soon"), true),
    ] {
        assert_eq!(accepts(&parse(&schema), &value), expected, "{schema} {value}");
    }
}

#[test]
fn an_invalid_keyword_is_rejected_with_its_location() {
    for (schema, location) in [
        (json!("string"), "at #:"),
        (json!({"properties": {"a": {"type": "text"}}}), "at #/properties/a/type:"),
        (
            json!({"$ref": "#/definitions/a", "definitions": {"a": {"minLength": -1}}}),
            "at #/definitions/a/minLength:",
        ),
        (json!({"pattern": "("}), "at #/pattern:"),
        (json!({"allOf": {}}), "at #/allOf:"),
    ] {
        let error = try_parse(&schema).unwrap_err().to_string();
        assert!(error.contains(location), "{error}");
    }
}
