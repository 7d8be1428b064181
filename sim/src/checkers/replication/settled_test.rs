//! Tests that `settled` reports a leader that never commits its records.

use super::Settled;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, high_watermark, recovered};
use crate::checkers::{Checkers, Seen};
use crate::history::{Call, Note};
use ::runtime::Event;
use model::LeaderEpoch;

/// Broker 1 leads, with a log that ends at 5, and commits up to `to`.
fn commits(to: i64) -> HistoryBuilder {
    let builder = HistoryBuilder::with(Checkers::only(Settled::default())).created(true, 2);
    let leads = Event::BecameLeader { partition: T0, epoch: LeaderEpoch(1) };
    builder.event(recovered(0, 5)).event(leads).event(high_watermark(to))
}

#[test]
fn what_is_never_committed_is_noticed() {
    commits(5).note(Note::RestEnds).fires(&[]);
    commits(4).note(Note::RestBegins).fires(&[]);
    commits(4).note(Note::RestEnds).fires(&["settled"]);
}

#[test]
fn who_follows_may_know_less() {
    commits(5).seen(&Seen::Event { broker: 2, event: &high_watermark(4) }).note(Note::RestEnds).fires(&[]);
}

#[test]
fn nothing_is_expected_of_a_topic_that_is_deleted() {
    let mut builder = commits(4);
    builder.begin("admin", Call::DeleteTopic { topic: "t".into() });
    builder.note(Note::RestEnds).fires(&[]);
}
