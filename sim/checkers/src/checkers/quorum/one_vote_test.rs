//! Tests that `one_vote` reports two votes in one epoch, even with a restart between them.

use crate::checkers::support::history_builder::{HistoryBuilder, T0};
use model::{BrokerId, LeaderEpoch};
use runtime::Event;

/// Broker 1 casts each (epoch, candidate) vote, with a power loss before each.
#[track_caller]
fn vote(votes: &[(i32, i32)], fires: &[&str]) {
    let mut builder = HistoryBuilder::topic(true);
    for (epoch, candidate) in votes {
        let (epoch, candidate) = (LeaderEpoch(*epoch), BrokerId(*candidate));
        let event = Event::Voted { partition: T0, epoch, candidate };
        builder = builder.power_lost().event(event);
    }
    builder.assert_violations(fires);
}

#[test]
fn second_vote_in_epoch_is_reported() {
    vote(&[(1, 2), (1, 3)], &["one_vote"]);
    vote(&[(1, 2), (2, 3), (1, 1)], &["one_vote"]);
}

#[test]
fn repeated_vote_and_votes_in_other_epochs_pass() {
    vote(&[(1, 2), (1, 2), (2, 3), (3, 2)], &[]);
}
