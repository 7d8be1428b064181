//! Tests that `polls` reports gaps, rewinds and corrupt records.

use crate::checkers::support::history_builder::{HistoryBuilder, fetch};
use crate::history::{Call, OUT_OF_RANGE, Reply, Step};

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

/// Three records, of which DeleteRecords may have deleted the first.
fn first_deleted() -> HistoryBuilder {
    let delete = Call::DeleteRecords { topic: "t".into(), partition: 0, to: 1 };
    three().done("d1", delete, Step::Info { error: "timeout".into() })
}

#[test]
fn position_may_be_out_of_range_only_below_a_permitted_log_start() {
    for (from, violations) in [(0, &[][..]), (1, &["polls"])] {
        let reply = Reply::Corrupt { from, why: OUT_OF_RANGE.into() };
        first_deleted().done("r1", fetch(from), Step::Ok { reply }).assert_violations(violations);
    }
}
