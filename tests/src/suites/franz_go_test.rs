//! Tests for parsing `go test -v` output.

use super::*;

#[test]
fn each_subtest_has_its_own_outcome() {
    let output = "=== RUN   TestGroupETL\n    --- PASS: TestGroupETL/range (6.12s)\n    --- SKIP: TestGroupETL/range/848 (0.00s)\n";
    let actual = outcomes("TestGroupETL", &ProcessResult { success: false, output: output.to_string() });
    let expected = [
        ("TestGroupETL", Outcome::Failed),
        ("TestGroupETL/range", Outcome::Passed),
        ("TestGroupETL/range/848", Outcome::Skipped),
    ];
    assert_eq!(actual, Outcomes::from(expected.map(|(name, outcome)| (name.to_string(), outcome))));
}
