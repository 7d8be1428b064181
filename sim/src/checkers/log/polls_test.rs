//! Tests that `polls` reports gaps, rewinds and corrupt records.

use crate::checkers::support::history_builder::{HistoryBuilder, fetch};
use crate::history::{Reply, Step};

fn three() -> HistoryBuilder {
    HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0)
}

#[test]
fn contiguous_polls_pass() {
    three().read("c1", 0, &[(0, 1), (1, 2)], 3).read("c1", 2, &[(2, 3)], 3).assert_violations(&[]);
}

#[test]
fn gap_is_reported() {
    three().read("c1", 0, &[(0, 1), (2, 3)], 3).assert_violations(&["polls"]);
    three().read("c1", 0, &[(1, 2)], 3).assert_violations(&["polls"]);
}

#[test]
fn rewind_is_reported() {
    three().read("c1", 0, &[(0, 1), (1, 2)], 3).read("c1", 1, &[(1, 2)], 3).assert_violations(&["polls"]);
}

#[test]
fn new_assignment_may_start_at_any_offset() {
    let read = three().read("c1", 0, &[(0, 1), (1, 2)], 3);
    read.assigned("c1", 1, false).read("c1", 1, &[(1, 2)], 3).assert_violations(&[]);
}

#[test]
fn corrupt_records_are_reported() {
    let reply = Reply::Corrupt { from: 0, why: "CRC".into() };
    three().done("c1", fetch(0), Step::Ok { reply }).assert_violations(&["polls"]);
}
