//! Tests for offline, returning, assigned and cordoned log directories.

use super::*;
use crate::fixture::{Fixture, disk};
use crate::{
    ElectLeaders, ElectionKind, LoseReplicas, Reason, ReassignPartitions, ReassignedPartition, Recovery,
};
use model::{EpochEnd, LeaderEpoch, Offset, PartitionIndex, PartitionKey, TopicId};

const UNCLEAN: (&str, &str) = ("unclean.leader.election.enable", "true");

/// Three brokers, and a partition whose replicas are in their brokers' directory 0.
fn placed(replicas: &[i32], configs: &[(&str, &str)]) -> (Fixture, PartitionKey) {
    let mut fixture = Fixture::with_disks(&[1, 2, 3]);
    let key = fixture.create_on("a", replicas, configs);
    for id in replicas {
        fixture.assign(*id, key, disk(*id, 0)).unwrap();
    }
    (fixture, key)
}

/// The leader, the ISR and the ELR.
fn state(fixture: &Fixture, key: PartitionKey) -> (Option<i32>, Vec<i32>, Vec<i32>) {
    let partition = fixture.image().partition(key).unwrap();
    let ids = |ids: &[BrokerId]| ids.iter().map(|id| id.0).collect();
    (partition.leader.map(|id| id.0), ids(&partition.isr), ids(&partition.elr))
}

fn recorded(fixture: &Fixture, key: PartitionKey, id: i32) -> DirectoryId {
    fixture.image().partition(key).unwrap().directory(BrokerId(id)).unwrap()
}

fn broker(fixture: &Fixture, id: i32) -> &Broker {
    fixture.image().broker(BrokerId(id)).unwrap()
}

fn cordon_disks(fixture: &mut Fixture, id: i32, disks: &[u64]) {
    let cordoned = disks.iter().map(|index| disk(id, *index)).collect();
    fixture.heartbeat_with(id, |request| request.cordoned_directories = Some(cordoned));
}

/// Runs the due recoveries, in which only the brokers of `ends` respond, each with its log end offset.
fn recover_with(fixture: &mut Fixture, ends: &[(i32, i64)]) {
    let mut recoveries = fixture.controller.recoveries();
    for recovery in &mut recoveries {
        for &(id, end) in ends {
            let epoch = if end == 0 { LeaderEpoch::UNKNOWN } else { LeaderEpoch(0) };
            recovery.record_epoch_end(BrokerId(id), recovery.epoch, EpochEnd { epoch, end: Offset(end) });
        }
    }
    let decision = fixture.controller.recover(&recoveries).unwrap();
    fixture.append(decision);
}

#[test]
fn offline_directory_moves_only_its_leaderships() {
    let (mut fixture, key) = placed(&[1, 2, 3], &[]);
    let (other, unassigned) = (fixture.create_on("b", &[1, 2], &[]), fixture.create_on("c", &[1, 2], &[]));
    fixture.assign(1, other, disk(1, 1)).unwrap();
    assert!(!fixture.report_offline(1, &[0]).fenced);
    assert_eq!(broker(&fixture, 1).directories, [disk(1, 1), disk(1, 2)]);
    assert_eq!(state(&fixture, key), (Some(2), vec![2, 3], vec![]));
    assert_eq!(state(&fixture, other), (Some(1), vec![1, 2], vec![]));
    assert_eq!(state(&fixture, unassigned), (Some(1), vec![1, 2], vec![]));
    let end = fixture.end;
    fixture.report_offline(1, &[0, 9]);
    assert_eq!(fixture.end, end, "a repeated or unknown directory needs no record");
}

#[test]
fn broker_without_an_online_directory_is_fenced_and_keeps_its_list() {
    let (mut fixture, key) = placed(&[1, 2], &[]);
    for _ in 0..2 {
        assert!(fixture.report_offline(1, &[0, 1, 2]).fenced);
    }
    assert_eq!(broker(&fixture, 1).directories.len(), 3);
    assert_eq!(state(&fixture, key).0, Some(2));
}

#[test]
fn unfenced_broker_leads_nothing_in_a_directory_of_the_same_heartbeat() {
    let (mut fixture, key) = placed(&[1], &[]);
    fixture.fence(1);
    assert!(!fixture.report_offline(1, &[0]).fenced);
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]));
}

