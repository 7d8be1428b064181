//! Tests the comparison of two builds' features.

use super::*;

#[test]
fn further_crates_and_repeated_lines_are_no_violation() {
    let (first, second) = ("a v1|std\nb v1|\na v1|std (*)\n", "c v1|\nb v1|\n\na v1|std\n");
    assert_eq!(compare(first, second, "dependencies"), []);
}

#[test]
fn crate_with_a_further_feature_is_reported_once() {
    let violations = compare("a v1|alloc\na v1|alloc (*)\n", "a v1|alloc,std\n", "dependencies");
    assert_eq!(violations.len(), 1);
    assert!(violations[0].why.starts_with("a v1 would be compiled twice"), "{violations:?}");
    assert!(violations[0].why.contains("[alloc] and [alloc,std]"), "{violations:?}");
}
