//! Tests of the limits on the time and stack of JSON Schema validation.

use serde_json::{Value, json};

use crate::ParseError;
use crate::json::fixture_test::{DRAFT_2020, accepts, chain, parse, try_parse};
use crate::limits::{MAX_JSON_EXPANSION, MAX_JSON_PATTERNS, MAX_JSON_POINTER_BYTES};

fn nested(levels: usize, leaf: Value) -> Value {
    (0..levels).fold(leaf, |inner, _| json!({"a": inner}))
}

fn error(schema: &Value, value: &Value) -> String {
    parse(schema).validate(value.to_string().as_bytes()).unwrap_err().to_string()
}

fn limit(schema: &Value) -> usize {
    match try_parse(schema) {
        Err(ParseError::Limit { limit, .. }) => limit,
        other => panic!("{:?}", other.err()),
    }
}

#[test]
fn a_cycle_must_pass_through_a_property_or_an_item() {
    assert!(try_parse(&json!({"anyOf": [{"$ref": "#"}]})).unwrap_err().to_string().contains("cycle"));
    let list = json!({"type": "object", "properties": {"a": {"$ref": "#"}}});
    assert!(accepts(&parse(&list), &nested(100, json!({}))));
    assert!(error(&list, &nested(101, json!({}))).contains("100 levels of nesting"));
}

#[test]
fn the_size_of_a_schema_is_limited() {
    assert_eq!(limit(&chain(40, |next| json!({"allOf": [next, next]}))), MAX_JSON_EXPANSION);
    assert_eq!(limit(&chain(2000, |next| next)), 100);
    assert_eq!(limit(&json!({"allOf": vec![json!({"pattern": "a+"}); 1001]})), MAX_JSON_PATTERNS);
    assert_eq!(
        limit(&json!({"properties": {"a".repeat(100_000): {"allOf": vec![true; 100]}}})),
        MAX_JSON_POINTER_BYTES
    );
}

#[test]
fn a_long_chain_of_properties_does_not_overflow_the_stack() {
    let schema = parse(&chain(600, |next| json!({"properties": {"a": next}})));
    assert!(accepts(&schema, &nested(50, json!(1))));
    assert_eq!(crate::incompatibilities(&schema, &schema), [crate::Incompatibility::too_complex()]);
}

#[test]
fn branches_that_multiply_at_every_level_are_evaluated_once() {
    let branch = json!({"type": "object", "properties": {"a": {"$ref": "#"}}});
    for keyword in ["allOf", "anyOf"] {
        for closed in [true, false] {
            let schema =
                json!({"$schema": DRAFT_2020, keyword: [branch, branch], "unevaluatedProperties": !closed});
            assert!(accepts(&parse(&schema), &nested(60, json!({}))));
            assert_eq!(error(&schema, &nested(60, json!(1))), "the value does not match the schema");
        }
    }
}

#[test]
fn nested_unevaluated_properties_do_not_multiply_the_work() {
    let link = |inner| json!({"allOf": [{"properties": {"a": inner}}], "unevaluatedProperties": false});
    let mut schema = (0..24).fold(json!({"type": "string"}), |inner, _| link(inner));
    schema["$schema"] = json!(DRAFT_2020);
    let schema = parse(&schema);
    assert!(accepts(&schema, &nested(24, json!("x"))) && !accepts(&schema, &nested(24, json!(1))));
}

#[test]
fn the_depth_of_subschemas_is_limited() {
    let wrapped = (0..20).fold(
        json!({"properties": {"a": {"$ref": "#"}}, "type": "object"}),
        |inner, _| json!({"anyOf": [inner]}),
    );
    assert!(
        accepts(&parse(&wrapped), &nested(13, json!({})))
            && !accepts(&parse(&wrapped), &nested(13, json!(1)))
    );
    assert!(error(&wrapped, &nested(15, json!({}))).contains("nested subschemas"));
}

#[test]
fn the_work_for_a_value_is_limited_by_its_size() {
    let schema = json!({"items": {"anyOf": (0..1000).map(|n| json!({"minimum": n})).collect::<Value>()}});
    assert!(accepts(&parse(&schema), &json!([1, 2])));
    assert!(error(&schema, &json!(vec![1; 1000])).contains("limit of steps"));
}

#[test]
fn patterns_take_bounded_time() {
    let text = json!("a".repeat(200) + "!");
    assert!(error(&json!({"pattern": "^(a+)+$"}), &text).contains("does not match"));
    assert!(!accepts(&parse(&json!({"pattern": "^(a+)+\\1$"})), &text));
    let password = json!({"pattern": "^(?=.*[0-9])(?!.*x).{3,}$"});
    assert!(accepts(&parse(&password), &json!("ab1")) && !accepts(&parse(&password), &json!("abc")));
    assert!(try_parse(&json!({"pattern": "((a{1000}b?){1000}c?){1000}"})).is_err());
}
