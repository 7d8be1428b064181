//! Tests that `complete_leader` reports a leader that lacks committed records.

use super::CompleteLeader;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, in_sync};
use model::{LeaderEpoch, LogEnd, Offset};
use runtime::Event;

struct Fixture(HistoryBuilder);

impl Fixture {
    fn new(durable: bool) -> Fixture {
        Fixture(HistoryBuilder::with(Checkers::only(CompleteLeader::default())).created(durable, 3))
    }

    fn event(self, broker: i32, event: Event) -> Fixture {
        Fixture(self.0.event_of(broker, event))
    }

    fn recovers(self, broker: i32, end: i64) -> Fixture {
        let end = LogEnd(Offset(end));
        let (start, truncated_bytes, clean) = (Offset::ZERO, 0, true);
        self.event(
            broker,
            Event::Recovered { partition: T0, directory: Some(0), start, end, truncated_bytes, clean },
        )
    }

    fn truncate(self, broker: i32, end: i64) -> Fixture {
        self.event(broker, Event::Truncated { partition: T0, end: LogEnd(Offset(end)) })
    }

    fn leads(self, broker: i32, epoch: i32) -> Fixture {
        self.event(broker, Event::BecameLeader { partition: T0, epoch: LeaderEpoch(epoch) })
    }

    fn commits(self, broker: i32, to: i64) -> Fixture {
        self.event(broker, Event::HighWatermark { partition: T0, to: Offset(to) })
    }
}

#[test]
fn leader_missing_committed_records_is_reported() {
    let begun =
        |end| Fixture::new(true).recovers(1, 5).leads(1, 0).commits(1, 5).recovers(2, end).leads(2, 1);
    begun(4).0.assert_violations(&["complete_leader"]);
    begun(5).0.assert_violations(&[]);
    begun(6).0.assert_violations(&[]);
}

#[test]
fn stale_leader_may_lack_records_of_later_epoch() {
    let late =
        |epoch| Fixture::new(true).recovers(1, 5).leads(1, 4).commits(1, 5).recovers(2, 3).leads(2, epoch);
    late(3).0.assert_violations(&[]);
    late(5).0.assert_violations(&["complete_leader"]);
}

#[test]
fn truncation_lowers_tracked_log_end() {
    let begun =
        |end| Fixture::new(true).recovers(1, 5).leads(1, 0).commits(1, 5).recovers(2, 6).truncate(2, end);
    begun(4).leads(2, 1).0.assert_violations(&["complete_leader"]);
    begun(5).leads(2, 1).0.assert_violations(&[]);
}

#[test]
fn follower_high_watermark_is_ignored() {
    Fixture::new(true).recovers(1, 5).commits(1, 5).recovers(2, 4).leads(2, 1).0.assert_violations(&[]);
}

#[test]
fn power_loss_may_discard_last_page_cache_copy() {
    for (member, fires) in [(1, false), (2, true)] {
        let fixture =
            Fixture::new(false).recovers(1, 5).leads(1, 0).event(1, in_sync(0, &[member])).commits(1, 5);
        let expected: &[&str] = if fires { &["complete_leader"] } else { &[] };
        Fixture(fixture.0.power_lost()).recovers(2, 4).leads(2, 1).0.assert_violations(expected);
    }
}

#[test]
fn installed_snapshot_counts_up_to_its_end() {
    for (end, expected) in [(5, &[][..]), (4, &["complete_leader"])] {
        let installed = Event::SnapshotInstalled { partition: T0, end: Offset(end), epoch: LeaderEpoch(0) };
        let committed = Fixture::new(true).recovers(1, 5).leads(1, 0).commits(1, 5);
        committed.recovers(2, 0).event(2, installed).leads(2, 1).0.assert_violations(expected);
    }
}
