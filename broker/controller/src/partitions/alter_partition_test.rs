//! Tests AlterPartition requests and their responses.

use super::*;
use crate::fixture::Fixture;
use model::{PartitionIndex, TopicId, Uuid};

/// Brokers 1 to 3, and one partition on all of them with `min.insync.replicas` 2, led by broker 1.
fn three_replicas() -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let mut topic = fixture.topic("orders");
    topic.assignments = vec![crate::ReplicaAssignment { partition: 0, brokers: vec![1, 2, 3] }];
    topic.configs = vec![("min.insync.replicas".to_owned(), Some("2".to_owned()))];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

fn partition(fixture: &Fixture) -> (PartitionKey, Partition) {
    let topic = fixture.image().topic_named("orders").unwrap();
    let key = topic.key(PartitionIndex(0));
    (key, Partition::clone(topic.partition(key.index).unwrap()))
}

/// The leader's request for this ISR.
fn isr_change(fixture: &Fixture, isr: &[i32]) -> AlterPartition {
    let (key, partition) = partition(fixture);
    AlterPartition {
        key,
        leader_epoch: partition.leader_epoch,
        partition_epoch: partition.partition_epoch,
        isr: isr.iter().map(|id| (BrokerId(*id), Some(fixture.epoch_of(*id)))).collect(),
        recovery: LeaderRecovery::Recovered,
    }
}

fn send(fixture: &mut Fixture, leader: i32, partitions: Vec<AlterPartition>) -> Vec<String> {
    let request = AlterPartitions { leader: BrokerId(leader), epoch: fixture.epoch_of(leader), partitions };
    let decision = fixture.controller.alter_partitions(&request).unwrap();
    let outcomes = fixture.append(decision);
    let text = |(_, outcome): AlterOutcome| match outcome {
        Ok(altered) => {
            let isr: Vec<_> = altered.isr.iter().map(|id| id.0).collect();
            format!("{isr:?} at {}", altered.partition_epoch)
        }
        Err(rejection) => format!("{:?}", rejection.reason),
    };
    outcomes.into_iter().map(text).collect()
}

fn alter(fixture: &mut Fixture, isr: &[i32]) -> String {
    let isr_change = isr_change(fixture, isr);
    send(fixture, 1, vec![isr_change]).remove(0)
}

/// The ISR, the ELR, the leader epoch and the partition epoch.
fn state(fixture: &Fixture) -> (Vec<i32>, Vec<i32>, i32, i32) {
    let (_, partition) = partition(fixture);
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    (ids(&partition.isr), ids(&partition.elr), partition.leader_epoch.0, partition.partition_epoch.0)
}

#[test]
fn replica_that_leaves_isr_below_min_isr_joins_elr() {
    let mut fixture = three_replicas();
    assert_eq!(alter(&mut fixture, &[1, 2]), "[1, 2] at 1");
    assert_eq!(state(&fixture), (vec![1, 2], vec![], 0, 1));
    assert_eq!(alter(&mut fixture, &[1]), "[1] at 2");
    assert_eq!(state(&fixture), (vec![1], vec![2], 0, 2));
    assert_eq!(alter(&mut fixture, &[1]), "[1] at 2", "an unchanged ISR writes nothing");
    fixture.fence(1);
    assert_eq!(state(&fixture), (vec![2], vec![1], 1, 3), "broker 2 has all committed records");
    let mut fixture = three_replicas();
    alter(&mut fixture, &[1]);
    assert_eq!(alter(&mut fixture, &[1, 3]), "[1, 3] at 2");
    assert_eq!(state(&fixture), (vec![1, 3], vec![], 0, 2));
}

#[test]
fn invalid_requests_are_rejected() {
    let rejected = |leader: i32, change: &dyn Fn(&mut AlterPartition)| {
        let mut fixture = three_replicas();
        alter(&mut fixture, &[1, 2]);
        fixture.fence(3);
        let before = fixture.image().clone();
        let mut isr_change = isr_change(&fixture, &[1, 2]);
        change(&mut isr_change);
        let outcome = send(&mut fixture, leader, vec![isr_change]).remove(0);
        match &*outcome {
            // Only the partition epoch changes, which invalidates delayed copies of the request.
            "IneligibleReplica" => assert_eq!(state(&fixture), (vec![1, 2], vec![], 0, 2)),
            _ => assert_eq!(fixture.image(), &before),
        }
        outcome
    };
    let isr = |ids: &[i32]| -> Vec<_> { ids.iter().map(|id| (BrokerId(*id), None)).collect() };
    assert_eq!(
        rejected(1, &|isr_change| isr_change.key.topic = TopicId(Uuid::from_random_bits(9, 9))),
        "UnknownTopicId"
    );
    assert_eq!(
        rejected(1, &|isr_change| isr_change.key.index = PartitionIndex(1)),
        "UnknownTopicOrPartition"
    );
    assert_eq!(rejected(1, &|isr_change| isr_change.leader_epoch = LeaderEpoch(1)), "NotController");
    assert_eq!(rejected(1, &|isr_change| isr_change.partition_epoch = PartitionEpoch(2)), "NotController");
    assert_eq!(rejected(1, &|isr_change| isr_change.leader_epoch = LeaderEpoch(-1)), "FencedLeaderEpoch");
    assert_eq!(rejected(2, &|_| {}), "InvalidRequest");
    assert_eq!(
        rejected(1, &|isr_change| isr_change.partition_epoch = PartitionEpoch(0)),
        "InvalidUpdateVersion"
    );
    for ids in [&[][..], &[2], &[1, 1], &[1, 4]] {
        assert_eq!(rejected(1, &|isr_change| isr_change.isr = isr(ids)), "InvalidRequest", "{ids:?}");
    }
    assert_eq!(rejected(1, &|isr_change| isr_change.recovery = LeaderRecovery::Recovering), "InvalidRequest");
    assert_eq!(
        rejected(1, &|isr_change| isr_change.isr = isr(&[1, 3])),
        "IneligibleReplica",
        "broker 3 is fenced"
    );
    assert_eq!(rejected(1, &|isr_change| isr_change.isr[1].1 = Some(BrokerEpoch(1))), "IneligibleReplica");
}

