//! Tests reassignment requests together with the ISR changes that complete them.

use super::*;
use crate::fixture::Fixture;
use crate::{
    AlterPartition, AlterPartitions, CreatePartitions, LeaderRecovery, MorePartitions, Permits,
    ReplicaAssignment,
};

/// Brokers 1 to 5, and one partition on brokers 1 and 2 with `min.insync.replicas` 2, led by broker 1.
fn five_brokers() -> Fixture {
    topic_on(&[1, 2], false)
}

/// Brokers 1 to 5, and one partition on `replicas` with `min.insync.replicas` 2.
fn topic_on(replicas: &[i32], allows_unclean: bool) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3, 4, 5]);
    let mut topic = fixture.topic("orders");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: replicas.to_vec() }];
    topic.configs = vec![
        ("min.insync.replicas".to_owned(), Some("2".to_owned())),
        ("unclean.leader.election.enable".to_owned(), Some(allows_unclean.to_string())),
    ];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

fn partition(fixture: &Fixture) -> Partition {
    let topic = fixture.image().topic_named("orders").unwrap();
    Partition::clone(topic.partition(PartitionIndex(0)).unwrap())
}

/// Formats the replicas, the adding and removing replicas, the ISR, the leader and the leader epoch.
fn state(fixture: &Fixture) -> String {
    let partition = partition(fixture);
    let list = |ids: &[BrokerId]| ids.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(" ");
    let (replicas, isr) = (list(&partition.replicas), list(&partition.isr));
    let (adding, removing) = (list(&partition.adding), list(&partition.removing));
    let (leader, epoch) = (partition.leader.unwrap_or(BrokerId::NONE), partition.leader_epoch);
    format!("{replicas} +{adding} -{removing}, isr {isr}, {leader} leads in {epoch}")
}

fn send(fixture: &mut Fixture, index: i32, replicas: Option<&[i32]>, allow_factor_change: bool) -> String {
    let replicas = replicas.map(<[i32]>::to_vec);
    let topics = vec![("orders".to_owned(), vec![ReassignedPartition { index, replicas }])];
    let request = ReassignPartitions { topics, allow_factor_change };
    let decision = fixture.controller.reassign_partitions(&request).unwrap();
    let outcome = fixture.append(decision).remove(0).1.remove(0).1;
    outcome.map_or_else(|rejection| rejection.to_string(), |()| state(fixture))
}

fn reassign(fixture: &mut Fixture, replicas: &[i32]) -> String {
    send(fixture, 0, Some(replicas), true)
}

fn cancel(fixture: &mut Fixture) -> String {
    send(fixture, 0, None, true)
}

/// The leader sets the ISR with AlterPartition.
fn in_sync(fixture: &mut Fixture, isr: &[i32]) -> String {
    let before = partition(fixture);
    let leader = before.leader.unwrap();
    let change = AlterPartition {
        key: fixture.image().topic_named("orders").unwrap().key(PartitionIndex(0)),
        leader_epoch: before.leader_epoch,
        partition_epoch: before.partition_epoch,
        isr: isr.iter().map(|id| (BrokerId(*id), Some(fixture.epoch_of(*id)))).collect(),
        recovery: LeaderRecovery::Recovered,
    };
    let request = AlterPartitions { leader, epoch: fixture.epoch_of(leader.0), partitions: vec![change] };
    let decision = fixture.controller.alter_partitions(&request).unwrap();
    match fixture.append(decision).remove(0).1 {
        Ok(altered) => {
            let after = partition(fixture);
            assert_eq!((altered.isr, altered.leader_epoch), (after.isr, after.leader_epoch));
            assert_eq!(altered.partition_epoch, after.partition_epoch);
            state(fixture)
        }
        Err(rejection) => format!("{:?}: {}", rejection.reason, state(fixture)),
    }
}

#[test]
fn reassignment_completes_when_new_replicas_are_in_sync() {
    let mut fixture = five_brokers();
    assert_eq!(reassign(&mut fixture, &[3, 4]), "3 4 1 2 +3 4 -1 2, isr 1 2, 1 leads in 0");
    assert_eq!(in_sync(&mut fixture, &[1, 2, 3]), "3 4 1 2 +3 4 -1 2, isr 1 2 3, 1 leads in 0");
    // The leader is no longer a replica.
    assert_eq!(in_sync(&mut fixture, &[1, 2, 3, 4]), "NewLeaderElected: 3 4 + -, isr 3 4, 3 leads in 1");
    assert_eq!(partition(&fixture).elr, []);
}

