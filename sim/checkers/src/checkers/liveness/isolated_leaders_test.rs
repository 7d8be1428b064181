//! Tests that `isolated_leaders` reports a leader that goes on without a majority or without its healthy
//! followers.

use super::IsolatedLeaders;
use crate::checkers::support::history_builder::{HistoryBuilder, T0, in_sync};
use crate::checkers::{Checkers, Finding, Seen};
use model::LeaderEpoch;

const ACKNOWLEDGED: Finding<'_> =
    Finding::Acknowledged { broker: 1, partition: T0, request: "a produce", healthy: &[3, 4, 5] };

fn history() -> HistoryBuilder {
    HistoryBuilder::with(Checkers::only(IsolatedLeaders::default()))
}

#[test]
fn quorum_leader_without_majority_is_reported() {
    let finding = Finding::StillLeads { broker: 1, epoch: LeaderEpoch(4), for_ms: 18_000 };
    history().seen(&Seen::Liveness(&finding)).assert_violations(&["isolated_leaders"]);
}

#[test]
fn acknowledgement_without_healthy_isr_member_is_reported() {
    history()
        .event(in_sync(0, &[1, 3]))
        .seen(&Seen::Liveness(&ACKNOWLEDGED))
        .assert_violations(&["isolated_leaders"]);
}

#[test]
fn leader_whose_whole_isr_is_cut_off_may_acknowledge() {
    let shrunk = history().event(in_sync(0, &[1, 2, 3])).event(in_sync(0, &[1, 2]));
    shrunk.seen(&Seen::Liveness(&ACKNOWLEDGED)).assert_violations(&[]);
}
