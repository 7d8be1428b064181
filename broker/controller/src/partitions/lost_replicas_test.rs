//! Tests the leader, ISR and ELR after a broker reports a lost replica.

use super::*;
use crate::fixture::{Fixture, directory};
use crate::{AlterPartition, AlterPartitions, LeaderRecovery, Partition, ReplicaAssignment};
use model::PartitionIndex;

/// Brokers 1 to 3, and one partition on all of them with this `min.insync.replicas`, led by broker 1.
fn three_replicas(min_isr: i32) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let mut topic = fixture.topic("orders");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: vec![1, 2, 3] }];
    topic.configs = vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

fn partition(fixture: &Fixture) -> (PartitionKey, Partition) {
    let topic = fixture.image().topic_named("orders").unwrap();
    let key = topic.key(PartitionIndex(0));
    (key, Partition::clone(topic.partition(key.index).unwrap()))
}

/// Broker `id`'s report that its replica is lost.
fn report(fixture: &Fixture, id: i32) -> LoseReplicas {
    let (broker, epoch) = (BrokerId(id), fixture.epoch_of(id));
    LoseReplicas { broker, epoch, partitions: [partition(fixture).0].into() }
}

/// Reports broker `id`'s replica as lost while all other logs are open, and returns the result.
fn lose(fixture: &mut Fixture, id: i32) -> Result<(), Reason> {
    lose_with_open_logs(fixture, id, &Vec::from_iter((1..=3).filter(|other| *other != id)))
}

/// As `lose`, but only the brokers in `open` respond from an open log. If `id` is among them, it
/// responds that its log is closed.
fn lose_with_open_logs(fixture: &mut Fixture, id: i32, open: &[i32]) -> Result<(), Reason> {
    let request = report(fixture, id);
    let mut confirmed = fixture.controller.open_log_queries(&request);
    confirmed.retain(|query| open.contains(&query.broker.id.0));
    let decision = fixture.controller.lose_replicas(&request, &confirmed).unwrap();
    fixture.append(decision).remove(0).1.map_err(|rejection| rejection.reason)
}

/// The leader, the ISR, the ELR, and the leader's epoch.
fn state(fixture: &Fixture) -> (Option<i32>, Vec<i32>, Vec<i32>, i32) {
    let (_, partition) = partition(fixture);
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    let leader = partition.leader.map(|id| id.0);
    (leader, ids(&partition.isr), ids(&partition.elr), partition.leader_epoch.0)
}

#[test]
fn leader_with_lost_replica_is_replaced() {
    let mut fixture = three_replicas(2);
    assert_eq!(lose(&mut fixture, 1), Ok(()));
    assert_eq!(state(&fixture), (Some(2), vec![2, 3], vec![], 1));
    assert_eq!(partition(&fixture).1.directory(BrokerId(1)), Some(DirectoryId::LOST));
}

#[test]
fn lost_follower_bumps_leader_epoch_even_outside_isr() {
    let mut fixture = three_replicas(1);
    assert_eq!(lose(&mut fixture, 3), Ok(()));
    assert_eq!(state(&fixture), (Some(1), vec![1, 2], vec![], 1));
    assert_eq!(lose(&mut fixture, 3), Ok(()), "the rebuilt replica is corrupt too");
    assert_eq!(state(&fixture), (Some(1), vec![1, 2], vec![], 2));
}

#[test]
fn lost_replica_is_not_in_elr_and_can_rejoin_isr() {
    let mut fixture = three_replicas(3);
    assert_eq!(lose(&mut fixture, 3), Ok(()));
    assert_eq!(state(&fixture), (Some(1), vec![1, 2], vec![], 1));
    let (key, now) = partition(&fixture);
    let isr = [1, 2, 3].map(|id| (BrokerId(id), Some(fixture.epoch_of(id)))).to_vec();
    let (leader_epoch, partition_epoch) = (now.leader_epoch, now.partition_epoch);
    let recovery = LeaderRecovery::Recovered;
    let change = AlterPartition { key, leader_epoch, partition_epoch, isr, recovery };
    let request =
        AlterPartitions { leader: BrokerId(1), epoch: fixture.epoch_of(1), partitions: vec![change] };
    let decision = fixture.controller.alter_partitions(&request).unwrap();
    assert!(fixture.append(decision).remove(0).1.is_ok());
    assert_eq!(state(&fixture), (Some(1), vec![1, 2, 3], vec![], 1));
    assert_eq!(partition(&fixture).1.directory(BrokerId(3)), Some(directory(3)));
}

