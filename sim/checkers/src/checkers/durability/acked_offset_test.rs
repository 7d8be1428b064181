//! Tests that `acked_offset` reports duplicates and records at the wrong offset.

use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn record_at_other_than_acked_offset_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1, 2], 0)
        .read("c1", 3, &[(3, 2)], 4)
        .assert_violations(&["acked_offset"]);
}

#[test]
fn duplicate_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], -1)
        .read("c1", 0, &[(0, 1), (1, 1)], 2)
        .assert_violations(&["acked_offset"]);
}

#[test]
fn reading_same_offset_twice_passes() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .read("c1", 0, &[(0, 1)], 1)
        .read("c2", 0, &[(0, 1)], 1)
        .assert_violations(&[]);
}

#[test]
fn duplicate_is_reported_if_unclean_elections_are_enabled_but_none_has_happened() {
    HistoryBuilder::topic(true)
        .unclean()
        .acked(1, &[1], -1)
        .read("c1", 0, &[(0, 1), (1, 1)], 2)
        .assert_violations(&["acked_offset"]);
}
