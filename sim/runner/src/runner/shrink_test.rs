//! Tests how the shrinker compares failures and writes a regression's description.

use super::*;
use crate::runner::distribution;
use crate::runner::one::panicked;

fn violation(invariant: &str, checker: &str) -> Violation {
    Violation {
        invariant: invariant.into(),
        checker: checker.into(),
        time: 0,
        what: "b1 lost 3 of t-0".into(),
    }
}

fn task(invariant: Option<&str>, text: Option<&str>) -> Task {
    Task {
        dir: None,
        scenario: distribution("slow_disk").unwrap().sample(1),
        invariant: invariant.map(str::to_string),
        attempts: 1,
        minutes: 1.0,
        name: "slow".into(),
        description: text.map(str::to_string),
    }
}

fn ran(violations: &[Violation]) -> SeedResult {
    SeedResult { violations: violations.to_vec(), ..SeedResult::empty("slow_disk".into(), 1) }
}

#[test]
fn failures_match_by_invariant_and_checker() {
    let both = ran(&[violation("I1", "acked_durable"), violation("I19", "recovered")]);
    let broken = |invariant| broken(&task(invariant, None), &both).map(|broken| broken.to_string());
    assert_eq!(broken(None), Ok("I1 (acked_durable)".into()));
    assert_eq!(broken(Some("I19")), Ok("I19 (recovered)".into()));
    assert_eq!(broken(Some("recovered")), Ok("I19 (recovered)".into()));
    assert!(broken(Some("I2")).is_err());
    let first = FailureSignature::of(&both.violations[0]);
    assert!(first.is_in(&both));
    assert!(!first.is_in(&ran(&[violation("I1", "acked_synced")])));
    assert!(!first.is_in(&ran(&[])));
}

#[test]
fn expected_violations_are_not_shrink_targets() {
    let known = Scenario { expected: vec!["I1".into()], ..task(None, None).scenario };
    let task = Task { scenario: known, ..task(None, None) };
    let both = ran(&[violation("I1", "acked_durable"), violation("I19", "recovered")]);
    assert_eq!(broken(&task, &both).map(|broken| broken.to_string()), Ok("I19 (recovered)".into()));
    assert!(broken(&task, &ran(&[violation("I1", "acked_durable")])).is_err());
}

#[test]
fn panics_match_by_source_location() {
    let died = |at: &str, why: &str| {
        let what =
            format!("the process died (signal: 6 (SIGABRT)): thread 'shard' panicked at {at}: | {why}");
        FailureSignature::of(&panicked(what))
    };
    assert_eq!(died("broker/log/src/log.rs:10:5", "7 of 8"), died("broker/log/src/log.rs:10:5", "9 of 9"));
    assert_ne!(died("broker/log/src/log.rs:10:5", "7 of 8"), died("broker/log/src/log.rs:11:5", "7 of 8"));
    let hangs = |seconds: u32| FailureSignature::of(&panicked(format!("{HANGS}: more than {seconds} s")));
    assert_eq!(hangs(10), hangs(600));
    assert_ne!(hangs(10), died("broker/log/src/log.rs:10:5", "7 of 8"));
    assert_eq!(hangs(10).to_string(), "panic (panic) at hangs");
}

#[test]
fn description_is_wrapped_in_comment_lines() {
    let long = "A name that was never synced is gone. ".repeat(9);
    let text =
        description(&task(None, Some(&long)), &violation("I1", "acked_durable"), "from much to little");
    assert!(text.lines().all(|line| line.starts_with("// ") && line.len() <= COLUMNS));
    assert!(text.lines().count() > 3);
    let text = text.replace("\n// ", " ");
    assert!(text.contains("(I1, checker acked_durable.)"));
    assert!(text.contains("Found by slow_disk, seed 1, and shrunk from much to little."));
    let default_text = description(&task(None, None), &violation("I1", "acked_durable"), "");
    assert!(default_text.starts_with("// b1 lost 3 of t-0 "));
}

#[test]
fn regression_name_must_be_new_and_plain() {
    assert!(regression_path("sealed_indexes_not_fsynced").is_err());
    for name in ["", "../elsewhere", "a b", "a.json"] {
        assert!(regression_path(name).is_err(), "{name}");
    }
    assert!(regression_path("found_today").is_ok());
}
