//! Tests for parsing the test runner's summary lines.

use super::*;

#[test]
fn reads_the_lines_of_the_test_runner() {
    let mut tally = Tally::default();
    tally.read("running 21 tests");
    tally.read(
        "test result: ok. 18 passed; 0 failed; 1 ignored; 0 measured; 2 filtered out; finished in 0.00s",
    );
    tally.read(
        "test result: FAILED. 3 passed; 2 failed; 0 ignored; 0 measured; 0 filtered out; finished in 1.25s",
    );
    tally.end_stage(true, 0);
    assert_eq!(tally.to_string(), "21 passed, 2 failed, 0 skipped");
}

#[test]
fn skipped_checks_do_not_count_as_passed() {
    let mut tally = Tally::default();
    tally.read("test result: ok. 5 passed; 0 failed; 0 ignored");
    tally.end_stage(true, 2);
    assert_eq!(tally.to_string(), "3 passed, 0 failed, 2 skipped");
    for (succeeded, skipped) in [(true, 1), (false, 0), (true, 0)] {
        let mut without_tests = Tally::default();
        without_tests.end_stage(succeeded, skipped);
        tally += without_tests;
    }
    assert_eq!(tally.to_string(), "4 passed, 1 failed, 3 skipped");
}
