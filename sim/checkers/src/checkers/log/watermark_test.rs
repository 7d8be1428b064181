//! Tests that `watermark` reports a decreasing high watermark and records beyond it, in histories and in
//! events.

use super::Watermark;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, high_watermark, in_sync, synced};
use crate::history::{Call, Note, Reply, Step};
use model::Offset;
use runtime::Event;

#[test]
fn record_beyond_high_watermark_is_reported() {
    HistoryBuilder::topic(true)
        .acked(1, &[1], 0)
        .read("c1", 0, &[(0, 1)], 0)
        .assert_violations(&["watermark"]);
}

#[test]
fn decreasing_high_watermark_is_reported() {
    HistoryBuilder::topic(true).read("c1", 0, &[], 5).read("c1", 0, &[], 4).assert_violations(&["watermark"]);
    HistoryBuilder::topic(true)
        .read("c1", 0, &[], 5)
        .power_lost()
        .read("c1", 0, &[], 4)
        .assert_violations(&["watermark"]);
}

#[test]
fn clients_and_eras_are_tracked_separately() {
    HistoryBuilder::topic(true).read("c1", 0, &[], 5).read("c2", 0, &[], 4).assert_violations(&[]);
    HistoryBuilder::topic(false)
        .read("c1", 0, &[], 5)
        .power_lost()
        .read("c1", 0, &[], 4)
        .assert_violations(&[]);
}

#[test]
fn serving_beyond_own_high_watermark_is_reported() {
    let served =
        |to, hw| Event::Served { partition: T0, from: Offset(0), to: Offset(to), high_watermark: Offset(hw) };
    let base = || HistoryBuilder::topic(true).event(synced(9)).event(high_watermark(5));
    base().event(served(5, 5)).assert_violations(&[]);
    base().event(served(6, 5)).assert_violations(&["watermark"]);
    base().event(served(6, 6)).assert_violations(&["watermark"]);
    base().event(high_watermark(4)).assert_violations(&["watermark"]);
}

#[test]
fn only_a_remote_read_shortly_after_a_truncation_has_the_earlier_high_watermark() {
    let served = Event::Served { partition: T0, from: Offset(0), to: Offset(1), high_watermark: Offset(5) };
    for (tiered, seconds, expected) in
        [("t", 0, &[][..]), ("t", 60, &["watermark"]), ("other", 0, &["watermark"])]
    {
        HistoryBuilder::with(Checkers::only(Watermark::default()))
            .created(true, 3)
            .unclean()
            .under(|run| _ = run.tiered_topics.insert(tiered.into()))
            .event(high_watermark(5))
            .event(Event::Truncated { partition: T0, end: model::LogEnd(Offset(2)) })
            .later(seconds)
            .event(served.clone())
            .assert_violations(expected);
    }
}

#[test]
fn remote_read_that_ends_after_a_removal_does_not_bind_the_next_replica() {
    let served = Event::Served { partition: T0, from: Offset(0), to: Offset(1), high_watermark: Offset(5) };
    for (tiered, expected) in [("t", &[][..]), ("other", &["watermark"])] {
        HistoryBuilder::with(Checkers::only(Watermark::default()))
            .created(true, 3)
            .under(|run| _ = run.tiered_topics.insert(tiered.into()))
            .event(Event::Left { partition: T0 })
            .event(served.clone())
            .event(high_watermark(2))
            .assert_violations(expected);
    }
}

#[test]
fn follower_high_watermark_may_decrease_after_leader_loses_page_cache() {
    let goes_back = |durable, power_lost| {
        let mut builder = HistoryBuilder::with(Checkers::only(Watermark::default())).created(durable, 2);
        builder = builder.event(in_sync(0, &[1])).event_of(2, high_watermark(5));
        if power_lost {
            builder = builder.note(Note::PowerLost { broker: 1 });
        }
        builder.event_of(2, high_watermark(4))
    };
    goes_back(false, true).assert_violations(&[]);
    goes_back(false, false).assert_violations(&["watermark"]);
    goes_back(true, true).assert_violations(&["watermark"]);
}

#[test]
fn high_watermark_may_decrease_after_reassignment() {
    let call = Call::MovePartition { topic: "t".into(), partition: 0, brokers: None };
    let moved =
        HistoryBuilder::topic(true).read("c1", 0, &[], 5).done("v1", call, Step::Ok { reply: Reply::Done });
    moved.read("c1", 0, &[], 4).assert_violations(&[]);
}
