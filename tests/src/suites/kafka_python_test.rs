//! Tests for parsing pytest output.

use super::*;

#[test]
fn last_reported_outcome_wins() {
    let output = "test/integration/test_a.py::test_b[gzip] PASSED [ 10%]\ntest/integration/test_a.py::test_c PASSED [ 20%]\n\
                test/integration/test_a.py::test_c ERROR [ 20%]\nFAILED test/integration/test_a.py::test_b[gzip] - no\n";
    let actual = outcomes(&ProcessResult { success: false, output: output.to_string() });
    let expected = [("test_b[gzip]", Outcome::Passed), ("test_c", Outcome::Failed)];
    assert_eq!(actual, Outcomes::from(expected.map(|(name, outcome)| (name.to_string(), outcome))));
}
