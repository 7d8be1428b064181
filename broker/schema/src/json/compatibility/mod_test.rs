//! Tests of the JSON Schema compatibility rules and their messages.

use serde_json::{Value, json};

use crate::json::fixture_test::{chain, parse};
use crate::{incompatibilities, lenient_incompatibilities};

fn rules(reader: &Value, writer: &Value) -> Vec<&'static str> {
    incompatibilities(&parse(reader), &parse(writer)).iter().map(|found| found.rule).collect()
}

fn closed(properties: Value) -> Value {
    json!({"type": "object", "properties": properties, "additionalProperties": false})
}

#[test]
fn a_reader_may_be_wider_but_not_narrower() {
    let (string, integer) = (json!({"type": "string"}), json!({"type": "integer"}));
    for (narrow, wide, rule) in [
        (integer.clone(), json!({"type": "number"}), "TYPE_NARROWED"),
        (string.clone(), json!({}), "TYPE_CHANGED"),
        (string.clone(), json!({"type": ["null", "string"]}), "TYPE_CHANGED"),
        (json!({"maxLength": 1}), json!({"maxLength": 2}), "MAX_LENGTH_DECREASED"),
        (json!({"type": "string", "pattern": "a"}), string.clone(), "PATTERN_ADDED"),
        (json!({"minimum": 1.5}), json!({"minimum": 1}), "MINIMUM_INCREASED"),
        (json!({"multipleOf": 0.3}), json!({"multipleOf": 0.1}), "MULTIPLE_OF_EXPANDED"),
        (json!({"enum": [1]}), json!({"enum": [2, 1]}), "ENUM_ARRAY_NARROWED"),
        (json!({"not": {"type": "number"}}), json!({"not": integer}), "NOT_TYPE_EXTENDED"),
        (json!({"oneOf": [string]}), json!({"oneOf": [integer, string]}), "SUM_TYPE_NARROWED"),
        (json!({"allOf": [string, {"minLength": 1}]}), json!({"allOf": [string]}), "PRODUCT_TYPE_EXTENDED"),
        (json!({"type": "array", "items": string}), json!({"type": "array"}), "SCHEMA_ADDED"),
        (json!({"items": [string, string]}), json!({"items": [string]}), "ITEM_ADDED_TO_OPEN_CONTENT_MODEL"),
        (json!({"type": "array", "uniqueItems": true}), json!({"type": "array"}), "UNIQUE_ITEMS_ADDED"),
        (
            json!({"type": "object", "properties": {"a": string}}),
            json!({"type": "object"}),
            "OPTIONAL_PROPERTY_ADDED_TO_OPEN_CONTENT_MODEL",
        ),
        (closed(json!({})), closed(json!({"a": string})), "PROPERTY_REMOVED_FROM_CLOSED_CONTENT_MODEL"),
        (closed(json!({})), json!({"type": "object"}), "ADDITIONAL_PROPERTIES_REMOVED"),
        (
            json!({"properties": {"a": {}}, "required": ["a"]}),
            json!({"properties": {"a": {}}}),
            "REQUIRED_ATTRIBUTE_ADDED",
        ),
        (
            json!({"dependencies": {"a": ["b", "c"]}}),
            json!({"dependencies": {"a": ["b"]}}),
            "DEPENDENCY_ARRAY_EXTENDED",
        ),
    ] {
        assert_eq!(rules(&narrow, &wide), [rule], "{narrow} reads {wide}");
        assert_eq!(rules(&wide, &narrow), [""; 0], "{wide} reads {narrow}");
    }
}

#[test]
fn no_keyword_is_left_out() {
    let (string, integer) = (json!({"type": "string"}), json!({"type": "integer"}));
    let (array, object) = (json!({"minItems": 0}), json!({"minProperties": 0}));
    let unevaluated = |properties: Value| {
        let draft = "https://json-schema.org/draft/2020-12/schema";
        json!({"$schema": draft, "allOf": [{"properties": properties}], "unevaluatedProperties": false})
    };
    for (reader, writer, rule) in [
        (json!({"type": "string", "format": "email"}), string.clone(), "FORMAT_ADDED"),
        (json!({"format": "email"}), json!({"format": "date"}), "FORMAT_CHANGED"),
        (json!({"contains": string}), array, "CONTAINS_ADDED"),
        (json!({"contains": string}), json!({"contains": integer}), "TYPE_CHANGED"),
        (json!({"required": ["a"]}), object.clone(), "REQUIRED_ATTRIBUTE_ADDED"),
        (json!({"propertyNames": {"maxLength": 1}}), object.clone(), "PROPERTY_NAMES_ADDED"),
        (json!({"patternProperties": {"^a": string}}), object, "PATTERN_PROPERTY_ADDED"),
        (json!({"if": string, "then": false}), json!({"if": integer, "then": false}), "CONDITION_CHANGED"),
        (json!({"if": string, "else": false}), json!({"if": string}), "CONDITION_CHANGED"),
        (json!({"type": "string", "maxLength": 1}), json!({"maxLength": 1}), "TYPE_ADDED"),
        (json!({"oneOf": [integer, {"type": "number"}]}), integer.clone(), "ONE_OF_MEMBERS_OVERLAP"),
        (unevaluated(json!({})), unevaluated(json!({"a": string})), "UNEVALUATED_SCOPE_CHANGED"),
    ] {
        assert!(rules(&reader, &writer).contains(&rule), "{reader} reads {writer}");
        assert_eq!(rules(&reader, &reader), [""; 0], "{reader}");
    }
}

