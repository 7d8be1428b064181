//! Tests that `stable_leadership` reports leadership changes only during the idle phase.

use crate::checkers::quorum::committed::METADATA;
use crate::checkers::support::history_builder::{B1, HistoryBuilder};
use crate::history::Note;
use model::{BrokerId, LeaderEpoch};
use runtime::Event;

fn each() -> [Event; 4] {
    let (partition, epoch) = (METADATA, LeaderEpoch(7));
    [
        Event::Voted { partition, epoch, candidate: BrokerId(2) },
        Event::BecameFollower { partition, epoch, leader: BrokerId(2) },
        Event::BecameLeader { partition, epoch },
        Event::Resigned { partition, epoch },
    ]
}

#[test]
fn leadership_change_in_idle_phase_is_reported() {
    for event in each() {
        HistoryBuilder::topic(true)
            .note(Note::RestBegins)
            .event(event)
            .assert_violations(&["stable_leadership"]);
    }
}

#[test]
fn leadership_change_outside_idle_phase_passes() {
    for event in each() {
        HistoryBuilder::topic(true).event(event.clone()).note(Note::RestBegins).assert_violations(&[]);
        HistoryBuilder::topic(true)
            .note(Note::RestBegins)
            .note(Note::RestEnds)
            .event(event)
            .assert_violations(&[]);
    }
}

#[test]
fn leader_that_one_voter_has_replaced_is_reported() {
    let replaced = crate::checkers::audits::Observation::LeaderReplaced { leader: B1, voter: BrokerId(2) };
    HistoryBuilder::topic(true).audited(4_000, replaced).assert_violations(&["stable_leadership"]);
}
