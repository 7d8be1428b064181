//! Tests for parsing the output of librdkafka's test runner.

use super::*;

fn read(success: bool, output: &str) -> Vec<(String, Outcome)> {
    outcomes(&ProcessResult { success, output: output.to_string() }).into_iter().collect()
}

#[test]
fn a_test_that_does_not_tell_of_its_end_has_failed() {
    let output = "[0a     /  0.0s] ================= Running test 0a =================\n\
                [0a     /  0.1s] \u{1b}[32m================= Test 0a PASSED =================\u{1b}[0m\n\
                [0b     /  0.1s] ================= Running test 0b =================\n\
                [0c     /  0.1s] ================= Running test 0c =================\n\
                [0c     /  0.1s] ================= Test 0c SKIPPED =================\n";
    let expected = [("0a", Outcome::Passed), ("0b", Outcome::Failed), ("0c", Outcome::Skipped)];
    assert_eq!(read(false, output), expected.map(|(name, outcome)| (name.to_string(), outcome)));
}

#[test]
fn a_test_that_leaves_threads_behind_has_failed() {
    let output = "= Running test 0a =\n= Test 0a PASSED =\n";
    assert_eq!(read(true, output), [("0a".to_string(), Outcome::Passed)]);
    assert_eq!(read(false, output), [("0a".to_string(), Outcome::Failed)]);
}