#[test]
fn returning_directory_leads_again_in_the_same_epoch() {
    let (mut fixture, key) = placed(&[1], &[]);
    let epoch = fixture.epoch_of(1);
    cordon_disks(&mut fixture, 1, &[0]);
    fixture.report_offline(1, &[0]);
    assert_eq!(fixture.amend(1, &[0, 1, 2]), epoch);
    assert_eq!(state(&fixture, key), (Some(1), vec![1], vec![]));
    assert_eq!(broker(&fixture, 1).cordoned, Some(vec![disk(1, 0)]));
    fixture.amend(1, &[1]);
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]), "a dropped directory is offline");
    fixture.fence(1);
    fixture.amend(1, &[0, 1]);
    assert_eq!((broker(&fixture, 1).fenced, state(&fixture, key).0), (true, None));
}

#[test]
fn older_incarnation_with_one_common_directory_is_stale() {
    let mut fixture = Fixture::with_disks(&[1]);
    let mut late = fixture.registration(1);
    (late.directories, late.previous_epoch) = (vec![disk(1, 0), disk(1, 5)], Some(fixture.epoch_of(1)));
    fixture.restart_with(1, &[0, 1], true);
    let rejected = fixture.controller.register_broker(&late, fixture.end, false).unwrap_err();
    assert_eq!(rejected.reason, Reason::StaleBrokerEpoch);
}

#[test]
fn replica_joins_the_isr_only_once_its_directory_is_back_or_replaced() {
    let (mut fixture, key) = placed(&[1, 2, 3], &[]);
    fixture.report_offline(2, &[0]);
    fixture.report_offline(3, &[0]);
    assert_eq!(fixture.expand_isr(key, 2), Err(Reason::IneligibleReplica));
    fixture.amend(2, &[0, 1, 2]);
    fixture.expand_isr(key, 2).unwrap();
    assert_eq!(recorded(&fixture, key, 2), disk(2, 0));
    fixture.restart_with(3, &[5, 1, 2], true);
    fixture.assign(3, key, disk(3, 5)).unwrap();
    assert_eq!(recorded(&fixture, key, 3), disk(3, 0), "the replica stays marked as incomplete");
    fixture.expand_isr(key, 3).unwrap();
    assert_eq!(recorded(&fixture, key, 3), DirectoryId::UNASSIGNED);
    fixture.assign(3, key, disk(3, 5)).unwrap();
    assert_eq!((recorded(&fixture, key, 3), state(&fixture, key).1), (disk(3, 5), vec![1, 2, 3]));
}

#[test]
fn assignment_keeps_the_leader_epoch_and_a_repeated_one_writes_nothing() {
    let (mut fixture, key) = placed(&[1, 2], &[]);
    fixture.assign(1, key, disk(1, 1)).unwrap();
    assert_eq!(fixture.image().partition(key).unwrap().leader_epoch, LeaderEpoch(0));
    let end = fixture.end;
    fixture.assign(1, key, disk(1, 1)).unwrap();
    assert_eq!((fixture.end, recorded(&fixture, key, 1)), (end, disk(1, 1)));
}

#[test]
fn assignment_to_an_offline_directory_ends_the_leadership() {
    let (mut fixture, key) = placed(&[1, 2], &[("min.insync.replicas", "2")]);
    fixture.report_offline(1, &[2]);
    fixture.assign(1, key, disk(1, 2)).unwrap();
    assert_eq!(state(&fixture, key), (Some(2), vec![2], vec![1]));
}

#[test]
fn invalid_assignments_are_rejected_and_a_lost_replica_stays_marked() {
    let (mut fixture, key) = placed(&[1, 2], &[]);
    for reserved in [DirectoryId::UNASSIGNED, DirectoryId::MIGRATING, DirectoryId::LOST, OUTDATED] {
        assert_eq!(fixture.assign(1, key, reserved), Err(Reason::InvalidRequest));
    }
    assert_eq!(fixture.assign(3, key, disk(3, 0)), Err(Reason::InvalidRequest));
    let unknown = PartitionKey { index: PartitionIndex(1), ..key };
    assert_eq!(fixture.assign(1, unknown, disk(1, 0)), Err(Reason::UnknownTopicOrPartition));
    let unknown = PartitionKey { topic: TopicId(Uuid([3; 16])), ..key };
    assert_eq!(fixture.assign(1, unknown, disk(1, 0)), Err(Reason::UnknownTopicId));
    let lost = LoseReplicas { broker: BrokerId(2), epoch: fixture.epoch_of(2), partitions: [key].into() };
    let mut open = fixture.controller.open_log_queries(&lost);
    open.retain(|query| query.closed_in.is_none());
    let decision = fixture.controller.lose_replicas(&lost, &open).unwrap();
    fixture.append(decision);
    fixture.assign(2, key, disk(2, 1)).unwrap();
    assert_eq!(recorded(&fixture, key, 2), DirectoryId::LOST);
}

