//! Tests of the JSON parser for schemas.

use proptest::prelude::*;

use super::*;

fn rewrite(text: &str, sort_keys: bool) -> String {
    let mut out = String::new();
    Tree::parse(text, true).unwrap().write(Style { sort_keys, java_doubles: false }, &mut out);
    out
}

#[test]
fn keys_keep_their_order_and_numbers_their_digits() {
    let text =
        "{ \"b\": 1, // one\n \"a\": [1.50, \"\\u001f[\"], /* again */ \"b\": 12345678901234567890123 }";
    assert_eq!(rewrite(text, false), r#"{"b":12345678901234567890123,"a":[1.50,"\u001F["]}"#);
    assert_eq!(rewrite(text, true), r#"{"a":[1.50,"\u001F["],"b":12345678901234567890123}"#);
}

#[test]
fn an_error_names_line_and_column() {
    let error = Tree::parse("{\n  \"é\" 1}", false).unwrap_err();
    assert_eq!(
        error.to_string(),
        "invalid JSON at line 2, column 7: Expected colon after the string or word in object property"
    );
    let error = Tree::parse("[1,\n 1e999]", false).unwrap_err();
    assert_eq!(error.to_string(), "invalid JSON at line 2, column 2: the number is out of range");
}

#[test]
fn nesting_is_limited() {
    let nested = |depth| "[".repeat(depth) + &"]".repeat(depth);
    assert!(Tree::parse(&nested(MAX_SCHEMA_DEPTH), false).is_ok());
    for text in [nested(MAX_SCHEMA_DEPTH + 1), nested(100_000), "{\"a\":".repeat(100_000)] {
        assert_eq!(Tree::parse(&text, false).unwrap_err(), TOO_DEEP);
    }
}

#[test]
fn doubles_are_written_as_in_java() {
    let texts = [0.0, 1.0, 0.001, 0.0001, 9999999.0, 1e7, -1.25e10].map(java_double);
    assert_eq!(texts, ["0.0", "1.0", "0.001", "1.0E-4", "9999999.0", "1.0E7", "-1.25E10"]);
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(1000))]

    #[test]
    fn the_parser_agrees_with_serde_json(
        tokens in prop::collection::vec(prop::sample::select(&[
            "[", "]", "{", "}", ",", ":", "\"a\"", "\"a\":", "\"\\é", "1", "-", "0.5", "e", "null", " ", "/",
            "0", "+", ".", "'a'", "\"", "\\ud83d", "\\ude00", "\\/", "\n", "/**/",
        ][..]), 0..7)
    ) {
        let text = tokens.concat();
        let ours = Tree::parse(&text, false).ok().map(|tree| tree.to_value());
        prop_assert_eq!(ours, serde_json::from_str::<Value>(&text).ok());
    }
}
