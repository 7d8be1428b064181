//! Tests that `majority_progress` reports a step that timed out.

use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Finding, Seen};

#[test]
fn step_that_timed_out_is_reported() {
    let finding =
        Finding::NoProgress { healthy: &[1, 2], limit_ms: 45_000, what: "no metadata was committed" };
    HistoryBuilder::topic(true).seen(&Seen::Liveness(&finding)).assert_violations(&["majority_progress"]);
}
