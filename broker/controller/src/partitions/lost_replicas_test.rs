//! Tests the leader, ISR and ELR after a broker reports a lost replica.

use super::*;
use crate::scene::{Scene, directory};
use crate::{AlterPartition, AlterPartitions, LeaderRecovery, Partition, ReplicaAssignment};
use model::PartitionIndex;

/// Brokers 1 to 3, and one partition on all of them with this `min.insync.replicas`, led by broker 1.
fn crowd(min_isr: i32) -> Scene {
    let mut scene = Scene::with_brokers(&[1, 2, 3]);
    let mut topic = scene.topic("orders");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: vec![1, 2, 3] }];
    topic.configs = vec![("min.insync.replicas".to_owned(), Some(min_isr.to_string()))];
    scene.create(vec![topic]).unwrap().remove(0).1.unwrap();
    scene
}

fn partition(scene: &Scene) -> (PartitionKey, Partition) {
    let topic = scene.image().topic_named("orders").unwrap();
    let key = topic.key(PartitionIndex(0));
    (key, Partition::clone(topic.partition(key.index).unwrap()))
}

/// Reports broker `id`'s replica as lost and returns the result.
fn lose(scene: &mut Scene, id: i32) -> Result<(), Reason> {
    let (broker, epoch) = (BrokerId(id), scene.epoch_of(id));
    let request = LoseReplicas { broker, epoch, partitions: [partition(scene).0].into() };
    let decision = scene.controller.lose_replicas(&request).unwrap();
    scene.append(decision).remove(0).1.map_err(|refusal| refusal.reason)
}

/// The leader, the ISR, the ELR, and the leader's epoch.
fn state(scene: &Scene) -> (Option<i32>, Vec<i32>, Vec<i32>, i32) {
    let (_, partition) = partition(scene);
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    let leader = partition.leader.map(|id| id.0);
    (leader, ids(&partition.isr), ids(&partition.elr), partition.leader_epoch.0)
}

#[test]
fn a_leader_that_has_lost_its_replica_follows_another() {
    let mut scene = crowd(2);
    assert_eq!(lose(&mut scene, 1), Ok(()));
    assert_eq!(state(&scene), (Some(2), vec![2, 3], vec![], 1));
    assert_eq!(partition(&scene).1.directory(BrokerId(1)), Some(DirectoryId::LOST));
}

#[test]
fn the_leaders_epoch_ends_though_it_stays_and_whoever_was_lost_was_not_in_sync() {
    let mut scene = crowd(1);
    assert_eq!(lose(&mut scene, 3), Ok(()));
    assert_eq!(state(&scene), (Some(1), vec![1, 2], vec![], 1));
    assert_eq!(lose(&mut scene, 3), Ok(()), "something is damaged in the new one, too");
    assert_eq!(state(&scene), (Some(1), vec![1, 2], vec![], 2));
}

#[test]
fn who_was_lost_is_not_eligible_and_counts_again_when_it_is_in_sync() {
    let mut scene = crowd(3);
    assert_eq!(lose(&mut scene, 3), Ok(()));
    assert_eq!(state(&scene), (Some(1), vec![1, 2], vec![], 1));
    let (key, now) = partition(&scene);
    let isr = [1, 2, 3].map(|id| (BrokerId(id), Some(scene.epoch_of(id)))).to_vec();
    let (leader_epoch, partition_epoch) = (now.leader_epoch, now.partition_epoch);
    let recovery = LeaderRecovery::Recovered;
    let wanted = AlterPartition { key, leader_epoch, partition_epoch, isr, recovery };
    let request = AlterPartitions { leader: BrokerId(1), epoch: scene.epoch_of(1), partitions: vec![wanted] };
    let decision = scene.controller.alter_partitions(&request).unwrap();
    assert!(scene.append(decision).remove(0).1.is_ok());
    assert_eq!(state(&scene), (Some(1), vec![1, 2, 3], vec![], 1));
    assert_eq!(partition(&scene).1.directory(BrokerId(3)), Some(directory(3)));
}

#[test]
fn what_nobody_else_has_is_not_given_up() {
    let mut scene = crowd(1);
    scene.fence(2);
    scene.fence(3);
    assert_eq!(state(&scene), (Some(1), vec![1], vec![], 0));
    let before = scene.image().clone();
    assert_eq!(lose(&mut scene, 1), Err(Reason::EligibleLeadersNotAvailable));
    assert_eq!(scene.image(), &before);
}

#[test]
fn who_leads_alone_gives_way_to_one_that_is_eligible_and_back() {
    let mut scene = crowd(2);
    scene.fence(3);
    scene.fence(2);
    assert_eq!(state(&scene), (Some(1), vec![1], vec![2], 0));
    assert_eq!(lose(&mut scene, 1), Err(Reason::EligibleLeadersNotAvailable), "2 has all, and is away");
    scene.unfence(2);
    assert_eq!(lose(&mut scene, 1), Ok(()));
    assert_eq!(state(&scene), (Some(2), vec![2], vec![], 1));
}

#[test]
fn strangers_and_brokers_of_the_past_are_refused() {
    let mut scene = crowd(2);
    scene.register(4);
    assert_eq!(lose(&mut scene, 4), Err(Reason::InvalidRequest));
    let request =
        LoseReplicas { broker: BrokerId(1), epoch: BrokerEpoch(0), partitions: [partition(&scene).0].into() };
    let refusal = scene.controller.lose_replicas(&request).unwrap_err();
    assert_eq!(refusal.reason, Reason::StaleBrokerEpoch);
}
