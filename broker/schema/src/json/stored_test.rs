//! JSON Schemas that only a registry's data may have.

use serde_json::{Value, json};

use crate::json::fixture_test::{accepts, parse, try_parse};
use crate::{Format, JsonForm, Schema, incompatibilities};

#[track_caller]
fn stored(schema: &Value) -> Schema {
    assert!(try_parse(schema).is_err(), "{schema}");
    Schema::parse_stored(Format::Json, &schema.to_string(), &[]).unwrap()
}

fn with_property(property: Value) -> Value {
    json!({"properties": {"id": {"type": "integer"}, "other": property}})
}

#[test]
fn keyword_with_an_invalid_value_is_ignored() {
    for property in [
        json!({"required": true}),
        json!({"type": "any", "minLength": -1, "maximum": "9", "multipleOf": 0}),
        json!({"properties": [], "allOf": {}, "additionalProperties": "false", "enum": "a"}),
        json!({"items": "string", "dependencies": {"a": "b", "c": [1]}}),
        json!({"$ref": 1}),
        json!("string"),
    ] {
        let schema = stored(&with_property(property));
        assert!(accepts(&schema, &json!({"id": 1, "other": 10})) && !accepts(&schema, &json!({"id": "a"})));
        assert_eq!(incompatibilities(&parse(&with_property(json!({}))), &schema), [], "{schema:?}");
    }
}

#[test]
fn boolean_exclusive_bound_has_the_meaning_of_draft_4() {
    let schema = stored(&json!({"minimum": 0, "exclusiveMinimum": true}));
    assert!(accepts(&schema, &json!(1)) && !accepts(&schema, &json!(0)));
}

#[test]
fn schema_that_cannot_validate_still_decodes_and_is_compared() {
    for (property, cause) in [
        (json!({"$ref": "https://example.invalid/a.json"}), "a.json"),
        (json!({"$ref": "#/definitions/missing"}), "missing"),
        (json!({"oneOf": [{"allOf": [{"$ref": "#/properties/other"}]}]}), "cannot be followed"),
        (json!({"pattern": "("}), "pattern"),
    ] {
        let old = stored(&with_property(property.clone()));
        assert_eq!(old.decode(b"{\"id\":1}", JsonForm::Plain).unwrap(), "{\"id\":1}");
        let error = old.validate(b"{}").unwrap_err().message;
        assert!(error.contains("cannot be validated") && error.contains(cause), "{error}");
        assert!(old.encode(&json!({}), JsonForm::Plain).is_err());

        assert_eq!(incompatibilities(&old, &old), []);
        assert_eq!(incompatibilities(&parse(&with_property(json!({}))), &old), []);
        assert_ne!(incompatibilities(&old, &parse(&with_property(json!({})))), []);
        assert_ne!(incompatibilities(&stored(&with_property(json!({"$ref": "b.json"}))), &old), []);
    }
}

#[test]
fn new_schema_may_reference_a_stored_one_and_repeat_names() {
    let text = json!({"$ref": "old"}).to_string();
    let schema =
        Schema::parse(Format::Json, &text, &[("old", r#"{"type": "string", "required": true}"#)]).unwrap();
    assert!(accepts(&schema, &json!("a")) && !accepts(&schema, &json!(1)));
    let schema =
        parse(&json!({"required": ["a", "a"], "type": ["object", "object"], "definitions": {"doc": "text"}}));
    assert!(accepts(&schema, &json!({"a": 1})) && !accepts(&schema, &json!({})));
}
