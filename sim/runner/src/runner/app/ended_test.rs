//! Tests the comparison of two failures.

use super::signature;

#[test]
fn failures_differ_by_their_words_and_not_by_their_numbers() {
    for (one, other, are_equal) in [
        ("RuntimeError: the breaker is open", "AssertionError: a count is wrong", false),
        ("missing ['o-1', 'o-2']", "retrying\nmissing ['o-7']\n%6|1.5|FAIL|rdkafka| Disconnected", true),
        ("FAILED t.py::test_a\n1 failed in 2s", "FAILED t.py::test_b\n1 failed in 2s", false),
        ("no file tidemark-sim-abc/x", "no file tidemark-sim-def/x", true),
    ] {
        assert_eq!(signature(one) == signature(other), are_equal, "{one}");
    }
}
