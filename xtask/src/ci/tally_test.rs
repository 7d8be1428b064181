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
    tally.end_stage(tally, true, 0);
    assert_eq!(tally.to_string(), "22 passed, 2 failed, 0 skipped");
}

#[test]
fn skipped_checks_do_not_count_as_passed() {
    let mut tally = Tally::default();
    tally.read("test result: ok. 5 passed; 0 failed; 0 ignored");
    tally.end_stage(Tally::default(), true, 2);
    assert_eq!(tally.to_string(), "3 passed, 0 failed, 2 skipped");
    tally.end_stage(tally, true, 1);
    tally.end_stage(tally, false, 0);
    assert_eq!(tally.to_string(), "3 passed, 1 failed, 3 skipped");
}

#[test]
fn summary_of_another_run_is_added() {
    let mut tally = Tally { passed: 1, failed: 0, skipped: 0 };
    assert!(tally.add_summary(&Tally { passed: 7, failed: 2, skipped: 1 }.to_string()));
    assert!(!tally.add_summary("7 passed, 0 failed"));
    assert_eq!(tally, Tally { passed: 8, failed: 2, skipped: 1 });
}
