//! Tests for parsing the output of librdkafka's test runner.

use super::*;

fn read(success: bool, output: &str) -> Vec<(String, Outcome)> {
    outcomes(&ProcessResult { success, output: output.to_string() }).into_iter().collect()
}

#[test]
fn test_without_reported_result_fails() {
    let output = "[0a     /  0.0s] ================= Running test 0a =================\n\
                [0a     /  0.1s] \u{1b}[32m================= Test 0a PASSED =================\u{1b}[0m\n\
                [0b     /  0.1s] ================= Running test 0b =================\n\
                [0c     /  0.1s] ================= Running test 0c =================\n\
                [0c     /  0.1s] ================= Test 0c SKIPPED =================\n";
    let expected = [("0a", Outcome::Passed), ("0b", Outcome::Failed), ("0c", Outcome::Skipped)];
    assert_eq!(read(false, output), expected.map(|(name, outcome)| (name.to_string(), outcome)));
}

#[test]
fn test_that_leaks_threads_fails() {
    let output = "= Running test 0a =\n= Test 0a PASSED =\n";
    assert_eq!(read(true, output), [("0a".to_string(), Outcome::Passed)]);
    assert_eq!(read(false, output), [("0a".to_string(), Outcome::Failed)]);
}
