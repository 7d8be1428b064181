//! Tests that `snapshot_below` reports a gap below the log start offset, and a leader that installs a
//! snapshot.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Checkers, Metadata, Snapshot};

fn only() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(SnapshotBelow::default()))
}

fn starts(start: i64, snapshots: &[i64]) -> HistoryBuilder {
    let snapshot = |end: &i64| Snapshot { end: Offset(*end), epoch: LeaderEpoch(1), records: Vec::new() };
    let snapshots = snapshots.iter().map(snapshot).collect();
    let metadata = Metadata { start: Offset(start), snapshots, ..Metadata::default() };
    only().replayed(1, &metadata)
}

#[test]
fn log_start_not_covered_by_snapshot_is_reported() {
    starts(0, &[]).assert_violations(&[]);
    starts(5, &[3, 5]).assert_violations(&[]);
    starts(5, &[9]).assert_violations(&[]);
    starts(5, &[]).assert_violations(&["snapshot_below"]);
    starts(5, &[3, 4]).assert_violations(&["snapshot_below"]);
}

#[test]
fn leader_installing_snapshot_is_reported() {
    let leads = || only().event(Event::BecameLeader { partition: METADATA, epoch: LeaderEpoch(2) });
    let installed =
        || Event::SnapshotInstalled { partition: METADATA, end: Offset(5), epoch: LeaderEpoch(1) };
    leads().event(installed()).assert_violations(&["snapshot_below"]);
    leads().note(Note::Killed { broker: 1 }).event(installed()).assert_violations(&[]);
    let resigned = Event::Resigned { partition: METADATA, epoch: LeaderEpoch(2) };
    leads().event(resigned).event(installed()).assert_violations(&[]);
    only().event(installed()).assert_violations(&[]);
}
