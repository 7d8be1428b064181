//! Tests which replica unclean recovery elects. A log is written as the list of its records' epochs.

use super::*;
use crate::fixture::Fixture;
use crate::topics::create_topics::ReplicaAssignment;
use crate::{
    AlterConfigs, AlteredConfig, AlteredResource, ElectLeaders, ElectionKind, LoseReplicas, ResourceKind,
};
use model::PartitionIndex;
use proptest::prelude::*;

/// A partition on brokers 1 to 3, led by broker 1. Its leader epoch ends up above all record epochs in these
/// tests.
fn fixture(configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = Fixture::with_brokers(&[1, 2, 3]);
    let mut topic = fixture.topic("t");
    topic.assignments = vec![ReplicaAssignment { partition: 0, brokers: vec![1, 2, 3] }];
    topic.configs = configs.iter().map(|(name, value)| (name.to_string(), Some(value.to_string()))).collect();
    fixture.create(vec![topic]).unwrap().remove(0).1.unwrap();
    fixture
}

/// All brokers restart after a power loss, broker 3 is the last leader, and the brokers in `back` are
/// available.
fn after_a_power_cut(back: &[i32]) -> Fixture {
    restart_all(fixture(&[]), back)
}

fn restart_all(mut fixture: Fixture, back: &[i32]) -> Fixture {
    [1, 2, 3].into_iter().for_each(|id| _ = fixture.register(id));
    back.iter().for_each(|id| fixture.unfence(*id));
    fixture
}

fn set_unclean_election(fixture: &mut Fixture, is_enabled: bool) {
    let configs = vec![AlteredConfig {
        name: "unclean.leader.election.enable".into(),
        operation: AlteredConfig::SET,
        value: Some(is_enabled.to_string()),
    }];
    let resources = vec![AlteredResource { kind: ResourceKind::Topic.code(), name: "t".into(), configs }];
    let request = AlterConfigs { resources, replaces: false, validate_only: false };
    let decision = fixture.controller.alter_configs(&request).unwrap();
    fixture.append(decision).remove(0).unwrap();
}

fn leader(fixture: &Fixture) -> Option<i32> {
    let topic = fixture.image().topic_named("t").unwrap();
    topic.partition(PartitionIndex(0)).unwrap().leader.map(|id| id.0)
}

/// Responds to all queries for the replicas that have a log in `logs`, which starts with broker 1.
fn respond(recovery: &mut Recovery, logs: [Option<&[i32]>; 3]) {
    for _ in 0..2 {
        let queries: Vec<_> = recovery.pending_queries().map(|(broker, up_to)| (broker.id, up_to)).collect();
        for (id, up_to) in queries {
            let Some(log) = logs[id.0 as usize - 1] else { continue };
            let count = log.partition_point(|epoch| *epoch <= up_to.0);
            let epoch = log[..count].last().map_or(LeaderEpoch::UNKNOWN, |epoch| LeaderEpoch(*epoch));
            recovery.record_epoch_end(id, up_to, EpochEnd { epoch, end: Offset(count as i64) });
        }
    }
}

fn recover_by(fixture: &mut Fixture, logs: [Option<&[i32]>; 3]) -> Option<i32> {
    let mut due = fixture.controller.recoveries();
    due.iter_mut().for_each(|recovery| respond(recovery, logs));
    let decision = fixture.controller.recover(&due).unwrap();
    fixture.append(decision);
    leader(fixture)
}

fn elected(logs: [&[i32]; 3]) -> i32 {
    recover_by(&mut after_a_power_cut(&[1, 2, 3]), logs.map(Some)).unwrap()
}

#[test]
fn unclean_recovery_elects_most_complete_log_over_last_leader() {
    assert_eq!(elected([&[0, 0], &[0, 0, 0], &[0]]), 2);
    assert_eq!(elected([&[0, 0, 0, 0], &[0, 1], &[0]]), 2, "a later epoch wins over a longer log");
    assert_eq!(elected([&[0], &[0], &[]]), 1);
    assert_eq!(elected([&[0, 1], &[0, 1], &[0, 1]]), 3, "the last leader lost nothing");
}

/// Broker 3 committed its second record as the leader of epoch 2, which has no records. Broker 1 led before
/// it.
#[test]
fn later_epoch_loses_if_log_diverges_from_last_leader() {
    assert_eq!(elected([&[0, 1, 1], &[0, 0], &[0, 0]]), 3);
}

