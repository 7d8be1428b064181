//! Tests that `acked_synced` reports records committed before the current incarnation has fsynced them.

use crate::checkers::support::history_builder::{HistoryBuilder, T0, acknowledged, high_watermark, synced};
use crate::history::Note;
use model::LeaderEpoch;
use runtime::Event;

const LEADS: Event = Event::BecameLeader { partition: T0, epoch: LeaderEpoch(0) };

#[test]
fn acknowledging_unsynced_records_is_reported() {
    HistoryBuilder::topic(true).event(synced(3)).event(acknowledged(2, 3)).assert_violations(&[]);
    HistoryBuilder::topic(true)
        .event(synced(3))
        .event(acknowledged(3, 4))
        .assert_violations(&["acked_synced"]);
    HistoryBuilder::topic(true)
        .event(LEADS)
        .event(synced(3))
        .event(high_watermark(4))
        .assert_violations(&["acked_synced"]);
}

#[test]
fn follower_high_watermark_may_exceed_synced_offset() {
    HistoryBuilder::topic(true).event(synced(3)).event(high_watermark(4)).assert_violations(&[]);
}

#[test]
fn fsyncs_of_earlier_incarnation_do_not_count() {
    HistoryBuilder::topic(true)
        .event(synced(3))
        .note(Note::Killed { broker: 1 })
        .event(LEADS)
        .event(high_watermark(3))
        .assert_violations(&["acked_synced"]);
}

#[test]
fn page_cache_topic_is_not_checked() {
    HistoryBuilder::topic(false).event(acknowledged(3, 4)).assert_violations(&[]);
}
