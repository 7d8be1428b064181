//! An unexpected response is a violation, unless the history contradicts one of its assumptions.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::time::{MILLISECOND, START};

fn faulty(kind: FaultKind) -> HistoryBuilder {
    HistoryBuilder::topic(true).fault(kind)
}

#[track_caller]
fn check(history: HistoryBuilder, assumptions: Assumptions, is_reported: bool) {
    let compared = Observation::Compared(assumptions, Some("a retry: offset 4 instead of 3".into()));
    history.audited(10, compared).assert_violations(if is_reported { &["responses"] } else { &[] });
}

#[test]
fn unexpected_response_is_reported_during_faults() {
    faulty(FaultKind::Network)
        .audited(10, Observation::Unexpected("404".into()))
        .assert_violations(&["responses"]);
    check(faulty(FaultKind::Process), Assumptions::default(), true);
}

#[test]
fn time_limit_applies_again_after_a_fault() {
    let timed = Assumptions { time_limit: true, ..Default::default() };
    let healed = || faulty(FaultKind::Delay).under(|run| run.faults.heal("Delay", START + MILLISECOND));
    check(healed().later(9), timed, false);
    check(healed().later(11), timed, true);
}

#[test]
fn assumption_is_suspended_only_by_its_own_cause() {
    let (none, delayed) = (Assumptions::default(), || faulty(FaultKind::Delay));
    let moved = |topic| delayed().elected(topic, 1, 1).elected(topic, 2, 2);
    check(moved("auditor"), Assumptions { same_leader: true, ..none }, false);
    check(moved("t"), Assumptions { same_leader: true, same_coordinators: true, ..none }, true);
    check(moved(OFFSETS_TOPIC), Assumptions { same_coordinators: true, ..none }, false);
    check(faulty(FaultKind::ClockJump), Assumptions { wall_clocks: true, ..none }, false);
    check(delayed(), Assumptions { wall_clocks: true, timeout_ms: Some(20), ..none }, true);
    check(delayed(), Assumptions { timeout_ms: Some(5), ..none }, false);
    check(delayed(), Assumptions { abandoned_at: Some(START), ..none }, false);
}

#[test]
fn disk_error_suspends_only_predictions_that_assume_no_reload() {
    let persisted = Assumptions { same_coordinators: true, ..Default::default() };
    let in_memory = Assumptions { no_reload: true, ..persisted };
    check(faulty(FaultKind::DiskError), in_memory, false);
    check(faulty(FaultKind::DiskError), persisted, true);
    check(faulty(FaultKind::Network), in_memory, true);
}
