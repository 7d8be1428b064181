//! Tests that `order` reports a producer's batches that are out of order.

use crate::checkers::support::history_builder::HistoryBuilder;

#[test]
fn a_later_send_at_an_earlier_offset_is_noticed() {
    HistoryBuilder::topic(true).acked(1, &[1], 5).acked(1, &[2], 3).fires(&["order"]);
}

#[test]
fn an_earlier_send_acknowledged_late_is_compared_too() {
    HistoryBuilder::topic(true).acked(1, &[2], 3).acked(1, &[1], 5).fires(&["order"]);
}

#[test]
fn two_producers_owe_each_other_nothing() {
    HistoryBuilder::topic(true).acked(1, &[1], 5).acked(2, &[2], 3).fires(&[]);
}

#[test]
fn a_power_cut_of_a_page_cache_topic_begins_anew() {
    HistoryBuilder::topic(false).acked(1, &[1], 5).power_lost().acked(1, &[2], 3).fires(&[]);
}