#[test]
fn incomplete_replica_is_not_elected_and_its_successor_has_all_its_records() {
    let elected = |back: &[i32], incomplete, logs| {
        let mut fixture = restart_all(fixture(&[("min.insync.replicas", "2")]), back);
        let mut due = fixture.controller.recoveries();
        due[0].record_incomplete(BrokerId(incomplete), EpochEnd { epoch: LeaderEpoch(0), end: Offset(2) });
        respond(&mut due[0], logs);
        let decision = fixture.controller.recover(&due).unwrap();
        fixture.append(decision);
        leader(&fixture)
    };
    let all = &[1, 2, 3];
    assert_eq!(elected(all, 3, [Some(&[0, 0]), Some(&[0, 0, 1]), None]), Some(2));
    assert_eq!(elected(all, 3, [Some(&[0, 0]), Some(&[0]), None]), Some(1));
    assert_eq!(elected(all, 3, [Some(&[0, 1, 1]), Some(&[0]), None]), None);
    assert_eq!(elected(all, 3, [None, Some(&[0, 0, 0]), None]), None, "broker 1 may have more");
    assert_eq!(elected(&[2, 3], 3, [None, Some(&[0, 0, 0]), None]), None, "broker 1 may have more");
    assert_eq!(elected(all, 1, [None, Some(&[0]), Some(&[0])]), Some(3));
}

#[test]
fn incomplete_leader_has_no_successor_if_all_copies_of_a_record_may_be_lost() {
    let can_elect = |min_isr, unclean, incomplete: &[i32]| {
        let mut fixture = restart_all(fixture(&[("min.insync.replicas", min_isr)]), &[1, 2, 3]);
        // If it were enabled during the restart, the first broker to return would lead without a comparison.
        set_unclean_election(&mut fixture, unclean);
        let mut recovery = fixture.controller.recoveries().remove(0);
        for id in incomplete {
            recovery.record_incomplete(BrokerId(*id), EpochEnd { epoch: LeaderEpoch(0), end: Offset(1) });
        }
        respond(&mut recovery, [Some(&[0, 0]); 3]);
        let decision = fixture.controller.recover(std::slice::from_ref(&recovery)).unwrap();
        fixture.append(decision);
        assert_eq!(leader(&fixture), recovery.can_elect().then_some(1));
        recovery.can_elect()
    };
    assert!(!can_elect("1", false, &[3]));
    assert!(can_elect("1", true, &[3]));
    assert!(can_elect("2", false, &[3]));
    assert!(!can_elect("2", false, &[2, 3]));
}

/// Only brokers 2 and 3 have the latest records. Broker 2 gives up its replica, and broker 3 loses power.
#[test]
fn replica_that_is_marked_as_lost_counts_as_incomplete() {
    let mut fixture = fixture(&[("min.insync.replicas", "2")]);
    fixture.fence(1);
    fixture.unfence(1);
    let partitions = [fixture.image().topic_named("t").unwrap().key(PartitionIndex(0))].into();
    let request = LoseReplicas { broker: BrokerId(2), epoch: fixture.epoch_of(2), partitions };
    let decision = fixture.controller.lose_replicas(&request).unwrap();
    fixture.append(decision).remove(0).1.unwrap();
    fixture.register(3);
    fixture.unfence(3);

    let compare = |mut recovery: Recovery| {
        recovery.record_incomplete(BrokerId(3), EpochEnd { epoch: LeaderEpoch(0), end: Offset(1) });
        respond(&mut recovery, [Some(&[0, 0]), None, None]);
        [recovery]
    };
    let due = compare(fixture.controller.recoveries().remove(0));
    assert_eq!(fixture.controller.recover(&due).unwrap().records, []);

    let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
    let requested = compare(fixture.controller.recoveries_for(&request).remove(0));
    let decision = fixture.controller.elect_leaders(&request, &requested).unwrap();
    fixture.append(decision);
    assert_eq!(leader(&fixture), Some(1));
}

#[test]
fn unresponsive_last_leader_is_elected() {
    let mut fixture = after_a_power_cut(&[1, 2, 3]);
    assert_eq!(recover_by(&mut fixture, [Some(&[0, 0]), Some(&[0]), None]), Some(3));
}

#[test]
fn last_leader_with_fully_deleted_log_is_elected_without_comparison() {
    let fixture = after_a_power_cut(&[1, 2, 3]);
    let mut recovery = fixture.controller.recoveries().remove(0);
    respond(&mut recovery, [Some(&[0, 0, 0]), Some(&[]), None]);
    recovery.record_epoch_end(
        BrokerId(3),
        recovery.epoch,
        EpochEnd { epoch: LeaderEpoch::UNKNOWN, end: Offset(2) },
    );
    assert_eq!((recovery.pending_queries().count(), recovery.best()), (0, Some(BrokerId(3))));
}