#[test]
fn loss_of_only_complete_replica_is_rejected() {
    let mut fixture = three_replicas(1);
    fixture.fence(2);
    fixture.fence(3);
    assert_eq!(state(&fixture), (Some(1), vec![1], vec![], 0));
    let before = fixture.image().clone();
    assert_eq!(lose(&mut fixture, 1), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(fixture.image(), &before);
}

#[test]
fn sole_isr_member_is_replaced_once_elr_member_returns() {
    let mut fixture = three_replicas(2);
    fixture.fence(3);
    fixture.fence(2);
    assert_eq!(state(&fixture), (Some(1), vec![1], vec![2], 0));
    assert_eq!(
        lose(&mut fixture, 1),
        Err(Reason::EligibleLeadersNotAvailable),
        "broker 2 is complete but fenced"
    );
    fixture.unfence(2);
    assert_eq!(lose(&mut fixture, 1), Ok(()));
    assert_eq!(state(&fixture), (Some(2), vec![2], vec![], 1));
}

#[test]
fn non_replica_and_stale_broker_epoch_are_rejected() {
    let mut fixture = three_replicas(2);
    fixture.register(4);
    assert_eq!(lose(&mut fixture, 4), Err(Reason::InvalidRequest));
    let request = LoseReplicas {
        broker: BrokerId(1),
        epoch: BrokerEpoch(0),
        partitions: [partition(&fixture).0].into(),
    };
    let rejection = fixture.controller.lose_replicas(&request, &[]).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
}

/// Brokers 1 and 2 are the ISR when both lose power. The one that is still down is not fenced yet.
#[test]
fn replica_is_not_given_up_for_a_broker_that_is_down_since_a_power_loss() {
    for (returned, down) in [(1, 2), (2, 1)] {
        let mut fixture = three_replicas(2);
        fixture.fence(3);
        fixture.unfence(3);
        fixture.register(returned);
        fixture.unfence(returned);
        assert_eq!(state(&fixture).0, Some(down));
        let before = fixture.image().clone();
        let outcome = lose_with_open_logs(&mut fixture, returned, &[3]);
        assert_eq!((outcome, fixture.image()), (Err(Reason::EligibleLeadersNotAvailable), &before));
        assert_eq!(lose_with_open_logs(&mut fixture, returned, &[down]), Ok(()));
    }
}

#[test]
fn successor_is_the_first_replica_with_an_open_log() {
    let mut fixture = three_replicas(2);
    assert_eq!(lose_with_open_logs(&mut fixture, 1, &[]), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(lose_with_open_logs(&mut fixture, 1, &[3]), Ok(()));
    assert_eq!(state(&fixture), (Some(3), vec![2, 3], vec![], 1));
}

#[test]
fn report_of_a_follower_waits_for_the_leader_to_open_its_log() {
    let mut fixture = three_replicas(2);
    assert_eq!(lose_with_open_logs(&mut fixture, 3, &[2]), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(state(&fixture), (Some(1), vec![1, 2, 3], vec![], 0));
}

#[test]
fn response_of_a_previous_incarnation_does_not_count() {
    let mut fixture = three_replicas(2);
    fixture.fence(3);
    let request = report(&fixture, 1);
    let mut confirmed = fixture.controller.open_log_queries(&request);
    confirmed.retain(|query| query.closed_in.is_none());
    assert_eq!(Vec::from_iter(confirmed.iter().map(|query| query.broker.id)), [BrokerId(2)]);
    fixture.restart(2);
    fixture.unfence(2);
    let decision = fixture.controller.lose_replicas(&request, &confirmed).unwrap();
    assert_eq!(decision.records, []);
    assert_eq!(lose(&mut fixture, 1), Ok(()), "the new incarnation responds");
}

#[test]
fn closed_log_is_marked_once_without_a_successor_and_stays_marked_after_a_restart() {
    let mut fixture = three_replicas(1);
    fixture.fence(2);
    fixture.fence(3);
    for _ in 0..2 {
        assert_eq!(lose_with_open_logs(&mut fixture, 1, &[1]), Err(Reason::EligibleLeadersNotAvailable));
        assert_eq!(state(&fixture), (None, vec![], vec![], 1));
    }
    fixture.restart(1);
    fixture.unfence(1);
    fixture.recover();
    let (_, partition) = partition(&fixture);
    assert_eq!((partition.leader, partition.directory(BrokerId(1))), (None, Some(DirectoryId::LOST)));
}

#[test]
fn closed_log_may_be_truncated_only_when_the_leader_has_opened_its_log() {
    let mut fixture = three_replicas(2);
    assert_eq!(lose_with_open_logs(&mut fixture, 1, &[1]), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(state(&fixture), (Some(2), vec![2, 3], vec![], 1));
    assert_eq!(lose_with_open_logs(&mut fixture, 1, &[1, 3]), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(lose_with_open_logs(&mut fixture, 1, &[1, 2]), Ok(()));
    assert_eq!(state(&fixture), (Some(2), vec![2, 3], vec![], 1));
}

#[test]
fn closed_log_of_an_earlier_leader_epoch_is_no_evidence() {
    let mut fixture = three_replicas(1);
    fixture.fence(3);
    let request = report(&fixture, 2);
    let confirmed = fixture.controller.open_log_queries(&request);
    fixture.fence(1);
    assert_eq!(fixture.controller.lose_replicas(&request, &confirmed).unwrap().records, []);
}
