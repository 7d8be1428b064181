//! Tests that `passed_over` reports a group that resumes beyond the records it has read.

use crate::checkers::support::history_builder::{HistoryBuilder, commit};
use crate::history::{Reply, Step};

fn read() -> HistoryBuilder {
    let builder = HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0);
    let builder = builder.group_reads("m1", 1, -1, &[(0, 1), (1, 2)]);
    builder.done("m1", commit(1, 1), Step::Ok { reply: Reply::Done })
}

#[test]
fn to_read_something_again_is_fine() {
    read().group_reads("m2", 2, 1, &[(1, 2), (2, 3)]).fires(&[]);
}

#[test]
fn a_record_that_nobody_has_read_is_noticed() {
    let further = read().done("m1", commit(1, 3), Step::Ok { reply: Reply::Done });
    further.group_reads("m2", 2, 3, &[]).fires(&["passed_over"]);
}
