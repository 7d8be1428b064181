//! Schemas that would make protox or prost-reflect panic, overflow the stack or take too long.

use base64::Engine;

use super::*;
use crate::protobuf::fixture_test::*;
use crate::protobuf::wire::{Item, write_field};

const OPTION: &str =
    "import 'google/protobuf/descriptor.proto'; message T { optional T t = 1; optional int32 n = 2; }
    extend google.protobuf.FileOptions { optional T t = 5000; }";

#[track_caller]
fn assert_rejected(text: &str, reason: &str) {
    let error = rejection(text, &[]);
    assert!(error.contains(reason), "{error}");
}

#[test]
fn deep_nesting_is_rejected_before_parsing() {
    assert_rejected(&"message M {".repeat(50_000), "levels of nesting");
    assert_rejected(&format!("{OPTION} option (t) = {{ {} }};", "t <".repeat(50_000)), "levels of nesting");
    assert_rejected(&format!("{OPTION} option (t){}.n = 1;", ".t".repeat(50_000)), "dots in a name");
    assert_rejected(&"message M { /* } */ // }\n option a = '}';".repeat(100), "levels of nesting");
}

#[test]
fn deepest_accepted_nesting_has_stable_forms() {
    assert_stable(&parse(&format!(
        "{}{}",
        "message M {".repeat(MAX_NESTING - 1),
        "}".repeat(MAX_NESTING - 1)
    )));
    assert_stable(&parse(&format!("{OPTION} option (t){}.n = 1;", ".t".repeat(MAX_NESTING - 1))));
}

#[test]
fn deep_descriptor_is_rejected() {
    for depth in [98, 1000] {
        let mut bytes = Vec::new();
        for number in std::iter::repeat_n(3, depth).chain([4]) {
            let inner = std::mem::take(&mut bytes);
            write_field(&mut bytes, number, Item::Bytes(&inner));
        }
        let error = rejection(&base64::engine::general_purpose::STANDARD.encode(bytes), &[]);
        assert!(error.contains("levels of nesting") || error.contains("neither"), "{error}");
    }
}

#[test]
fn long_strings_and_comments_do_not_overflow_the_stack() {
    let long = "é€x".repeat(10_000) + &"x".repeat(100_000);
    let schema = parse(&format!(
        "/* {long} */ import 'confluent/meta.proto'; option java_package = '{long}';
        option (confluent.file_meta) = {{ doc: '{long}' }}; {}",
        " ".repeat(100_000)
    ));
    assert_eq!(schema.canonical().matches(&long).count(), 2);
}

#[test]
fn declarations_that_would_make_prost_reflect_panic_are_rejected() {
    assert_rejected(
        "message E { option map_entry = true; } message M { repeated E e = 1; }",
        "is a map entry",
    );
    assert_rejected(
        "package google.protobuf; option java_package = 1; message FileOptions { optional int32 java_package = 1; }",
        "is built in",
    );
    let twice =
        "extend google.protobuf.FileOptions { optional int32 u = 5000; } option (t).n = 1; option (u) = 1;";
    assert_rejected(&format!("{OPTION} {twice}"), "two extensions with the number 5000");
}

#[test]
fn declarations_that_would_take_quadratic_time_are_rejected() {
    let numbers = |count: usize| (1..=count).map(|n| n.to_string()).collect::<Vec<_>>().join(",");
    assert_rejected("message M { reserved 1 to 9, 9; }", "number 9 in two ranges");
    assert_rejected(&format!("message M {{ reserved {}; }}", numbers(MAX_RANGES + 1)), "ranges in one type");
    assert_rejected(&format!("message M {{ extensions {} [a = 1]; }}", numbers(9)), "share options");
    assert_rejected(&format!("message {} {{}}", "M".repeat(MAX_NAME_BYTES + 1)), "bytes in a name");
    assert_rejected(&format!("enum E {{ {} }}", "A=0;".repeat(MAX_DECLARATIONS)), "enum values");
    assert_rejected(&"import public 'a';".repeat(MAX_PUBLIC_IMPORTS + 1), "public imports");
}

#[test]
fn long_chain_of_imports_is_rejected() {
    let files: Vec<_> = (0..200).map(|n| (n.to_string(), format!("import '{}';", n + 1))).collect();
    let dependencies: Vec<_> = files.iter().map(|(name, text)| (name.as_str(), text.as_str())).collect();
    assert!(rejection("import '0';", &dependencies).contains("levels of imports"));
}
