//! Tests of the `paused_leaders` checker.

use super::*;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{B1, HistoryBuilder, T0, high_watermark};
use model::LogEnd;

/// Broker 1 leads, is paused, and appends offset 5 afterwards.
fn after_pause(is_replaced: bool) -> HistoryBuilder {
    let history = HistoryBuilder::with(Checkers::only(PausedLeaders::default()));
    let paused = history.elected("t", 1, 0).audited(0, Observation::Paused(B1)).later(2);
    let paused = if is_replaced { paused.elected("t", 2, 1) } else { paused };
    let (epoch, base, end) = (LeaderEpoch(0), Offset(5), LogEnd(Offset(6)));
    let appended = Event::Appended { partition: T0, epoch, base, end, crc: 0 };
    paused.audited(1000, Observation::Resumed(B1)).event(appended)
}

fn acknowledged(base: i64) -> Event {
    Event::Acknowledged { partition: T0, base: Offset(base), end: Offset(base + 1), acks: Acks::Leader }
}

#[test]
fn acknowledgement_of_a_replaced_leader_after_its_pause_is_reported() {
    after_pause(true).event(acknowledged(5)).assert_violations(&["paused_leaders"]);
    after_pause(false).event(acknowledged(5)).assert_violations(&[]);
}

#[test]
fn earlier_committed_and_much_later_records_may_be_acknowledged() {
    after_pause(true).event(acknowledged(4)).assert_violations(&[]);
    after_pause(true).event(high_watermark(6)).event(acknowledged(5)).assert_violations(&[]);
    after_pause(true).later(8).event(acknowledged(5)).assert_violations(&[]);
}
