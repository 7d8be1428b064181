//! Tests the validation of feature updates, and elections after the ELR feature is enabled or disabled.

use super::*;
use crate::LeaderRecovery;
use crate::fixture::Fixture;
use crate::image::topic::Partition;
use crate::{AlterPartition, AlterPartitions, ReassignPartitions, ReassignedPartition};
use model::PartitionIndex;
use std::collections::BTreeSet;

const ELR: &str = features::ELIGIBLE_LEADER_REPLICAS;

fn update(name: &str, level: i16, direction: Direction) -> FeatureUpdate {
    FeatureUpdate { name: name.to_owned(), level, direction: Some(direction) }
}

/// Sends a request. Returns an empty string on success, or the error's reason and message.
fn send(fixture: &mut Fixture, updates: &[FeatureUpdate]) -> String {
    let request = UpdateFeatures { updates: updates.to_vec(), validate_only: false };
    match fixture.controller.update_features(&request) {
        Ok(decision) => {
            fixture.append(decision);
            String::new()
        }
        Err(rejection) => rejection.to_string(),
    }
}

fn enable_elr(fixture: &mut Fixture) {
    assert_eq!(send(fixture, &[update(ELR, 1, Direction::Up)]), "");
}

fn disable_elr(fixture: &mut Fixture) {
    assert_eq!(send(fixture, &[update(ELR, 0, Direction::Down)]), "");
}

/// Brokers 1 and 2, and one partition on both with `min.insync.replicas` 2.
fn fixture() -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    let mut topic = fixture.topic("t");
    (topic.partitions, topic.replication_factor) = (1, 2);
    topic.configs = vec![(MIN_INSYNC_REPLICAS.to_owned(), Some("2".to_owned()))];
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

fn partition(fixture: &Fixture) -> &Partition {
    fixture.image().topic_named("t").unwrap().partition(PartitionIndex(0)).unwrap()
}

/// The partition's leader, sorted ISR and sorted ELR.
fn state(fixture: &Fixture) -> (Option<i32>, Vec<i32>, Vec<i32>) {
    let partition = partition(fixture);
    let sorted = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect::<BTreeSet<_>>().into_iter().collect();
    (partition.leader.map(|id| id.0), sorted(&partition.isr), sorted(&partition.elr))
}

fn config(resource: &str, value: Option<&str>) -> MetadataRecord {
    MetadataRecord::Config(ConfigRecord {
        resource_type: ResourceKind::Broker.code(),
        resource_name: resource.to_owned(),
        name: MIN_INSYNC_REPLICAS.to_owned(),
        value: value.map(str::to_owned),
    })
}

/// The messages are those of Kafka 4.3.
#[test]
fn invalid_update_fails_whole_request() {
    let mut fixture = fixture();
    let (up, down) = (Direction::Up, Direction::Down);
    let unknown_direction = FeatureUpdate { name: ELR.to_owned(), level: 1, direction: None };
    let cases = [
        (unknown_direction, "The controller does not support the given upgrade type."),
        (update(ELR, -1, down), "A feature version cannot be less than 0."),
        (update(ELR, 2, up), "Local controller 1 only supports versions 0-1"),
        (update("metadata.version", 34, up), "Local controller 1 only supports versions 23-33"),
        (
            update("metadata.version", 29, down),
            "Refusing to perform the requested downgrade because it might delete metadata information.",
        ),
        (update("no.such.feature", 0, down), "Feature no.such.feature not found."),
        (update("group.version", 2, up), "Local controller 1 only supports versions 0-1"),
        (update("no.such.feature", 1, up), "Local controller 1 does not support this feature."),
        (update("transaction.version", 3, up), "Local controller 1 only supports versions 0-2"),
        (
            update(ELR, 0, up),
            "Can't downgrade the version of this feature without setting the upgrade type to either safe or \
             unsafe downgrade.",
        ),
    ];
    let before = fixture.image().clone();
    for (rejected, why) in cases {
        let what = format!("Invalid update version {} for feature {}.", rejected.level, rejected.name);
        let other = update("kraft.version", 0, up);
        assert_eq!(send(&mut fixture, &[other, rejected]), format!("InvalidUpdateVersion: {what} {why}"));
    }
    let twice = [update(ELR, 0, down), update(ELR, 1, up)];
    assert_eq!(send(&mut fixture, &twice), send(&mut fixture, &twice[1..]), "the last update counts");
    let many = vec![update(ELR, 0, down); UPDATES_MAX + 1];
    assert_eq!(send(&mut fixture, &many), "PolicyViolation: Too many features in one request");
    assert_eq!(fixture.image(), &before);
}

