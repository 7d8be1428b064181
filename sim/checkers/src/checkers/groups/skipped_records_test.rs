//! Tests that `skipped_records` reports a group that resumes beyond the records it has read.

use crate::checkers::support::history_builder::{HistoryBuilder, commit};
use crate::history::{Reply, Step};

fn read() -> HistoryBuilder {
    let builder = HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0);
    let builder = builder.group_reads("m1", 1, -1, &[(0, 1), (1, 2)]);
    builder.done("m1", commit(1, 1), Step::Ok { reply: Reply::Done })
}

#[test]
fn rereading_records_passes() {
    read().group_reads("m2", 2, 1, &[(1, 2), (2, 3)]).assert_violations(&[]);
}

#[test]
fn skipped_record_is_reported() {
    let further = read().done("m1", commit(1, 3), Step::Ok { reply: Reply::Done });
    further.group_reads("m2", 2, 3, &[]).assert_violations(&["skipped_records"]);
}