#[test]
fn replica_whose_log_starts_after_last_leader_end_is_ahead() {
    let best = |start| {
        let mut recovery = after_a_power_cut(&[1, 2, 3]).controller.recoveries().remove(0);
        respond(&mut recovery, [Some(&[0, 0, 1, 1]), Some(&[]), Some(&[0, 0])]);
        recovery.record_epoch_end(
            BrokerId(1),
            LeaderEpoch(0),
            EpochEnd { epoch: LeaderEpoch::UNKNOWN, end: Offset(start) },
        );
        recovery.best().map(|id| id.0)
    };
    assert_eq!([best(2), best(1)], [Some(1), Some(3)]);
}

#[test]
fn newly_available_replica_invalidates_comparison() {
    let mut fixture = after_a_power_cut(&[2, 3]);
    let mut due = fixture.controller.recoveries();
    respond(&mut due[0], [None, Some(&[0]), Some(&[0])]);
    fixture.unfence(1);
    assert_eq!(fixture.controller.recover(&due).unwrap().records, []);
}

#[test]
fn recovery_needs_last_leader_and_waits_for_other_replicas() {
    let awaits = |back: &[i32]| {
        let due = after_a_power_cut(back).controller.recoveries();
        due.first().map(|recovery| recovery.awaits_others)
    };
    assert_eq!([awaits(&[1, 2]), awaits(&[2, 3]), awaits(&[1, 2, 3])], [None, Some(true), Some(false)]);
}

#[test]
fn response_from_previous_incarnation_is_discarded() {
    let mut fixture = after_a_power_cut(&[1, 2, 3]);
    let mut due = fixture.controller.recoveries();
    respond(&mut due[0], [Some(&[0, 0]), Some(&[0]), Some(&[0])]);
    fixture.register(1);
    fixture.unfence(1);
    assert_eq!(fixture.controller.recover(&due).unwrap().records, []);
    assert_eq!(recover_by(&mut fixture, [Some(&[]), Some(&[0]), Some(&[0])]), Some(3));
}

/// Brokers 2 and 3 are available but outside the ISR when broker 1 is fenced.
fn without_the_leader(configs: &[(&str, &str)]) -> Fixture {
    let mut fixture = fixture(configs);
    for id in [2, 3] {
        fixture.fence(id);
        fixture.unfence(id);
    }
    fixture.fence(1);
    assert_eq!(leader(&fixture), None);
    fixture
}

#[test]
fn unclean_election_config_elects_longest_log_without_waiting() {
    let mut fixture = without_the_leader(&[("unclean.leader.election.enable", "true")]);
    assert!(!fixture.controller.recoveries()[0].awaits_others);
    assert_eq!(recover_by(&mut fixture, [None, Some(&[0]), Some(&[0, 0])]), Some(3));
}

#[test]
fn unresponsive_first_replica_is_not_skipped() {
    let mut fixture = without_the_leader(&[("unclean.leader.election.enable", "true")]);
    assert_eq!(recover_by(&mut fixture, [None, None, Some(&[0])]), Some(2));
}

#[test]
fn requested_unclean_election_elects_longest_log() {
    let mut fixture = without_the_leader(&[]);
    assert_eq!(fixture.controller.recoveries(), []);
    let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
    let mut recoveries = fixture.controller.recoveries_for(&request);
    respond(&mut recoveries[0], [None, Some(&[0]), Some(&[0, 0])]);
    let decision = fixture.controller.elect_leaders(&request, &recoveries).unwrap();
    fixture.append(decision);
    assert_eq!(leader(&fixture), Some(3));
}

/// Generates realistic logs. Each epoch's leader extends a prefix of an earlier leader's log, and each
/// replica has a prefix of one of those logs.
fn logs() -> impl Strategy<Value = [Vec<i32>; 3]> {
    let part = || (any::<prop::sample::Index>(), any::<prop::sample::Index>());
    ([(part(), 0..4usize), (part(), 0..4usize), (part(), 0..4usize)], [part(), part(), part()]).prop_map(
        |(leaders, replicas)| {
            let mut led: Vec<Vec<i32>> = vec![Vec::new()];
            let take = |led: &[Vec<i32>], (which, length): (prop::sample::Index, prop::sample::Index)| {
                let log = which.get(led);
                log[..length.index(log.len() + 1)].to_vec()
            };
            for (epoch, (from, written)) in (0..).zip(leaders) {
                led.push([take(&led, from), vec![epoch; written]].concat());
            }
            replicas.map(|part| take(&led, part))
        },
    )
}

proptest! {
    #[test]
    fn elected_log_extends_last_leader_and_is_not_a_prefix_of_another(logs in logs()) {
        let leader = &logs[elected([&logs[0], &logs[1], &logs[2]]) as usize - 1];
        prop_assert!(leader.starts_with(&logs[2]));
        prop_assert!(!logs.iter().any(|other| other.starts_with(leader) && other.len() > leader.len()));
    }
}
