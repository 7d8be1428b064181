//! Tests that a test in a target without tests is reported.

use super::*;

fn reported_lines(test: bool, doctest: bool) -> Vec<usize> {
    let target = serde_json::json!({"src_path": "/w/a/src/lib.rs", "test": test, "doctest": doctest});
    let metadata = serde_json::json!({"workspace_root": "/w", "packages": [{"targets": [target]}]});
    let text = "//! ```text\n//! ```\n/// ```\n/// ```\n#[test]\n".to_string();
    check(&metadata, &[File { path: "a/src/b/c.rs".to_string(), text }])
        .iter()
        .map(|found| found.line)
        .collect()
}

#[test]
fn only_tests_that_cargo_would_skip_are_reported() {
    assert!(reported_lines(true, true).is_empty());
    assert_eq!(reported_lines(true, false), [3]);
    assert_eq!(reported_lines(false, true), [5]);
}
