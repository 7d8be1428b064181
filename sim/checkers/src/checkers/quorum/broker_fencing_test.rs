//! Tests that `broker_fencing` reports the fencing of a live broker, but not of a dead or stopping one.

use crate::checkers::support::faults::FaultKind;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::history::Note;
use model::{BrokerEpoch, BrokerId};
use runtime::{Event, FencingReason};

fn serves_as(builder: HistoryBuilder, epoch: i64) -> HistoryBuilder {
    let event = Event::Started { broker: B1, epoch: BrokerEpoch(epoch) };
    builder.event(event)
}

fn serves(builder: HistoryBuilder) -> HistoryBuilder {
    serves_as(builder, 7)
}

fn fenced(builder: HistoryBuilder, sign: FencingReason) -> HistoryBuilder {
    let event = Event::BrokerFenced { broker: B1, epoch: BrokerEpoch(7), sign };
    builder.event_of(2, event)
}

/// Advances past the grace period and triggers the check.
fn after_grace_period(builder: HistoryBuilder) -> HistoryBuilder {
    builder.later(20).note(Note::Killed { broker: 3 })
}

#[test]
fn fencing_live_broker_is_reported() {
    for (calm, sign, fires) in [
        (true, FencingReason::Refused, &["broker_fencing"][..]),
        (true, FencingReason::Unanswered, &["broker_fencing"]),
        (true, FencingReason::Silent, &["broker_fencing"]),
        (false, FencingReason::Refused, &["broker_fencing"]),
        (false, FencingReason::Unanswered, &[]),
        (false, FencingReason::Silent, &[]),
    ] {
        after_grace_period(fenced(
            serves(HistoryBuilder::topic_in_scenario(true, calm)).fault(FaultKind::Network).later(5),
            sign,
        ))
        .assert_violations(fires);
    }
}

#[test]
fn fencing_dead_or_stopping_broker_passes() {
    let serving = || serves(HistoryBuilder::topic(true)).later(5);
    let dead = || serving().note(Note::Killed { broker: 1 });
    after_grace_period(fenced(dead(), FencingReason::Refused)).assert_violations(&[]);
    after_grace_period(fenced(serving(), FencingReason::Refused).later(3).note(Note::Stopped { broker: 1 }))
        .assert_violations(&[]);
    after_grace_period(fenced(serves_as(dead(), 8).later(5), FencingReason::Refused)).assert_violations(&[]);
    after_grace_period(fenced(serving().power_lost(), FencingReason::Silent)).assert_violations(&[]);
    after_grace_period(fenced(serves(dead()).later(5), FencingReason::Refused))
        .assert_violations(&["broker_fencing"]);
}

#[test]
fn only_the_broker_with_a_cut_link_may_be_fenced() {
    use crate::checkers::audits::Observation::LinkCut;
    for (cut, fires) in [(Some(1), &[][..]), (Some(3), &["broker_fencing"]), (None, &["broker_fencing"])] {
        let builder =
            serves(HistoryBuilder::topic_in_scenario(true, true)).audited(0, LinkCut(cut.map(BrokerId)));
        after_grace_period(fenced(builder, FencingReason::Unanswered)).assert_violations(fires);
    }
}

#[test]
fn missed_heartbeats_need_a_fault_that_can_delay_them() {
    let builder = serves(HistoryBuilder::topic_in_scenario(true, false)).fault(FaultKind::ClockJump);
    after_grace_period(fenced(builder, FencingReason::Silent)).assert_violations(&["broker_fencing"]);
}
