//! Tests of merging result files.

use super::*;
use crate::runner::one::{SeedResult, panicked};

fn line(seed: u64, fails: bool) -> String {
    let violations = fails.then(|| panicked("boom".into())).into_iter().collect();
    let result = SeedResult { violations, cpu_nanos: 2_000_000_000, ..SeedResult::empty(SWARM.into(), seed) };
    serde_json::to_string(&result).unwrap() + "\n"
}

fn merged(texts: &[String]) -> Result<(Tally, Vec<String>), String> {
    combine(&texts.iter().enumerate().map(|(n, text)| (format!("f{n}"), text.clone())).collect::<Vec<_>>())
}

#[test]
fn runs_are_summed_once_and_a_failure_fails_the_merge() {
    let (tally, warnings) =
        merged(&[line(0, false) + &line(1, true), line(1, true) + &line(2, false)]).unwrap();
    assert_eq!(tally.to_string(), "3 runs (3 swarm), 0.0 simulated hours in 6 CPU s, 1 failed");
    assert!(warnings[0].starts_with("f1: 1 runs were already counted"));
    assert_eq!(tally.verdict(), Err("1 of 3 runs failed".into()));
}

#[test]
fn run_with_a_known_cause_is_counted_and_does_not_fail_the_merge() {
    let known = line(1, true).replacen('{', r#"{"known":"entry","#, 1);
    let (tally, _) = merged(&[line(0, false) + &known]).unwrap();
    assert!(tally.to_string().ends_with("0 failed, and 1 more with a known cause"), "{tally}");
    assert_eq!(tally.verdict(), Ok(()));
}

#[test]
fn file_of_a_killed_hunt_or_from_another_editor_is_read() {
    let text = format!("\u{feff}{}\r\n{}", line(0, false).replace('\n', "\r\n"), &line(1, false)[..20]);
    let (tally, warnings) = merged(&[text]).unwrap();
    assert_eq!((tally.runs, warnings), (1, vec!["f0: the last line is incomplete".to_owned()]));
}

#[test]
fn empty_or_foreign_file_is_an_error() {
    assert_eq!(
        merged(&[String::new(), line(1, true)]).unwrap().0.verdict().unwrap_err(),
        "f0 has no results; 1 of 1 runs failed"
    );
    let cut = line(0, false) + line(1, true).trim_end().strip_suffix('}').unwrap();
    assert!(merged(&[cut]).unwrap().0.verdict().unwrap_err().contains("is of a failed run"));
    assert!(merged(&[line(0, false) + "{}\n"]).unwrap_err().starts_with("f0:2: not the result of a run"));
}
