//! Tests that `one_record` reports two records at one offset, and records that were never sent.

use super::OneRecord;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, in_sync};
use runtime::{Event, OfflineReason};

#[test]
fn offset_acked_for_two_records_is_reported() {
    HistoryBuilder::topic(true).acked(1, &[1], 0).acked(2, &[1], 0).assert_violations(&["one_record"]);
}

#[test]
fn record_differing_from_earlier_read_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], -1)
        .acked(1, &[2], -1)
        .read("c1", 0, &[(0, 1)], 1)
        .read("c2", 0, &[(0, 2)], 1)
        .assert_violations(&["one_record"]);
}

#[test]
fn record_that_was_never_sent_is_reported() {
    HistoryBuilder::topic(true).read("c1", 0, &[(0, 9)], 1).assert_violations(&["one_record"]);
}

#[test]
fn page_cache_topic_may_reuse_offsets_after_power_loss() {
    HistoryBuilder::topic(false).acked(1, &[1], 0).power_lost().acked(1, &[2], 0).assert_violations(&[]);
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .power_lost()
        .acked(1, &[2], 0)
        .assert_violations(&["one_record"]);
}

#[test]
fn deposed_leader_may_serve_lost_records() {
    let read_after_loss = || {
        let builder = HistoryBuilder::with(Checkers::only(OneRecord::default())).created(false, 2);
        let lost = builder.event(in_sync(0, &[1])).acked(1, &[1], 0).power_lost();
        lost.read("c1", 0, &[(0, 1)], 1)
    };
    read_after_loss().acked(2, &[1], 0).assert_violations(&[]);
    read_after_loss().acked(2, &[1], 0).acked(3, &[1], 0).assert_violations(&["one_record"]);
    // This also holds after the other replicas have reused the offset.
    read_after_loss().acked(2, &[1], 0).read("c1", 0, &[(0, 1)], 1).assert_violations(&[]);
}

#[test]
fn lost_record_may_first_be_seen_on_deposed_leader() {
    let stale_read = || {
        let builder = HistoryBuilder::with(Checkers::only(OneRecord::default())).created(false, 2);
        let lost = builder.event(in_sync(0, &[1])).acked(1, &[1], -1).power_lost();
        lost.acked(2, &[1], 0).read("c1", 0, &[(0, 1)], 1)
    };
    stale_read().assert_violations(&[]);
    stale_read().acked(3, &[1], 0).assert_violations(&["one_record"]);
}

#[test]
fn disk_failure_may_lose_page_cache_like_power_loss() {
    let dir_failed = |durable, why| {
        let builder = HistoryBuilder::with(Checkers::only(OneRecord::default())).created(durable, 2);
        builder.event(in_sync(0, &[1])).acked(1, &[1], 0).event(Event::Fenced(why)).acked(2, &[1], 0)
    };
    dir_failed(false, OfflineReason::SyncFailed).assert_violations(&[]);
    dir_failed(false, OfflineReason::WriteFailed).assert_violations(&[]);
    dir_failed(false, OfflineReason::Displaced).assert_violations(&["one_record"]);
    dir_failed(true, OfflineReason::SyncFailed).assert_violations(&["one_record"]);
}
