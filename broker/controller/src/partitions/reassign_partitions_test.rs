//! Tests reassignment requests together with the ISR changes that complete them.

use super::*;
use crate::scene::Scene;
use crate::{AlterPartition, AlterPartitions, LeaderRecovery, ReplicaAssignment};

/// Brokers 1 to 5, and one partition on brokers 1 and 2 with `min.insync.replicas` 2, led by broker 1.
fn crowd() -> Scene {
    let mut scene = Scene::with_brokers(&[1, 2, 3, 4, 5]);
    let mut topic = scene.topic("orders");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: vec![1, 2] }];
    topic.configs = vec![("min.insync.replicas".to_owned(), Some("2".to_owned()))];
    scene.create(vec![topic]).unwrap().remove(0).1.unwrap();
    scene
}

fn partition(scene: &Scene) -> Partition {
    let topic = scene.image().topic_named("orders").unwrap();
    Partition::clone(topic.partition(PartitionIndex(0)).unwrap())
}

/// Formats the replicas, the adding and removing replicas, the ISR, the leader and the leader epoch.
fn state(scene: &Scene) -> String {
    let partition = partition(scene);
    let list = |ids: &[BrokerId]| ids.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(" ");
    let (replicas, isr) = (list(&partition.replicas), list(&partition.isr));
    let (adding, removing) = (list(&partition.adding), list(&partition.removing));
    let (leader, epoch) = (partition.leader.unwrap_or(BrokerId::NONE), partition.leader_epoch);
    format!("{replicas} +{adding} -{removing}, isr {isr}, {leader} leads in {epoch}")
}

fn ask(scene: &mut Scene, index: i32, replicas: Option<&[i32]>, allow_factor_change: bool) -> String {
    let replicas = replicas.map(<[i32]>::to_vec);
    let topics = vec![("orders".to_owned(), vec![ReassignedPartition { index, replicas }])];
    let request = ReassignPartitions { topics, allow_factor_change };
    let decision = scene.controller.reassign_partitions(&request).unwrap();
    let outcome = scene.append(decision).remove(0).1.remove(0).1;
    outcome.map_or_else(|refusal| refusal.to_string(), |()| state(scene))
}

fn reassign(scene: &mut Scene, replicas: &[i32]) -> String {
    ask(scene, 0, Some(replicas), true)
}

fn cancel(scene: &mut Scene) -> String {
    ask(scene, 0, None, true)
}

/// The leader sets the ISR with AlterPartition.
fn in_sync(scene: &mut Scene, isr: &[i32]) -> String {
    let before = partition(scene);
    let leader = before.leader.unwrap();
    let wanted = AlterPartition {
        key: scene.image().topic_named("orders").unwrap().key(PartitionIndex(0)),
        leader_epoch: before.leader_epoch,
        partition_epoch: before.partition_epoch,
        isr: isr.iter().map(|id| (BrokerId(*id), Some(scene.epoch_of(*id)))).collect(),
        recovery: LeaderRecovery::Recovered,
    };
    let request = AlterPartitions { leader, epoch: scene.epoch_of(leader.0), partitions: vec![wanted] };
    let decision = scene.controller.alter_partitions(&request).unwrap();
    match scene.append(decision).remove(0).1 {
        Ok(altered) => {
            let after = partition(scene);
            assert_eq!((altered.isr, altered.leader_epoch), (after.isr, after.leader_epoch));
            assert_eq!(altered.partition_epoch, after.partition_epoch);
            state(scene)
        }
        Err(refusal) => format!("{:?}: {}", refusal.reason, state(scene)),
    }
}

#[test]
fn a_partition_moves_when_its_new_replicas_are_in_sync() {
    let mut scene = crowd();
    assert_eq!(reassign(&mut scene, &[3, 4]), "3 4 1 2 +3 4 -1 2, isr 1 2, 1 leads in 0");
    assert_eq!(in_sync(&mut scene, &[1, 2, 3]), "3 4 1 2 +3 4 -1 2, isr 1 2 3, 1 leads in 0");
    // The leader is no longer a replica.
    assert_eq!(in_sync(&mut scene, &[1, 2, 3, 4]), "NewLeaderElected: 3 4 + -, isr 3 4, 3 leads in 1");
    assert_eq!(partition(&scene).elr, []);
}