#[test]
fn transaction_version_can_be_lowered_and_raised() {
    let mut fixture = fixture();
    assert_eq!(fixture.image().transaction_version(), 2);
    for (level, direction) in [(0, Direction::Down), (1, Direction::Up), (2, Direction::Up)] {
        assert_eq!(send(&mut fixture, &[update(features::TRANSACTION_VERSION, level, direction)]), "");
        assert_eq!(fixture.image().transaction_version(), level);
    }
}

#[test]
fn level_must_be_supported_by_every_node() {
    let mut fixture = fixture();
    disable_elr(&mut fixture);
    let mut request = fixture.registration(3);
    request.features.remove(ELR);
    let decision = fixture.controller.register_broker(&request, fixture.end, false).unwrap();
    fixture.append(decision);
    let message = send(&mut fixture, &[update(ELR, 1, Direction::Up)]);
    assert!(message.ends_with("Broker 3 does not support this feature."), "{message}");
    fixture.register(3);
    let message = send(&mut fixture, &[update(ELR, 1, Direction::Down)]);
    assert!(message.ends_with("Can't downgrade to a newer version."), "{message}");
    enable_elr(&mut fixture);
}

#[test]
fn unchanged_levels_and_validate_only_write_no_records() {
    let fixture = fixture();
    let mut request = UpdateFeatures {
        updates: vec![update(ELR, 1, Direction::Up), update("metadata.version", 30, Direction::Down)],
        validate_only: false,
    };
    assert_eq!(fixture.controller.update_features(&request).unwrap().records, []);
    request.updates[0] = update(ELR, 0, Direction::Down);
    assert_eq!(fixture.controller.update_features(&request).unwrap().records.len(), 1);
    request.validate_only = true;
    assert_eq!(fixture.controller.update_features(&request).unwrap().records, []);
}

#[test]
fn disabling_elr_moves_its_members_to_isr() {
    let mut fixture = fixture();
    [1, 2].into_iter().for_each(|id| fixture.fence(id));
    assert_eq!(state(&fixture), (None, vec![], vec![1, 2]));
    disable_elr(&mut fixture);
    assert_eq!(state(&fixture), (None, vec![1, 2], vec![]));
    fixture.unfence(2);
    assert_eq!(
        state(&fixture),
        (Some(2), vec![1, 2], vec![]),
        "the new leader removes broker 1 from the ISR itself"
    );
    enable_elr(&mut fixture);
    assert_eq!(state(&fixture), (Some(2), vec![2], vec![]), "offline brokers leave the ISR");
}

#[test]
fn enabling_elr_moves_last_isr_member_to_elr() {
    let mut fixture = fixture();
    disable_elr(&mut fixture);
    [1, 2].into_iter().for_each(|id| fixture.fence(id));
    assert_eq!(state(&fixture), (None, vec![2], vec![]));
    enable_elr(&mut fixture);
    assert_eq!(state(&fixture), (None, vec![], vec![2]));
    fixture.unfence(1);
    assert_eq!(state(&fixture).0, None);
    fixture.unfence(2);
    assert_eq!(state(&fixture), (Some(2), vec![2], vec![]));
}

#[test]
fn enabling_elr_keeps_the_elr_of_a_leaderless_partition() {
    let mut fixture = fixture();
    fixture.fence(1);
    disable_elr(&mut fixture);
    // An ISR stays without a leader if a failover interrupts the controlled shutdown of its last member.
    let topic_id = fixture.image().topic_named("t").unwrap().id.0;
    let record = PartitionChangeRecord { topic_id, partition_id: 0, leader: -1, ..Default::default() };
    fixture.append(Decision::atomic(vec![record.into()], ()));
    assert_eq!(state(&fixture), (None, vec![2], vec![1]));
    enable_elr(&mut fixture);
    fixture.unfence(1);
    assert_eq!(state(&fixture), (Some(1), vec![1], vec![2]));
}

#[test]
fn broker_that_lost_records_leaves_an_elr_that_outlives_the_feature() {
    let mut fixture = fixture();
    fixture.fence(1);
    disable_elr(&mut fixture);
    assert_eq!(state(&fixture), (Some(2), vec![2], vec![1]));
    fixture.register(1);
    fixture.unfence(1);
    fixture.fence(2);
    assert_eq!(state(&fixture), (None, vec![2], vec![]));
}

