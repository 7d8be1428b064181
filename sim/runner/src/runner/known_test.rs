//! Tests which entries `scenarios/known` accepts, and which runs an entry matches.

use super::*;
use crate::runner::distribution;
use crate::runner::one::{SeedResult, panicked};
use sim_checkers::checkers::Violation;
use sim_harness::counts::{self, Category};

const CAUSE: &str = "// Cause: The coordinator removes\n//   a healthy member.\n";
const VIOLATION: &str = "// Violation: I23 (cluster_recovery): the heartbeats of * fail for 12 s\n";
const CONDITION: &str = "// Condition: /name = slow_disk\n";

pub(in crate::runner) fn scenario() -> Scenario {
    distribution("slow_disk").unwrap().sample(1)
}

fn read(headers: &[&str]) -> Result<KnownCauses, String> {
    let dir = tempfile::tempdir().unwrap();
    for (index, header) in headers.iter().enumerate() {
        let text = format!("{header}{}", scenario().to_json());
        std::fs::write(dir.path().join(format!("entry{index}.json")), text).unwrap();
    }
    KnownCauses::read(dir.path())
}

/// One entry, which matches [`listed`] in the scenario `slow_disk`.
pub(in crate::runner) fn known() -> KnownCauses {
    read(&[&[CAUSE, VIOLATION, CONDITION].concat()]).unwrap()
}

fn stuck(what: &str) -> Violation {
    Violation { invariant: "I23".into(), checker: "cluster_recovery".into(), time: 0, what: what.into() }
}

pub(in crate::runner) fn listed() -> Violation {
    stuck("the heartbeats of member-a fail for 7 s")
}

pub(in crate::runner) fn run(violations: &[Violation]) -> CountedResult {
    SeedResult { violations: violations.to_vec(), ..SeedResult::empty("slow_disk".into(), 1) }.into()
}

fn is_known(known: &KnownCauses, violations: &[Violation]) -> bool {
    known.mark(Some(&scenario()), &mut run(violations)).is_some()
}

#[test]
fn entries_of_the_project_are_valid() {
    KnownCauses::of_project().unwrap();
}

#[test]
fn matching_run_is_named_with_its_cause_and_has_not_failed() {
    let mut run = run(&[listed()]);
    assert!(run.has_failed());
    let lines = known().mark(Some(&scenario()), &mut run).unwrap();
    assert_eq!(lines, "KNOWN slow_disk seed 1: entry0\n  cause: The coordinator removes a healthy member.");
    assert!(!run.has_failed());
}

#[test]
fn other_failures_of_the_same_invariant_do_not_match() {
    let known = known();
    for what in [
        "broker 1 did not shut down",
        "the heartbeats of member-a fail",
        "the heartbeats of member-a fail for 7 s and then stop",
        "the heartbeats of two members fail for 7 s",
        "the heartbeats of member-a fail for 7 ms",
    ] {
        assert!(!is_known(&known, &[stuck(what)]), "{what}");
    }
    assert!(!is_known(&known, &[Violation { checker: "idle_logs".into(), ..listed() }]));
    assert!(!is_known(&known, &[]));
}

#[test]
fn run_with_a_further_violation_does_not_match() {
    let lost = Violation { invariant: "I1".into(), checker: "acked_durable".into(), ..listed() };
    assert!(is_known(&known(), &[listed(), listed()]));
    for further in [lost, panicked(listed().what), stuck("broker 1 did not shut down")] {
        assert!(!is_known(&known(), &[listed(), further]));
    }
}

