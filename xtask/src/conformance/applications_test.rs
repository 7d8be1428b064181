//! Tests the selection of cases and seeds, and the results that the checks accept.

use super::checks::{Run, find_mistake, pass_all};
use super::*;
use std::time::Duration;

fn run_of(passed: bool, output: &str) -> Run {
    Run { passed, output: output.to_string(), elapsed: Duration::from_secs(25) }
}

#[test]
fn seed_range_includes_its_end_and_is_not_empty() {
    assert_eq!(parse_seeds("0-29"), Ok(0..=29));
    assert_eq!(parse_seeds("7"), Ok(7..=7));
    assert!(parse_seeds("3-2").is_err());
}

#[test]
fn every_filter_must_match_a_case() {
    let names = cases::select(&["acks".into()]).unwrap().into_iter().map(|case| case.name);
    assert_eq!(Vec::from_iter(names), ["mistake/acks-one", "fixed/acks-one"]);
    assert!(cases::select(&["acks".into(), "akcs".into()]).is_err());
}

#[test]
fn mistake_must_fail_its_own_check_within_a_minute() {
    let search = |failing, output| find_mistake(0, |seed| Ok(run_of(seed != failing, output)));
    assert_eq!(search(1, "wrong result: missing [3]").unwrap(), "seed 1 fails after 50.0 s");
    assert!(search(2, "wrong result: missing [3]").is_err());
    assert!(search(1, "the command timed out").is_err());
}

#[test]
fn correct_application_must_pass_every_seed() {
    assert!(pass_all(0..=2, |_| Ok(run_of(true, ""))).is_ok());
    assert!(pass_all(0..=2, |seed| Ok(run_of(seed != 1, ""))).unwrap_err().ends_with("failed: [1]"));
}
