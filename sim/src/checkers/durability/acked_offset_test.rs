//! Tests that `acked_offset` reports duplicates and records at the wrong offset.

use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn a_record_stored_elsewhere_than_acknowledged_is_noticed() {
    HistoryBuilder::topic(true).acked(1, &[1, 2], 0).read("c1", 3, &[(3, 2)], 4).fires(&["acked_offset"]);
}

#[test]
fn a_duplicate_is_noticed() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], -1)
        .read("c1", 0, &[(0, 1), (1, 1)], 2)
        .fires(&["acked_offset"]);
}

#[test]
fn the_same_place_twice_is_fine() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .read("c1", 0, &[(0, 1)], 1)
        .read("c2", 0, &[(0, 1)], 1)
        .fires(&[]);
}