#[test]
fn replica_in_an_offline_directory_is_neither_queried_nor_elected() {
    let (mut fixture, key) = placed(&[1], &[UNCLEAN]);
    fixture.report_offline(1, &[0]);
    let queries = |recovery: &Recovery| recovery.pending_queries().count();
    assert_eq!(fixture.controller.recoveries().iter().map(queries).sum::<usize>(), 0);
    fixture.recover();
    fixture.elect(&ElectLeaders { kind: ElectionKind::Unclean, partitions: None });
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]));
    // After a restart the broker cannot read the directory's ID, so it does not report it.
    fixture.restart_with(1, &[1, 2], true);
    fixture.recover();
    assert_eq!((state(&fixture, key).0, recorded(&fixture, key, 1)), (None, disk(1, 0)));
}

#[test]
fn unclean_election_does_not_wait_for_an_offline_directory() {
    let (mut fixture, key) = placed(&[1, 2, 3], &[UNCLEAN]);
    fixture.restart_with(2, &[0, 1, 2], false);
    fixture.restart_with(3, &[0, 1, 2], false);
    fixture.report_offline(1, &[0]);
    recover_with(&mut fixture, &[(2, 5), (3, 7)]);
    assert_eq!(state(&fixture, key), (Some(3), vec![3], vec![]));
}

#[test]
fn partition_waits_for_its_only_complete_replica_until_the_disk_is_replaced() {
    let (mut fixture, key) = placed(&[1, 2, 3], &[("min.insync.replicas", "2")]);
    fixture.restart_with(2, &[0, 1, 2], false);
    fixture.restart_with(3, &[0, 1, 2], false);
    fixture.report_offline(1, &[0]);
    recover_with(&mut fixture, &[(2, 5), (3, 7)]);
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]));
    fixture.restart_with(1, &[1, 2], true);
    recover_with(&mut fixture, &[(2, 5), (3, 7)]);
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]));
    fixture.restart_with(1, &[5, 1, 2], true);
    recover_with(&mut fixture, &[(1, 0), (2, 5), (3, 7)]);
    assert_eq!(state(&fixture, key), (Some(3), vec![3], vec![]));
}

#[test]
fn cordoned_broker_gets_no_replica_and_is_no_target_of_a_reassignment() {
    let (mut fixture, _) = placed(&[1, 2], &[]);
    cordon_disks(&mut fixture, 2, &[0, 1]);
    assert!(broker(&fixture, 2).takes_replicas());
    fixture.report_offline(2, &[2]);
    cordon_disks(&mut fixture, 3, &[0, 1, 2]);
    let topic = crate::NewTopic { partitions: 4, ..fixture.topic("b") };
    fixture.create(vec![topic]).unwrap();
    assert_eq!([1, 2, 3].map(|id| fixture.image().replicas_on(BrokerId(id))), [5, 1, 0]);
    let reassign = |replicas: &[i32]| {
        let partitions = vec![ReassignedPartition { index: 0, replicas: Some(replicas.to_vec()) }];
        let request =
            ReassignPartitions { topics: vec![("a".to_owned(), partitions)], allow_factor_change: true };
        let mut outcomes = fixture.controller.reassign_partitions(&request).unwrap().reply;
        outcomes.remove(0).1.remove(0).1.map_err(|error| error.reason)
    };
    assert_eq!(reassign(&[2, 1]), Err(Reason::InvalidReplicaAssignment));
    assert_eq!(reassign(&[1, 3]), Err(Reason::InvalidReplicaAssignment));
    assert_eq!(reassign(&[1]), Ok(()));
}

#[test]
fn cordons_change_only_when_a_heartbeat_reports_others() {
    let mut fixture = Fixture::with_disks(&[1]);
    let end = fixture.end;
    cordon_disks(&mut fixture, 1, &[]);
    cordon_disks(&mut fixture, 1, &[0, 1]);
    cordon_disks(&mut fixture, 1, &[1, 0]);
    fixture.heartbeat(1);
    assert_eq!(fixture.end, Offset(end.0 + 1));
    cordon_disks(&mut fixture, 1, &[]);
    assert_eq!(broker(&fixture, 1).cordoned, Some(Vec::new()));
}

#[test]
fn replica_that_has_left_a_full_directory_leads_again() {
    let (mut fixture, key) = placed(&[1], &[]);
    fixture.report_offline(1, &[0]);
    assert_eq!(state(&fixture, key), (None, vec![], vec![1]));
    fixture.assign(1, key, disk(1, 1)).unwrap();
    assert_eq!((state(&fixture, key), recorded(&fixture, key, 1)), ((Some(1), vec![1], vec![]), disk(1, 1)));
}