#[test]
fn enabling_elr_during_a_controlled_shutdown_records_the_last_leader() {
    let mut fixture = fixture();
    disable_elr(&mut fixture);
    fixture.fence(1);
    fixture.shut_down(2);
    enable_elr(&mut fixture);
    fixture.register(2);
    assert_eq!(state(&fixture), (None, vec![], vec![]));
    assert_eq!(partition(&fixture).last_known_elr, [BrokerId(2)]);
}

#[test]
fn cancelled_reassignment_keeps_the_members_of_an_elr_that_outlives_the_feature() {
    let reassign = |fixture: &mut Fixture, replicas: Option<Vec<i32>>| {
        let topics = vec![("t".to_owned(), vec![ReassignedPartition { index: 0, replicas }])];
        let request = ReassignPartitions { topics, allow_factor_change: true };
        let decision = fixture.controller.reassign_partitions(&request).unwrap();
        fixture.append(decision).remove(0).1.remove(0).1.unwrap();
    };
    let set_isr = |fixture: &mut Fixture, isr: &[i32]| {
        let request = AlterPartition {
            key: fixture.image().topic_named("t").unwrap().key(PartitionIndex(0)),
            leader_epoch: partition(fixture).leader_epoch,
            partition_epoch: partition(fixture).partition_epoch,
            isr: isr.iter().map(|id| (BrokerId(*id), Some(fixture.epoch_of(*id)))).collect(),
            recovery: LeaderRecovery::Recovered,
        };
        let leader = partition(fixture).leader.unwrap();
        let request =
            AlterPartitions { leader, epoch: fixture.epoch_of(leader.0), partitions: vec![request] };
        let decision = fixture.controller.alter_partitions(&request).unwrap();
        fixture.append(decision).remove(0).1.unwrap();
    };
    let mut fixture = fixture();
    fixture.register(3);
    fixture.unfence(3);
    // Broker 4 stays fenced, so the reassignment does not complete.
    fixture.register(4);
    reassign(&mut fixture, Some(vec![3, 4]));
    set_isr(&mut fixture, &[1, 2, 3]);
    let first_leader = partition(&fixture).leader.unwrap().0;
    fixture.fence(first_leader);
    fixture.unfence(first_leader);
    // Both original replicas leave the ISR at once, so both are eligible.
    set_isr(&mut fixture, &[1, 2, 3]);
    set_isr(&mut fixture, &[3]);
    fixture.fence(1);
    fixture.fence(2);
    disable_elr(&mut fixture);
    assert_eq!(state(&fixture), (Some(3), vec![3], vec![1, 2]));
    reassign(&mut fixture, None);
    assert_eq!(state(&fixture), (None, vec![1, 2], vec![]));
}

/// The last leader may have lost records, but no other replica is eligible.
#[test]
fn last_leader_is_elected_after_unclean_restart() {
    for enabled_first in [false, true] {
        let mut fixture = fixture();
        disable_elr(&mut fixture);
        if enabled_first {
            enable_elr(&mut fixture);
        }
        [1, 2].into_iter().for_each(|id| fixture.fence(id));
        if !enabled_first {
            enable_elr(&mut fixture);
        }
        [1, 2].into_iter().for_each(|id| _ = fixture.register(id));
        assert_eq!(state(&fixture), (None, vec![], vec![]));
        if enabled_first {
            disable_elr(&mut fixture);
            assert_eq!(state(&fixture), (None, vec![2], vec![]));
        }
        fixture.unfence(2);
        fixture.recover();
        assert_eq!(state(&fixture), (Some(2), vec![2], vec![]));
        assert_eq!(partition(&fixture).recovery, LeaderRecovery::Recovering);
    }
}

#[test]
fn enabling_elr_makes_min_isr_cluster_wide() {
    let mut fixture = fixture();
    disable_elr(&mut fixture);
    let configs = vec![config("", None), config("1", Some("3")), config("2", Some("2"))];
    fixture.append(Decision::atomic(configs, ()));
    enable_elr(&mut fixture);
    let min_isr_of =
        |resource: &ConfigResource| fixture.image().overrides(resource).get(MIN_INSYNC_REPLICAS).cloned();
    assert_eq!(min_isr_of(&ConfigResource::cluster()).as_deref(), Some("1"));
    assert_eq!([1, 2].map(|id| min_isr_of(&ConfigResource::broker(BrokerId(id)))), [None, None]);
}