#[test]
fn run_must_meet_every_condition() {
    let mut scenario = scenario();
    scenario.duration_ms = 5000;
    scenario.brokers.configs.insert("replica.lag.time.max.ms".into(), "900".into());
    scenario.settings.quiet_for_ms = 5;
    for (condition, holds) in [
        ("/duration_ms >= 5000", true),
        ("/duration_ms >= 5001", false),
        ("/knobs/configs/replica.lag.time.max.ms <= 900", true),
        ("/knobs/configs/replica.lag.time.max.ms <= 899", false),
        ("/settings/quiet_for_ms = 5", true),
        ("/knobs/configs/no.such.config <= 900", false),
        ("/name = swarm", false),
        ("faults_fired/kill >= 2", true),
        ("faults_fired/kill/voted >= 2", false),
        ("faults_fired/wipe = 0", true),
    ] {
        let known = read(&[&format!("{CAUSE}{VIOLATION}{CONDITION}// Condition: {condition}\n")]).unwrap();
        let mut run = run(&[listed()]);
        for name in ["kill/time", "kill/voted"] {
            run.counts.add(Category::FaultsFired, name, 1);
        }
        assert_eq!(known.mark(Some(&scenario), &mut run).is_some(), holds, "{condition}");
    }
}

#[test]
fn failure_that_may_affect_records_cannot_be_listed() {
    for violation in [
        "I1 (acked_durable): a record is missing",
        "I3 (acked_offset): a record has two offsets",
        "I4 (order): two records are swapped",
        "I17 (committed_offsets): an offset is missing",
        "I60 (committed_reads): an aborted record was read",
        "I70 (authorization): a fetch was permitted",
        "I23 (cluster_recovery): read-back 1 did not finish within 60 s: t0-0 has no leader",
        "I23 (cluster_recovery): the share group makes no progress: offset 3 is not delivered",
        "panic (panic): the process died",
        "model (model): a check failed",
    ] {
        let error = read(&[&format!("{CAUSE}// Violation: {violation}\n{CONDITION}")]).unwrap_err();
        assert!(error.contains("cannot be a known cause"), "{error}");
    }
    let header = format!("{CAUSE}// Violation: I23 (cluster_recovery): * 1 did not finish\n{CONDITION}");
    let known = read(&[&header]).unwrap();
    assert!(is_known(&known, &[stuck("step 1 did not finish")]));
    assert!(!is_known(&known, &[stuck("read-back 1 did not finish")]));
}

#[test]
fn every_allowed_checker_exists() {
    let rules = counts::rules();
    for checker in pattern::ALLOWED_CHECKERS {
        assert!(rules.iter().any(|rule| rule.starts_with(&format!("{checker}/"))), "{checker}");
    }
}

#[test]
fn incomplete_or_wide_entry_is_rejected() {
    for (lines, expected) in [
        (["", VIOLATION, CONDITION], "an entry needs"),
        ([CAUSE, "", CONDITION], "an entry needs"),
        ([CAUSE, VIOLATION, ""], "an entry needs"),
        ([CAUSE, VIOLATION, "// Conditon: /name = a\n"], "is not the Cause"),
        ([CAUSE, VIOLATION, "// Condition: fault/kill >= 1\n"], "expected a condition"),
        ([CAUSE, VIOLATION, "// Condition: /seed > 1\n"], "expected a condition"),
        ([CAUSE, "// Violation: I23\n", CONDITION], "expected INVARIANT"),
        ([CAUSE, "// Violation: I23 (cluster_recovery): *\n", CONDITION], "too many words"),
        ([CAUSE, "// Violation: I23 (cluster_recovery): a * b * c * d\n", CONDITION], "too many words"),
    ] {
        let error = read(&[&lines.concat()]).unwrap_err();
        assert!(error.contains("entry0.json: ") && error.contains(expected), "{error}");
    }
}

#[test]
fn folder_holds_at_most_five_entries() {
    let header = [CAUSE, VIOLATION, CONDITION].concat();
    assert_eq!(read(&[header.as_str(); 5]).unwrap().entries().len(), 5);
    assert!(read(&[header.as_str(); 6]).unwrap_err().contains("has 6 entries, and the limit is 5"));
}

#[test]
fn entry_whose_scenario_passes_or_fails_differently_is_outdated() {
    let known = known();
    let entry = &known.entries()[0];
    assert_eq!(entry.status(&run(&[listed()])), Status::ShowsCause);
    assert_eq!(entry.status(&run(&[stuck("broker 1 did not shut down")])), Status::FailsDifferently);
    let line = entry.describe(&entry.status(&run(&[])));
    assert!(line.starts_with("scenarios/known/entry0.json no longer fails."), "{line}");
}
