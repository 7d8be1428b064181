//! Tests that `one_leader` reports two leaders in one epoch, and decreasing epochs.

use super::OneLeader;
use crate::checkers::support::history_builder::{HistoryBuilder, T0};
use crate::checkers::{Checkers, Seen};
use ::runtime::Event;
use model::{LeaderEpoch, PartitionIndex, PartitionKey, TopicId, Uuid};

const QUORUM: PartitionKey = PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };

/// Makes each (broker, epoch) the leader in order, with a power loss before each.
#[track_caller]
fn lead(partition: PartitionKey, leaders: &[(i32, i32)], fires: &[&str]) {
    let mut builder = HistoryBuilder::with(Checkers::only(OneLeader::default()));
    for (broker, epoch) in leaders {
        let event = Event::BecameLeader { partition, epoch: LeaderEpoch(*epoch) };
        builder = builder.power_lost().seen(&Seen::Event { broker: *broker, event: &event });
    }
    builder.fires(fires);
}

#[test]
fn a_second_leader_of_an_epoch_is_noticed() {
    lead(T0, &[(1, 0), (2, 0)], &["one_leader"]);
    lead(QUORUM, &[(1, 3), (2, 3)], &["one_leader"]);
    lead(T0, &[(1, 0), (2, 1), (1, 2)], &[]);
}

#[test]
fn an_epoch_that_goes_back_is_noticed() {
    lead(T0, &[(1, 4), (1, 3)], &["one_leader"]);
    lead(QUORUM, &[(1, 4), (2, 5), (1, 3)], &["one_leader"]);
}

#[test]
fn an_election_may_be_won_late() {
    lead(QUORUM, &[(1, 4), (2, 3), (2, 5)], &[]);
}

#[test]
fn only_the_quorum_needs_an_epoch_for_each_start() {
    lead(T0, &[(1, 4), (1, 4)], &[]);
    lead(QUORUM, &[(1, 4), (1, 4)], &["one_leader"]);
}