#[test]
fn one_of_takes_a_member_that_a_required_property_tells_apart() {
    let event =
        |kind: &str| json!({"type": "object", "properties": {"kind": {"const": kind}}, "required": ["kind"]});
    let writer = json!({"oneOf": [event("a"), event("b")]});
    assert_eq!(rules(&json!({"oneOf": [event("c"), event("a"), event("b")]}), &writer), [""; 0]);
    let overlapping = json!({"oneOf": [event("a"), event("b"), {"type": "object"}]});
    assert_eq!(rules(&overlapping, &writer), ["ONE_OF_MEMBERS_OVERLAP"]);
}

#[test]
fn a_message_names_the_property_and_the_values() {
    let schema = |length: u8| parse(&closed(json!({"user": closed(json!({"name": {"maxLength": length}}))})));
    assert_eq!(
        incompatibilities(&schema(5), &schema(9))[0].to_string(),
        "MAX_LENGTH_DECREASED at #/properties/user/properties/name/maxLength: the property 'user.name' has the \
         maxLength 5 for the reader and 9 for the writer"
    );
}

#[test]
fn a_new_required_property_needs_a_default() {
    let mut reader = closed(json!({"a": {"type": "string"}}));
    reader["required"] = json!(["a"]);
    assert_eq!(rules(&reader, &closed(json!({}))), ["REQUIRED_PROPERTY_ADDED_TO_UNOPEN_CONTENT_MODEL"]);
    reader["properties"]["a"]["default"] = json!("");
    assert!(rules(&reader, &closed(json!({}))).is_empty());
}

#[test]
fn a_new_property_must_accept_what_its_pattern_did() {
    let writer = json!({"patternProperties": {"^n_": {"type": "integer"}}});
    let reader = |of: &str| json!({"patternProperties": writer["patternProperties"], "properties": {"n_a": {"type": of}}});
    assert!(rules(&reader("number"), &writer).is_empty());
    assert_eq!(
        rules(&reader("string"), &writer)[1],
        "PROPERTY_ADDED_NOT_COVERED_BY_PARTIALLY_OPEN_CONTENT_MODEL"
    );
}

#[test]
fn alternatives_are_matched_one_to_one() {
    let lengths = |first: u8, second: u8| json!({"anyOf": [{"maxLength": first}, {"maxLength": second}]});
    assert!(rules(&lengths(9, 2), &lengths(1, 8)).is_empty());
    assert_eq!(rules(&lengths(9, 2), &lengths(7, 8))[0], "COMBINED_TYPE_SUBSCHEMAS_CHANGED");
}

#[test]
fn an_assumption_about_a_cycle_does_not_hide_a_violation() {
    // The first alternative of `x` fails only after `b` was compared on the assumption that it succeeds.
    let schema = |x: Value, value: &str| {
        let (a, b) = (json!({"$ref": "#/definitions/a"}), json!({"$ref": "#/definitions/b"}));
        let definitions =
            json!({"a": {"properties": {"b": b, "v": {"type": value}}}, "b": {"properties": {"a": a}}});
        json!({"properties": {"x": x, "y": b}, "definitions": definitions})
    };
    let a = json!({"$ref": "#/definitions/a"});
    let reader = schema(json!({"anyOf": [a, {}]}), "integer");
    assert_eq!(rules(&reader, &schema(a, "number")), ["TYPE_NARROWED"]);
}

#[test]
fn a_shared_definition_is_compared_once() {
    let schema = chain(60, |next| closed(json!({"a": next, "b": next})));
    assert!(rules(&schema, &schema).is_empty());
}

#[test]
fn the_lenient_policy_ignores_only_the_content_model_of_objects() {
    let (string, object) = (json!({"type": "string"}), json!({"type": "object"}));
    let optional = json!({"type": "object", "properties": {"a": string}});
    for (reader, writer, is_compatible) in [
        (optional.clone(), object.clone(), true),
        (json!({"oneOf": [optional, string]}), json!({"oneOf": [object, string]}), true),
        (
            json!({"properties": {"a": {"type": "null", "default": null}}, "required": ["a"]}),
            object.clone(),
            true,
        ),
        (closed(json!({})), optional.clone(), true),
        (json!({"additionalProperties": string}), object.clone(), true),
        (json!({"properties": {"a": string}, "required": ["a"]}), object, false),
        (json!({"properties": {"a": {"type": "integer"}}}), optional, false),
        (json!({"items": [string], "additionalItems": false}), json!({"items": [string]}), false),
    ] {
        assert!(!rules(&reader, &writer).is_empty(), "{reader}");
        let found = lenient_incompatibilities(&parse(&reader), &parse(&writer));
        assert_eq!(found.is_empty(), is_compatible, "{reader}: {found:?}");
    }
}
