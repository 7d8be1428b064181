//! Tests that `quorum_epochs` reports a decreasing epoch, in events or on disk, and a decreasing high
//! watermark.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;
use crate::checkers::{Checkers, Metadata};
use crate::history::Note;

fn starts(builder: HistoryBuilder, broker: i32, epoch: Option<i32>) -> HistoryBuilder {
    let metadata = Metadata { epoch: epoch.map(LeaderEpoch), ..Metadata::default() };
    builder.replayed(broker, &metadata)
}

fn voted(builder: HistoryBuilder, epoch: i32) -> HistoryBuilder {
    let event = Event::Voted { partition: METADATA, epoch: LeaderEpoch(epoch), candidate: BrokerId(2) };
    builder.event(event)
}

fn follows(builder: HistoryBuilder, epoch: i32) -> HistoryBuilder {
    let event = Event::BecameFollower { partition: METADATA, epoch: LeaderEpoch(epoch), leader: BrokerId(2) };
    builder.event(event)
}

fn leads(builder: HistoryBuilder, broker: i32, epoch: i32) -> HistoryBuilder {
    builder.event_of(broker, Event::BecameLeader { partition: METADATA, epoch: LeaderEpoch(epoch) })
}

/// Runs only this checker, so that high watermarks need no matching log.
fn only_epochs() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(QuorumEpochs::default()))
}

fn committed(builder: HistoryBuilder, broker: i32, to: i64) -> HistoryBuilder {
    builder.event_of(broker, Event::HighWatermark { partition: METADATA, to: Offset(to) })
}

#[test]
fn decreasing_epoch_is_reported() {
    let builder = || starts(only_epochs(), 1, Some(3));
    follows(voted(builder(), 3), 3).assert_violations(&[]);
    voted(builder(), 2).assert_violations(&["quorum_epochs"]);
    follows(follows(builder(), 5), 4).assert_violations(&["quorum_epochs"]);
    leads(voted(builder(), 5), 1, 4).assert_violations(&["quorum_epochs"]);
}

#[test]
fn epoch_lost_from_disk_is_reported() {
    let builder = || starts(only_epochs(), 1, Some(3));
    starts(voted(builder(), 5), 1, Some(5)).assert_violations(&[]);
    starts(voted(builder(), 5), 1, Some(4)).assert_violations(&["quorum_epochs"]);
    starts(follows(builder(), 5), 1, Some(3)).assert_violations(&["quorum_epochs"]);
    starts(builder(), 1, None).assert_violations(&["quorum_epochs"]);
}

#[test]
fn node_without_quorum_state_may_lose_epoch() {
    let builder = || starts(only_epochs(), 1, None);
    starts(follows(builder(), 5), 1, None).assert_violations(&[]);
    starts(follows(voted(builder(), 5), 6), 1, Some(5)).assert_violations(&["quorum_epochs"]);
    starts(voted(builder(), 5).note(Note::Wiped { broker: 1 }), 1, None).assert_violations(&[]);
}

#[test]
fn decreasing_leader_high_watermark_is_reported() {
    let first = || committed(leads(only_epochs(), 1, 1), 1, 7);
    committed(leads(first(), 2, 2), 2, 8).assert_violations(&[]);
    committed(leads(first(), 2, 2), 2, 6).assert_violations(&["quorum_epochs"]);
    committed(first(), 1, 6).assert_violations(&["quorum_epochs"]);
    // A follower may lag, and so may a leader that does not yet know that it was replaced.
    committed(first(), 3, 2).assert_violations(&[]);
    let both = committed(leads(leads(first(), 3, 2), 2, 3), 2, 9);
    committed(both, 3, 8).assert_violations(&[]);
}
