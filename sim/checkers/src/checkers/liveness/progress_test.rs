//! Tests that a timeout is reported under the name of its wait.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn step_that_timed_out_is_reported() {
    let finding =
        Finding::NoProgress { healthy: &[1, 2], limit_ms: 45_000, what: "no metadata was committed" };
    HistoryBuilder::topic(true).seen(&Seen::Liveness(&finding)).assert_violations(&["majority_progress"]);
}

#[test]
fn overdue_work_is_reported() {
    let overdue = Observation::Overdue("the abandoned group g is Stable".into());
    HistoryBuilder::topic(true).audited(60_000, overdue).assert_violations(&["periodic_work"]);
}