#[test]
fn shutting_down_replica_and_stale_broker_epoch_are_rejected() {
    let mut fixture = three_replicas();
    fixture.shut_down(2);
    assert_eq!(alter(&mut fixture, &[1, 2, 3]), "IneligibleReplica");
    let request = AlterPartitions {
        leader: BrokerId(1),
        epoch: BrokerEpoch(0),
        partitions: vec![isr_change(&fixture, &[1])],
    };
    let rejection = fixture.controller.alter_partitions(&request).unwrap_err();
    assert_eq!(rejection.reason, Reason::StaleBrokerEpoch);
}

#[test]
fn duplicate_partition_in_request_is_rejected() {
    let mut fixture = three_replicas();
    let twice = vec![isr_change(&fixture, &[1, 2]), isr_change(&fixture, &[1, 3])];
    assert_eq!(send(&mut fixture, 1, twice), ["[1, 2] at 1", "InvalidUpdateVersion"]);
}

#[test]
fn uncleanly_elected_leader_recovers_before_isr_expands() {
    let mut fixture = three_replicas();
    fixture.fence(2);
    fixture.fence(3);
    fixture.register(1);
    fixture.unfence(1);
    assert_eq!(partition(&fixture).1.leader, None, "only broker 3 has all committed records");
    let request = crate::ElectLeaders { kind: crate::ElectionKind::Unclean, partitions: None };
    fixture.elect(&request);
    fixture.unfence(2);
    assert_eq!(partition(&fixture).1.recovery, LeaderRecovery::Recovering);
    let recovering = |fixture: &mut Fixture, isr: &[i32]| {
        let isr_change = AlterPartition { recovery: LeaderRecovery::Recovering, ..isr_change(fixture, isr) };
        send(fixture, 1, vec![isr_change]).remove(0)
    };
    assert_eq!(recovering(&mut fixture, &[1, 2]), "InvalidRequest");
    let version = state(&fixture).3;
    assert_eq!(
        recovering(&mut fixture, &[1]),
        format!("[1] at {version}"),
        "an unchanged state writes nothing"
    );
    assert_eq!(alter(&mut fixture, &[1, 2]), format!("[1, 2] at {}", version + 1));
    assert_eq!(partition(&fixture).1.recovery, LeaderRecovery::Recovered);
    assert_eq!(recovering(&mut fixture, &[1]), "InvalidRequest", "the leader has already recovered");
}

#[test]
fn delayed_copy_of_rejected_request_does_not_expand_isr() {
    let mut fixture = three_replicas();
    alter(&mut fixture, &[1, 2]);
    let copy = isr_change(&fixture, &[1, 2, 3]);
    fixture.fence(3);
    assert_eq!(send(&mut fixture, 1, vec![copy.clone()]), ["IneligibleReplica"]);
    fixture.unfence(3);
    assert_eq!(send(&mut fixture, 1, vec![copy]), ["InvalidUpdateVersion"]);
    assert_eq!(alter(&mut fixture, &[1, 2, 3]), "[1, 2, 3] at 3");
}

#[test]
fn replica_that_rejoins_isr_can_lead_from_new_directory() {
    let mut fixture = three_replicas();
    alter(&mut fixture, &[1, 2]);
    fixture.fence(2);
    fixture.replace_disk(1);
    assert_eq!(state(&fixture).0, [], "the last leader lost its records");
    fixture.unfence(2);
    assert_eq!(state(&fixture).0, [2], "broker 2 has all committed records");
    let isr_change = isr_change(&fixture, &[2, 1]);
    send(&mut fixture, 2, vec![isr_change]);
    fixture.fence(2);
    let orders = fixture.image().topics().next().unwrap();
    assert_eq!(orders.partition(PartitionIndex(0)).unwrap().leader, Some(BrokerId(1)));
}

#[test]
fn reassignment_to_replica_with_replaced_disk_elects_it() {
    let mut fixture = three_replicas();
    alter(&mut fixture, &[1, 2]);
    fixture.fence(1);
    fixture.replace_disk(1);
    assert_eq!(state(&fixture).0, [2]);
    let topic = fixture.image().topics().next().unwrap().name.to_string();
    let moved = crate::ReassignedPartition { index: 0, replicas: Some(vec![1]) };
    let to_1 = crate::ReassignPartitions { topics: vec![(topic, vec![moved])], allow_factor_change: true };
    let decision = fixture.controller.reassign_partitions(&to_1).unwrap();
    fixture.append(decision);
    let isr_change = isr_change(&fixture, &[2, 1]);
    send(&mut fixture, 2, vec![isr_change]);
    let topic = fixture.image().topics().next().unwrap();
    assert_eq!(topic.partition(PartitionIndex(0)).unwrap().leader, Some(BrokerId(1)));
}