#[test]
fn retained_leader_gets_new_epoch_when_replica_is_removed() {
    let mut fixture = five_brokers();
    reassign(&mut fixture, &[3, 1]);
    assert_eq!(in_sync(&mut fixture, &[1, 2, 3]), "3 1 + -, isr 1 3, 1 leads in 1");
    assert_eq!(reassign(&mut fixture, &[3, 1, 4]), "3 1 4 +4 -, isr 1 3, 1 leads in 1");
    assert_eq!(
        in_sync(&mut fixture, &[1, 3, 4]),
        "3 1 4 + -, isr 1 3 4, 1 leads in 1",
        "no replica is removed"
    );
    assert_eq!(
        reassign(&mut fixture, &[4, 1]),
        "4 1 + -, isr 1 4, 1 leads in 2",
        "the reassignment completes immediately"
    );
    assert_eq!(reassign(&mut fixture, &[1, 4]), "1 4 + -, isr 1 4, 1 leads in 2");
}

#[test]
fn reassignment_waits_for_min_isr_among_target_replicas() {
    let mut fixture = five_brokers();
    reassign(&mut fixture, &[2, 3]);
    assert_eq!(
        in_sync(&mut fixture, &[1, 3]),
        "2 3 1 +3 -1, isr 1 3, 1 leads in 0",
        "broker 2 is not in sync"
    );
    fixture.fence(1);
    assert_eq!(state(&fixture), "2 3 1 +3 -1, isr 3, 3 leads in 1");
    assert_eq!(in_sync(&mut fixture, &[3, 2]), "2 3 + -, isr 3 2, 3 leads in 2");
}

#[test]
fn cancellation_needs_enough_original_replicas_in_sync() {
    let mut fixture = five_brokers();
    assert_eq!(cancel(&mut fixture), "NoReassignmentInProgress: No partition reassignment is in progress.");
    reassign(&mut fixture, &[3, 4]);
    in_sync(&mut fixture, &[1, 2, 3]);
    assert_eq!(cancel(&mut fixture), "1 2 + -, isr 1 2, 1 leads in 1");
    reassign(&mut fixture, &[3, 4]);
    in_sync(&mut fixture, &[1, 3]);
    let rejected = cancel(&mut fixture);
    assert!(rejected.starts_with("InvalidReplicaAssignment: Unable to revert"), "{rejected}");
    in_sync(&mut fixture, &[1, 2, 3]);
    assert_eq!(cancel(&mut fixture), "1 2 + -, isr 1 2, 1 leads in 2");
}

#[test]
fn new_target_replaces_ongoing_reassignment() {
    let mut fixture = five_brokers();
    reassign(&mut fixture, &[3, 2]);
    in_sync(&mut fixture, &[1, 2]);
    assert_eq!(reassign(&mut fixture, &[4, 2]), "4 2 1 +4 -1, isr 1 2, 1 leads in 1");
    assert_eq!(
        reassign(&mut fixture, &[1, 2]),
        "1 2 + -, isr 1 2, 1 leads in 2",
        "the original assignment is restored"
    );
}

#[test]
fn fenced_brokers_delay_reassignment() {
    let mut fixture = five_brokers();
    reassign(&mut fixture, &[3, 4]);
    in_sync(&mut fixture, &[1, 2, 3]);
    fixture.fence(3);
    assert_eq!(state(&fixture), "3 4 1 2 +3 4 -1 2, isr 1 2, 1 leads in 0");
    fixture.unfence(3);
    fixture.fence(1);
    fixture.fence(2);
    assert_eq!(
        state(&fixture),
        "3 4 1 2 +3 4 -1 2, isr , -1 leads in 2",
        "broker 3 lacks records that brokers 1 and 2 committed"
    );
    fixture.unfence(1);
    assert_eq!(in_sync(&mut fixture, &[1, 3, 4]), "NewLeaderElected: 3 4 + -, isr 3 4, 3 leads in 4");
}

#[test]
fn invalid_reassignments_are_rejected() {
    let mut fixture = five_brokers();
    let before = fixture.image().clone();
    let error = send(&mut fixture, 7, Some(&[1]), true);
    assert_eq!(error, "UnknownTopicOrPartition: Unable to find partition orders:7.");
    for (replicas, message) in [
        (&[][..], "an empty replica list."),
        (&[1, 1][..], "the broker 1 more than once."),
        (&[1, 9][..], "broker 9, but no such broker is registered."),
    ] {
        let message = format!("InvalidReplicaAssignment: The manual partition assignment includes {message}");
        assert_eq!(reassign(&mut fixture, replicas), message);
    }
    let error = send(&mut fixture, 0, Some(&[1, 2, 3]), false);
    assert_eq!(error, "InvalidReplicationFactor: The replication factor is changed from 2 to 3");
    assert_eq!(fixture.image(), &before);

    let twice = vec![ReassignedPartition { index: 0, replicas: Some(vec![3, 4]) }; 2];
    let topics = vec![("orders".to_owned(), twice), ("none".to_owned(), vec![])];
    let request = ReassignPartitions { topics, allow_factor_change: false };
    let decision = fixture.controller.reassign_partitions(&request).unwrap();
    let outcomes = fixture.append(decision);
    assert_eq!((outcomes[0].1[0].1.is_ok(), outcomes[0].1[1].1.is_ok()), (true, false));
    assert_eq!(outcomes[1], ("none".to_owned(), vec![]));
}

