//! Tests that `one_leader` reports two leaders in one epoch, and decreasing epochs.

use super::OneLeader;
use crate::checkers::Checkers;
use crate::checkers::support::history_builder::{HistoryBuilder, T0};
use model::{LeaderEpoch, PartitionIndex, PartitionKey, TopicId, Uuid};
use runtime::Event;

const QUORUM: PartitionKey = PartitionKey { topic: TopicId(Uuid::METADATA_TOPIC), index: PartitionIndex(0) };

/// Makes each (broker, epoch) the leader in order, with a power loss before each.
#[track_caller]
fn lead(partition: PartitionKey, leaders: &[(i32, i32)], fires: &[&str]) {
    let mut builder = HistoryBuilder::with(Checkers::only(OneLeader::default()));
    for (broker, epoch) in leaders {
        let event = Event::BecameLeader { partition, epoch: LeaderEpoch(*epoch) };
        builder = builder.power_lost().event_of(*broker, event);
    }
    builder.assert_violations(fires);
}

#[test]
fn second_leader_in_epoch_is_reported() {
    lead(T0, &[(1, 0), (2, 0)], &["one_leader"]);
    lead(QUORUM, &[(1, 3), (2, 3)], &["one_leader"]);
    lead(T0, &[(1, 0), (2, 1), (1, 2)], &[]);
}

#[test]
fn decreasing_epoch_is_reported() {
    lead(T0, &[(1, 4), (1, 3)], &["one_leader"]);
    lead(QUORUM, &[(1, 4), (2, 5), (1, 3)], &["one_leader"]);
}

#[test]
fn broker_may_learn_of_election_late() {
    lead(QUORUM, &[(1, 4), (2, 3), (2, 5)], &[]);
}

#[test]
fn only_quorum_leader_needs_new_epoch_after_restart() {
    lead(T0, &[(1, 4), (1, 4)], &[]);
    lead(QUORUM, &[(1, 4), (1, 4)], &["one_leader"]);
}
