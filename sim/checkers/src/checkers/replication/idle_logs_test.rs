//! Tests that `idle_logs` reports a leader that never commits its records.

use super::IdleLogs;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, high_watermark, recovered};
use crate::checkers::{Checkers, Seen};
use crate::history::{Call, Note};
use model::LeaderEpoch;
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
fn follower_high_watermark_may_lag() {
    commits(5)
        .seen(&Seen::Event { broker: 2, event: &high_watermark(4) })
        .note(Note::RestEnds)
        .assert_violations(&[]);
}

#[test]
fn deleted_topic_is_not_checked() {
    let mut builder = commits(4);
    builder.begin("admin", Call::DeleteTopic { topic: "t".into() });
    builder.note(Note::RestEnds).assert_violations(&[]);
}
