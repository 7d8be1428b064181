//! Tests for scoring and for the results file format.

use super::*;

fn outcomes(tests: &[(&str, Outcome)]) -> Outcomes {
    tests.iter().map(|(name, outcome)| (name.to_string(), *outcome)).collect()
}

#[test]
fn score_counts_tests_that_kafka_always_passes() {
    use Outcome::{Failed, Passed, Skipped};
    let mut results = Results::new("a suite 1.0", "4.3.0");
    results.add_round(&outcomes(&[("flaky", Passed), ("good", Passed), ("lost", Passed), ("none", Skipped)]));
    results.add_round(&outcomes(&[("flaky", Failed), ("good", Passed), ("lost", Passed), ("none", Skipped)]));
    results.set("abc", &outcomes(&[("flaky", Failed), ("good", Passed), ("none", Skipped)]));

    assert_eq!(results.score(), Score { tests: 3, kafka: 2, tidemark: 1 });
    assert_eq!(results.differences().collect::<Vec<_>>(), ["lost"]);
    assert_eq!(Results::parse(&results.text()), Some(results));
}

#[test]
fn test_missing_from_a_kafka_round_does_not_count() {
    let mut results = Results::new("a suite 1.0", "4.3.0");
    results.add_round(&outcomes(&[]));
    results.add_round(&outcomes(&[("late", Outcome::Passed)]));
    assert_eq!(results.score(), Score { tests: 1, kafka: 0, tidemark: 0 });
}

#[test]
fn update_changes_only_its_tests_and_names_their_commit() {
    use Outcome::{Failed, Passed};
    let mut results = Results::new("a suite 1.0", "4.3.0");
    results.add_round(&outcomes(&[("fixed", Passed), ("other", Passed)]));
    results.set("abc", &outcomes(&[("fixed", Failed), ("other", Failed)]));
    results.update("def", &outcomes(&[("fixed", Passed), ("unknown", Passed)]));

    assert_eq!(results.differences().collect::<Vec<_>>(), ["other"]);
    assert_eq!(results.commits(), "abc; def for 1 of the tests");
    assert_eq!(Results::parse(&results.text()).as_ref(), Some(&results));
    results.set("ghi", &outcomes(&[]));
    assert_eq!(results.commits(), "ghi");
}
