//! Tests the balancer's rounds, and the controller's rules for decommissions and maintenance.

use super::*;
use crate::fixture::Fixture;
use crate::{AlterConfigs, AlteredConfig, AlteredResource, ElectLeaders, ElectionKind};

fn set(fixture: &mut Fixture, broker: &str, name: &str, value: &str) -> Result<(), String> {
    let configs = vec![AlteredConfig { name: name.into(), operation: 0, value: Some(value.into()) }];
    let resources = vec![AlteredResource { kind: ResourceKind::Broker.code(), name: broker.into(), configs }];
    let request = AlterConfigs { resources, replaces: false, validate_only: false };
    let decision = fixture.controller.alter_configs(&request).unwrap();
    fixture.append(decision).remove(0).map_err(|error| error.message)
}

fn run(fixture: &mut Fixture, round: &BalancerRound) -> bool {
    let decision = fixture.controller.balance(round).unwrap();
    !fixture.append(decision).is_empty()
}

fn round(fixture: &Fixture, key: PartitionKey, change: PlannedChange) -> BalancerRound {
    let epoch = fixture.image().partition(key).unwrap().partition_epoch;
    BalancerRound { changes: vec![(key, epoch, change)], ..BalancerRound::default() }
}

fn change(fixture: &mut Fixture, key: PartitionKey, change: PlannedChange) -> bool {
    let round = round(fixture, key, change);
    run(fixture, &round)
}

fn start(partition: PartitionKey, from: i32, to: i32, reason: Reason) -> PlannedChange {
    PlannedChange::Start(vec![RunningMove { partition, from, to, reason }])
}

/// The replicas and the leader.
fn state(fixture: &Fixture, key: PartitionKey) -> (Vec<i32>, i32) {
    let partition = fixture.image().partition(key).unwrap();
    (partition.replicas.iter().map(|id| id.0).collect(), partition.leader.unwrap().0)
}

#[test]
fn move_has_a_record_from_its_start_to_the_round_after_its_end() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let key = fixture.create_on("t", &[1, 2], &[]);
    assert!(change(&mut fixture, key, start(key, 1, 3, Reason::Bytes)));
    assert_eq!(state(&fixture, key), (vec![3, 2, 1], 1));
    run(&mut fixture, &BalancerRound::default());
    assert_eq!(fixture.replayed().balancer_state().running.len(), 1);

    assert_eq!(fixture.expand_isr(key, 3), Err(crate::Reason::NewLeaderElected));
    run(&mut fixture, &BalancerRound::default());
    assert_eq!(state(&fixture, key), (vec![3, 2], 3));
    assert!(!fixture.image().broker_defaults().contains_key(RUNNING_MOVES));
}

#[test]
fn outdated_plan_starts_nothing() {
    let outdated: [fn(&mut Fixture); 3] = [
        |fixture| fixture.fence(2),
        |fixture| fixture.fence(3),
        |fixture| set(fixture, "", DECOMMISSIONED, "3").unwrap(),
    ];
    for event in outdated {
        let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
        let key = fixture.create_on("t", &[1, 2], &[]);
        let planned = round(&fixture, key, start(key, 1, 3, Reason::Bytes));
        event(&mut fixture);
        assert!(!run(&mut fixture, &planned));
        assert!(!change(&mut fixture, key, start(key, 1, 3, Reason::Drain)));
        assert_eq!((state(&fixture, key).0, fixture.image().balancer_state().running), (vec![1, 2], vec![]));
    }
}

#[test]
fn only_an_own_move_is_cancelled() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3, 4]);
    let key = fixture.create_on("t", &[1, 2], &[]);
    assert!(change(&mut fixture, key, start(key, 1, 3, Reason::Bytes)));
    assert!(change(&mut fixture, key, PlannedChange::Cancel));
    assert_eq!(state(&fixture, key), (vec![1, 2], 1));

    assert!(change(&mut fixture, key, start(key, 1, 3, Reason::Bytes)));
    let partitions = vec![crate::ReassignedPartition { index: 0, replicas: Some(vec![4, 2]) }];
    let request =
        crate::ReassignPartitions { topics: vec![("t".into(), partitions)], allow_factor_change: true };
    let decision = fixture.controller.reassign_partitions(&request).unwrap();
    fixture.append(decision);
    assert!(!change(&mut fixture, key, PlannedChange::Cancel));
    assert!(!change(&mut fixture, key, PlannedChange::Lead(BrokerId(2))));
    assert_eq!((state(&fixture, key).0, fixture.image().balancer_state().running), (vec![4, 2, 1], vec![]));
}

#[test]
fn new_preferred_leader_leads_at_once() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let key = fixture.create_on("t", &[1, 2, 3], &[]);
    assert!(change(&mut fixture, key, PlannedChange::Lead(BrokerId(3))));
    assert_eq!(state(&fixture, key), (vec![3, 2, 1], 3));
    fixture.fence(2);
    assert!(!change(&mut fixture, key, PlannedChange::Lead(BrokerId(2))));
}

#[test]
fn broker_in_maintenance_leads_only_what_no_other_can() {
    let mut fixture = Fixture::with_brokers(&[1, 2]);
    let (shared, alone) = (fixture.create_on("a", &[1, 2], &[]), fixture.create_on("b", &[1], &[]));
    set(&mut fixture, "", MAINTENANCE, "1").unwrap();
    let decision = fixture.controller.relieve_maintenance().unwrap();
    assert_eq!(fixture.append(decision), 1);
    let elect = ElectLeaders { kind: ElectionKind::Preferred, partitions: None };
    fixture.elect(&elect);
    assert_eq!([shared, alone].map(|key| state(&fixture, key)), [(vec![1, 2], 2), (vec![1], 1)]);

    set(&mut fixture, "", MAINTENANCE, "").unwrap();
    fixture.elect(&elect);
    assert_eq!(state(&fixture, shared), (vec![1, 2], 1));
}

#[test]
fn decommissioned_broker_gets_no_new_topic_and_is_removed_when_empty_and_offline() {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    fixture.create_on("kept", &[2], &[]);
    set(&mut fixture, "", DECOMMISSIONED, "2,3").unwrap();
    let topic = crate::NewTopic { partitions: 6, replication_factor: 1, ..fixture.topic("t") };
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    assert_eq!(fixture.image().replicas_on(BrokerId(1)), 6);

    let removal = BalancerRound { removed: [1, 2, 3].map(BrokerId).into(), ..BalancerRound::default() };
    run(&mut fixture, &removal);
    assert_eq!(fixture.image().broker_count(), 3);
    [1, 2, 3].into_iter().for_each(|id| fixture.fence(id));
    run(&mut fixture, &removal);
    assert_eq!(Vec::from_iter(fixture.image().brokers().map(|broker| broker.id.0)), [1, 2]);
    assert_eq!(fixture.image().balancer_state().decommissioned, [2].into());
}

#[test]
fn invalid_requests_are_rejected() {
    let mut fixture = Fixture::with_brokers(&[1]);
    for (broker, name, value, error) in [
        ("1", balancer::ENABLE, "true", "default of all brokers"),
        ("", RUNNING_MOVES, "x", "Only the controller"),
        ("", MAINTENANCE, "one", "list of broker IDs"),
        ("", DECOMMISSIONED, "1,7", "broker 7"),
    ] {
        assert!(set(&mut fixture, broker, name, value).unwrap_err().contains(error), "{name}");
    }
}