#[test]
fn move_off_a_fenced_broker_waits_for_it_despite_unclean_elections() {
    let mut fixture = topic_on(&[1], true);
    fixture.fence(1);
    assert_eq!(reassign(&mut fixture, &[2]), "2 1 +2 -1, isr , -1 leads in 1");
    assert_eq!(fixture.controller.recoveries(), []);
    fixture.unfence(1);
    assert_eq!(in_sync(&mut fixture, &[1, 2]), "NewLeaderElected: 2 + -, isr 2, 2 leads in 3");
}

#[test]
fn fencing_the_source_elects_a_lagging_original_replica_but_no_partial_copy() {
    let mut fixture = topic_on(&[1, 2], true);
    reassign(&mut fixture, &[3, 4]);
    fixture.fence(2);
    fixture.unfence(2);
    // Broker 2 leaves the ELR.
    in_sync(&mut fixture, &[1, 3]);
    fixture.fence(3);
    fixture.fence(1);
    let decision = fixture.controller.recover(&fixture.controller.recoveries()).unwrap();
    fixture.append(decision);
    assert_eq!(state(&fixture), "3 4 1 2 +3 4 -1 2, isr 2, 2 leads in 2");
}

#[test]
fn new_target_does_not_make_a_partial_copy_an_original_replica() {
    let mut fixture = topic_on(&[1], true);
    reassign(&mut fixture, &[2, 3, 4]);
    in_sync(&mut fixture, &[1, 2]);
    fixture.fence(1);
    assert_eq!(reassign(&mut fixture, &[4, 5]), "4 5 2 1 +4 5 -2 1, isr 2, 2 leads in 2");
}

#[test]
fn added_replicas_do_not_raise_the_minimum_isr() {
    let mut fixture = topic_on(&[1], false);
    reassign(&mut fixture, &[2, 3]);
    assert_eq!(partition(&fixture).min_isr_cap(), 1);
    in_sync(&mut fixture, &[1, 2]);
    in_sync(&mut fixture, &[1]);
    assert_eq!(partition(&fixture).elr, [], "broker 1 commits without broker 2");
    let under_kafka = Partition { elr: vec![BrokerId(2)], ..partition(&fixture) };
    assert_eq!(under_kafka.min_isr_cap(), 3, "broker 1 must not get ahead of an eligible replica");
    in_sync(&mut fixture, &[1, 2, 3]);
    assert_eq!(partition(&fixture).min_isr_cap(), 2);
}

#[test]
fn partition_created_during_a_reassignment_gets_the_original_replication_factor() {
    for assignments in [None, Some(vec![vec![4, 5]])] {
        let mut fixture = five_brokers();
        reassign(&mut fixture, &[3, 2, 4]);
        let topics = vec![MorePartitions { name: "orders".to_owned(), count: 2, assignments, start: 0 }];
        let request = CreatePartitions { topics, validate_only: false };
        let decision = fixture.controller.create_partitions(&request, &mut Permits::unlimited()).unwrap();
        fixture.append(decision).remove(0).1.unwrap();
        let topic = fixture.image().topic_named("orders").unwrap();
        assert_eq!(topic.partition(PartitionIndex(1)).unwrap().replicas.len(), 2);
    }
}

#[test]
fn cancellation_restores_the_order_of_the_replicas_also_from_a_snapshot() {
    let targets: [&[&[i32]]; 4] = [&[&[4, 2, 3]], &[&[3, 2, 1, 4]], &[&[5, 3]], &[&[4, 3, 2], &[2, 5, 1]]];
    for targets in targets {
        let mut fixture = topic_on(&[1, 2, 3], false);
        let original = partition(&fixture);
        for target in targets {
            reassign(&mut fixture, target);
            in_sync(&mut fixture, &[1, 2]);
        }
        let mut loaded = ClusterImage::new(fixture.image().cluster_id().clone());
        for record in fixture.image().records() {
            loaded.replay(loaded.end(), &record).unwrap();
        }
        assert_eq!(loaded.topics, fixture.image().topics);
        assert_eq!(loaded.original_orders, fixture.image().original_orders);
        cancel(&mut fixture);
        let restored = partition(&fixture);
        assert_eq!((restored.replicas, restored.directories), (original.replicas, original.directories));
        assert!(fixture.image().original_orders.is_empty());
    }
}
