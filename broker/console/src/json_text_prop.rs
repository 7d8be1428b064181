//! Property tests of the indentation of JSON.

use super::*;
use proptest::prelude::*;
use serde_json::Value;

fn values() -> impl Strategy<Value = Value> {
    let text = r#"[a-c"\\{}\[\],: é\n]{0,6}"#;
    let leaf = prop_oneof![Just(Value::Null), any::<i64>().prop_map(Value::from), text.prop_map(Value::from)];
    leaf.prop_recursive(4, 32, 4, move |inner| {
        prop_oneof![
            prop::collection::vec(inner.clone(), 0..4).prop_map(Value::from),
            prop::collection::vec((text, inner), 0..4).prop_map(Value::from_iter),
        ]
    })
}

proptest! {
    #[test]
    fn indentation_is_that_of_serde_json(value in values()) {
        let expected = serde_json::to_string_pretty(&value).unwrap();
        prop_assert_eq!(&indent(&value.to_string(), usize::MAX), &expected);
        prop_assert_eq!(&indent(&expected, usize::MAX), &expected);
    }
}

#[test]
fn key_order_and_digits_are_kept() {
    let indented = indent(r#"{"b":1.10,"a":123456789012345678901234567890}"#, usize::MAX);
    assert_eq!(indented, "{\n  \"b\": 1.10,\n  \"a\": 123456789012345678901234567890\n}");
}

#[test]
fn half_a_surrogate_pair_is_kept() {
    assert_eq!(indent(r#"["cut \ud83d"]"#, usize::MAX), "[\n  \"cut \\ud83d\"\n]");
}

#[test]
fn deep_nesting_stops_at_the_limit() {
    let json = "[".repeat(100_000) + &"]".repeat(100_000);
    assert!(check(&json).is_ok());
    assert!(indent(&json, 1000).len() < 1100);
}
