//! Tests for parsing `go test -v` output.

use super::*;

#[test]
fn each_part_of_a_test_counts() {
    let said = "=== RUN   TestGroupETL\n    --- PASS: TestGroupETL/range (6.12s)\n    --- SKIP: TestGroupETL/range/848 (0.00s)\n";
    let told = outcomes("TestGroupETL", &Ended { well: false, said: said.to_string() });
    let expected = [
        ("TestGroupETL", Outcome::Failed),
        ("TestGroupETL/range", Outcome::Passed),
        ("TestGroupETL/range/848", Outcome::Skipped),
    ];
    assert_eq!(told, Outcomes::from(expected.map(|(name, outcome)| (name.to_string(), outcome))));
}
