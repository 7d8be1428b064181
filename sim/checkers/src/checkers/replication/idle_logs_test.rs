//! Tests that `idle_logs` reports a leader that never commits its records.

use super::IdleLogs;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, high_watermark, recovered};
use crate::checkers::support::leaders::SHARE_STATE_TOPIC;
use crate::history::{Call, Note};
use model::{LeaderEpoch, LogEnd, Offset};
use runtime::Event;

/// Broker 1 leads, with a log that ends at 5, and commits up to `to`.
fn commits(to: i64) -> HistoryBuilder {
    let builder = HistoryBuilder::with(Checkers::only(IdleLogs::default())).created(true, 2);
    let leads = Event::BecameLeader { partition: T0, epoch: LeaderEpoch(1) };
    builder.event(recovered(0, 5)).event(leads).event(high_watermark(to))
}

#[test]
fn uncommitted_records_after_idle_phase_are_reported() {
    commits(5).note(Note::RestEnds).assert_violations(&[]);
    commits(4).note(Note::RestBegins).assert_violations(&[]);
    commits(4).note(Note::RestEnds).assert_violations(&["idle_logs"]);
}

#[test]
fn only_a_recent_append_of_a_coordinator_may_be_uncommitted() {
    for (topic, committed, seconds, expected) in [
        (SHARE_STATE_TOPIC, 5, 0, &[][..]),
        (SHARE_STATE_TOPIC, 5, 3, &["idle_logs"]),
        (SHARE_STATE_TOPIC, 4, 0, &["idle_logs"]),
        ("t", 5, 0, &["idle_logs"]),
    ] {
        let (epoch, base, end) = (LeaderEpoch(1), Offset(5), LogEnd(Offset(6)));
        commits(committed)
            .named(T0.topic, topic)
            .event(Event::Appended { partition: T0, epoch, base, end, crc: 0 })
            .later(seconds)
            .note(Note::RestEnds)
            .assert_violations(expected);
    }
}

#[test]
fn follower_high_watermark_may_lag() {
    commits(5).event_of(2, high_watermark(4)).note(Note::RestEnds).assert_violations(&[]);
}

#[test]
fn deleted_topic_is_not_checked() {
    let mut builder = commits(4);
    builder.begin("admin", Call::DeleteTopic { topic: "t".into() });
    builder.note(Note::RestEnds).assert_violations(&[]);
}
