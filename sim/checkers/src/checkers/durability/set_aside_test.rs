//! Tests which histories let a replica set committed records aside.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, TOPIC, in_sync};
use model::Offset;

fn history(is_durable: bool) -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(SetAside::default())).created(is_durable, 3).with_topic_id(TOPIC)
}

fn assert_reported(history: HistoryBuilder, is_violation: bool) {
    let event = Event::LeaderLacksCommitted { partition: T0, from: Offset(3), end: Offset(5) };
    history.event(event).assert_violations(if is_violation { &["set_aside"] } else { &[] });
}

#[test]
fn power_loss_is_a_cause_only_in_a_page_cache_topic() {
    assert_reported(history(false), true);
    assert_reported(history(false).power_lost(), false);
    assert_reported(history(true).power_lost(), true);
    assert_reported(history(true).note(Note::DiskLied { broker: 1 }), false);
}

#[test]
fn unclean_election_must_have_happened() {
    let led = || history(true).unclean().event(in_sync(1, &[1]));
    assert_reported(led(), true);
    assert_reported(led().event_of(2, in_sync(2, &[2])), false);
}
