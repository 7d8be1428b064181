//! Tests the counts and the badge of the overview.

use super::*;
use client::admin::{LogDirDescription, PartitionDescription, TopicPartition};
use model::TopicId;

fn broker(id: i32, is_fenced: bool) -> BrokerDescription {
    BrokerDescription { id, endpoint: None, rack: None, is_fenced }
}

/// A topic with one partition on brokers 1 and 2, whose leader is the first of `in_sync`.
fn topic(name: &str, in_sync: &[i32]) -> TopicDescription {
    let (leader, in_sync) = (in_sync.first().copied(), in_sync.to_vec());
    let partition = PartitionDescription { index: 0, leader, leader_epoch: 0, replicas: vec![1, 2], in_sync };
    TopicDescription {
        name: name.to_owned(),
        id: TopicId::default(),
        internal: false,
        partitions: vec![partition],
    }
}

#[test]
fn counts_cover_all_brokers_and_partitions() {
    let topics = [topic("_schemas", &[1, 2]), topic("a", &[1]), topic("b", &[])];
    let health = Health::of(&[broker(1, false), broker(2, true)], &topics, &StorageStatus::default(), true);
    assert_eq!((health.brokers, health.offline_brokers), (2, vec![2]));
    assert_eq!((health.topics, health.user_topics, health.partitions), (3, 2, 3));
    assert_eq!((health.under_replicated, health.offline_partitions), (2, 1));
}

#[test]
fn badge_names_the_worst_problem() {
    let badge = |is_fenced, in_sync: &[i32], has_controller| {
        Health::of(&[broker(1, is_fenced)], &[topic("a", in_sync)], &StorageStatus::default(), has_controller)
            .summary()
            .0
    };
    assert_eq!(badge(false, &[1, 2], true), "Healthy");
    assert_eq!(badge(true, &[1, 2], true), "Degraded");
    assert_eq!(badge(false, &[1], true), "Degraded");
    assert_eq!(badge(true, &[], true), "Unhealthy");
    assert_eq!(badge(false, &[1, 2], false), "Unhealthy");
}

#[test]
fn full_disk_or_log_that_is_not_open_is_not_healthy() {
    let badge = |usable_bytes, not_open: &[i32]| {
        let disk = LogDirDescription { total_bytes: Some(100), usable_bytes, ..Default::default() };
        let storage = StorageStatus {
            directories: [(1, Ok(vec![disk]))].into(),
            not_open: [(TopicPartition::new("a", 0), not_open.to_vec())].into(),
            ..StorageStatus::default()
        };
        Health::of(&[broker(1, false), broker(2, false)], &[topic("a", &[1, 2])], &storage, true).summary().0
    };
    assert_eq!(badge(Some(5), &[]), "Healthy");
    assert_eq!(badge(Some(0), &[]), "Unhealthy");
    assert_eq!(badge(Some(50), &[2]), "Degraded");
    assert_eq!(badge(Some(50), &[1]), "Unhealthy");
}

#[test]
fn offline_directory_is_named_and_its_logs_are_not_called_corrupt() {
    let offline = LogDirDescription { path: "/b".to_owned(), is_offline: true, ..Default::default() };
    let storage = StorageStatus {
        directories: [(2, Ok(vec![LogDirDescription::default(), offline]))].into(),
        not_open: [(TopicPartition::new("a", 0), vec![2])].into(),
        ..StorageStatus::default()
    };
    let health = Health::of(&[broker(1, false), broker(2, false)], &[topic("a", &[1, 2])], &storage, true);
    assert_eq!(health.summary().0, "Degraded");
    assert_eq!((health.offline_directories, health.with_logs_not_open), (vec![(2, "/b".to_owned())], vec![]));
}
