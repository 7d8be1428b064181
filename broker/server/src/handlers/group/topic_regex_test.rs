//! Tests of the syntax and the limits of regular expressions.

use super::compile;

#[test]
fn expression_must_match_the_whole_name() {
    for (regex, name, expected) in [
        ("orders.*", "orders-eu", true),
        ("orders", "orders-eu", false),
        ("a|b", "ab", false),
        ("(^a.*)|(^b)", "a1", true),
        (r"\Qa.b\E\d+", "a.b12", true),
        (r"\Qa.b\E\d+", "axb12", false),
        (r"x\Q.", "x.", true),
        (r"\\Q", r"\Q", true),
    ] {
        assert_eq!(compile(regex).unwrap().is_match(name), expected, "{regex} on {name}");
    }
}

#[test]
fn malformed_and_oversized_expressions_are_rejected() {
    let nested = format!("{}a{}", "(".repeat(10_000), ")".repeat(10_000));
    for regex in ["[", "a)(b", "a\\", "(?=a)", r"(a)\1", "((a{1000}){1000}){1000}", &nested] {
        assert!(compile(regex).is_err(), "{regex}");
    }
}

#[test]
fn alternation_of_a_thousand_names_compiles() {
    let names: Vec<String> = (0..1000).map(|number| format!("orders-of-region-{number}")).collect();
    assert!(compile(&names.join("|")).unwrap().is_match("orders-of-region-999"));
}