#[test]
fn a_leader_that_keeps_its_replica_leads_on_in_another_epoch() {
    let mut scene = crowd();
    reassign(&mut scene, &[3, 1]);
    assert_eq!(in_sync(&mut scene, &[1, 2, 3]), "3 1 + -, isr 1 3, 1 leads in 1");
    assert_eq!(reassign(&mut scene, &[3, 1, 4]), "3 1 4 +4 -, isr 1 3, 1 leads in 1");
    assert_eq!(in_sync(&mut scene, &[1, 3, 4]), "3 1 4 + -, isr 1 3 4, 1 leads in 1", "nobody goes");
    assert_eq!(reassign(&mut scene, &[4, 1]), "4 1 + -, isr 1 4, 1 leads in 2", "at once");
    assert_eq!(reassign(&mut scene, &[1, 4]), "1 4 + -, isr 1 4, 1 leads in 2");
}

#[test]
fn what_is_committed_keeps_its_copies() {
    let mut scene = crowd();
    reassign(&mut scene, &[2, 3]);
    assert_eq!(in_sync(&mut scene, &[1, 3]), "2 3 1 +3 -1, isr 1 3, 1 leads in 0", "2 lacks something");
    scene.fence(1);
    assert_eq!(state(&scene), "2 3 1 +3 -1, isr 3, 3 leads in 1");
    assert_eq!(in_sync(&mut scene, &[3, 2]), "2 3 + -, isr 3 2, 3 leads in 2");
}

#[test]
fn a_move_is_cancelled_as_long_as_enough_is_left() {
    let mut scene = crowd();
    assert_eq!(cancel(&mut scene), "NoReassignmentInProgress: No partition reassignment is in progress.");
    reassign(&mut scene, &[3, 4]);
    in_sync(&mut scene, &[1, 2, 3]);
    assert_eq!(cancel(&mut scene), "1 2 + -, isr 1 2, 1 leads in 1");
    reassign(&mut scene, &[3, 4]);
    in_sync(&mut scene, &[1, 3]);
    let refused = cancel(&mut scene);
    assert!(refused.starts_with("InvalidReplicaAssignment: Unable to revert"), "{refused}");
    in_sync(&mut scene, &[1, 2, 3]);
    assert_eq!(cancel(&mut scene), "1 2 + -, isr 1 2, 1 leads in 2");
}

#[test]
fn a_move_gets_another_target() {
    let mut scene = crowd();
    reassign(&mut scene, &[3, 2]);
    in_sync(&mut scene, &[1, 2]);
    assert_eq!(reassign(&mut scene, &[4, 2]), "4 2 1 +4 -1, isr 1 2, 1 leads in 1");
    assert_eq!(reassign(&mut scene, &[1, 2]), "1 2 + -, isr 1 2, 1 leads in 2", "where it was");
}

#[test]
fn brokers_that_go_end_a_move_or_hold_it_up() {
    let mut scene = crowd();
    reassign(&mut scene, &[3, 4]);
    in_sync(&mut scene, &[1, 2, 3]);
    scene.fence(3);
    assert_eq!(state(&scene), "3 4 1 2 +3 4 -1 2, isr 1 2, 1 leads in 0");
    scene.unfence(3);
    scene.fence(1);
    scene.fence(2);
    assert_eq!(
        state(&scene),
        "3 4 1 2 +3 4 -1 2, isr , -1 leads in 2",
        "3 lacks what 1 and 2 have committed"
    );
    scene.unfence(1);
    assert_eq!(in_sync(&mut scene, &[1, 3, 4]), "NewLeaderElected: 3 4 + -, isr 3 4, 3 leads in 4");
}

#[test]
fn what_is_refused() {
    let mut scene = crowd();
    let before = scene.image().clone();
    let told = ask(&mut scene, 7, Some(&[1]), true);
    assert_eq!(told, "UnknownTopicOrPartition: Unable to find partition orders:7.");
    for (replicas, message) in [
        (&[][..], "an empty replica list."),
        (&[1, 1][..], "the broker 1 more than once."),
        (&[1, 9][..], "broker 9, but no such broker is registered."),
    ] {
        let message = format!("InvalidReplicaAssignment: The manual partition assignment includes {message}");
        assert_eq!(reassign(&mut scene, replicas), message);
    }
    let told = ask(&mut scene, 0, Some(&[1, 2, 3]), false);
    assert_eq!(told, "InvalidReplicationFactor: The replication factor is changed from 2 to 3");
    assert_eq!(scene.image(), &before);

    let twice = vec![ReassignedPartition { index: 0, replicas: Some(vec![3, 4]) }; 2];
    let topics = vec![("orders".to_owned(), twice), ("none".to_owned(), vec![])];
    let request = ReassignPartitions { topics, allow_factor_change: false };
    let decision = scene.controller.reassign_partitions(&request).unwrap();
    let outcomes = scene.append(decision);
    assert_eq!((outcomes[0].1[0].1.is_ok(), outcomes[0].1[1].1.is_ok()), (true, false));
    assert_eq!(outcomes[1], ("none".to_owned(), vec![]));
}
