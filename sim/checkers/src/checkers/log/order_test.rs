//! Tests that `order` reports a producer's batches that are out of order.

use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn later_send_at_earlier_offset_is_reported() {
    HistoryBuilder::topic(true).acked(1, &[1], 5).acked(1, &[2], 3).assert_violations(&["order"]);
}

#[test]
fn reordering_is_reported_when_earlier_send_is_acked_late() {
    HistoryBuilder::topic(true).acked(1, &[2], 3).acked(1, &[1], 5).assert_violations(&["order"]);
}

#[test]
fn different_producers_are_not_ordered() {
    HistoryBuilder::topic(true).acked(1, &[1], 5).acked(2, &[2], 3).assert_violations(&[]);
}

#[test]
fn order_resets_after_power_loss_in_page_cache_topic() {
    HistoryBuilder::topic(false).acked(1, &[1], 5).power_lost().acked(1, &[2], 3).assert_violations(&[]);
}
