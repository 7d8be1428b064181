//! Tests that `in_range` reports `OFFSET_OUT_OF_RANGE` only for committed offsets.

use crate::checkers::support::history_builder::{HistoryBuilder, fetch};
use crate::history::{Call, Step};

fn out_of_range(builder: HistoryBuilder, from: i64) -> HistoryBuilder {
    builder.done("c2", fetch(from), Step::Fail { error: "OffsetOutOfRange (1)".into() })
}

fn read() -> HistoryBuilder {
    HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0).read("c1", 0, &[(0, 1), (1, 2)], 3)
}

#[test]
fn out_of_range_for_committed_offset_is_reported() {
    out_of_range(read(), 3).assert_violations(&["in_range"]);
    out_of_range(read(), 0).assert_violations(&["in_range"]);
}

#[test]
fn out_of_range_for_unobserved_offset_passes() {
    out_of_range(read(), 4).assert_violations(&[]);
    out_of_range(HistoryBuilder::topic(true).acked(1, &[1, 2, 3], 0), 1).assert_violations(&[]);
}

#[test]
fn other_errors_are_ignored() {
    read()
        .done("c2", fetch(1), Step::Info { error: "NotLeaderOrFollower (6)".into() })
        .assert_violations(&[]);
}

#[test]
fn out_of_range_after_page_cache_loss_passes() {
    let page_cache =
        || HistoryBuilder::topic(false).acked(1, &[1, 2, 3], 0).read("c1", 0, &[(0, 1), (1, 2)], 3);
    out_of_range(page_cache(), 2).assert_violations(&["in_range"]);
    out_of_range(page_cache().power_lost(), 2).assert_violations(&[]);
}

#[test]
fn out_of_range_after_topic_deletion_passes() {
    let deleted =
        read().done("admin", Call::DeleteTopic { topic: "t".into() }, Step::Info { error: "?".into() });
    out_of_range(deleted, 1).assert_violations(&[]);
}
