//! Tests which replica unclean recovery elects. A log is written as the list of its records' epochs.

use super::*;
use crate::fixture::Fixture;
use crate::topics::create_topics::ReplicaAssignment;
use crate::{ElectLeaders, ElectionKind, LoseReplicas};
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

fn leader(fixture: &Fixture) -> Option<i32> {
    let topic = fixture.image().topic_named("t").unwrap();
    topic.partition(PartitionIndex(0)).unwrap().leader.map(|id| id.0)
}

/// Responds to all queries for the replicas that have a log in `logs`, which starts with broker 1. The
/// logs of those that are marked as lost are closed.
fn respond(recovery: &mut Recovery, logs: [Option<&[i32]>; 3]) {
    for _ in 0..2 {
        let queries: Vec<_> = recovery.pending_queries().map(|(broker, up_to)| (broker.id, up_to)).collect();
        for (id, up_to) in queries {
            let Some(log) = logs[id.0 as usize - 1] else { continue };
            let count = log.partition_point(|epoch| *epoch <= up_to.0);
            let epoch = log[..count].last().map_or(LeaderEpoch::UNKNOWN, |epoch| LeaderEpoch(*epoch));
            let end = EpochEnd { epoch, end: Offset(count as i64) };
            recovery.record_prefix_end(id, up_to, end);
            recovery.record_epoch_end(id, up_to, end);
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

/// Marks the replica of a broker that has not been able to open its log.
fn mark_lost(fixture: &mut Fixture, id: i32) {
    let partitions = [fixture.image().topic_named("t").unwrap().key(PartitionIndex(0))].into();
    let request = LoseReplicas { broker: BrokerId(id), epoch: fixture.epoch_of(id), partitions };
    let mut confirmed = fixture.controller.open_log_queries(&request);
    confirmed.retain(|query| query.closed_in.is_some());
    let decision = fixture.controller.lose_replicas(&request, &confirmed).unwrap();
    fixture.append(decision);
}

/// The leader without an operator, and the one after an unclean election. Broker 3 is the last leader.
fn elected_with_lost(min_isr: &str, lost: &[i32], logs: [Option<&[i32]>; 3]) -> (Option<i32>, Option<i32>) {
    let mut fixture = restart_all(fixture(&[("min.insync.replicas", min_isr)]), &[1, 2, 3]);
    lost.iter().for_each(|id| mark_lost(&mut fixture, *id));
    let automatic = recover_by(&mut fixture, logs);
    let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
    let mut recoveries = fixture.controller.recoveries_for(&request);
    recoveries.iter_mut().for_each(|recovery| respond(recovery, logs));
    let decision = fixture.controller.elect_leaders(&request, &recoveries).unwrap();
    fixture.append(decision);
    (automatic, leader(&fixture))
}

#[test]
fn successor_of_an_incomplete_last_leader_contains_every_log_that_may_be_complete() {
    let elected = |logs: [&[i32]; 3]| elected_with_lost("2", &[3], logs.map(Some));
    assert_eq!(elected([&[0, 0], &[0, 0, 1], &[0, 0]]), (Some(2), Some(2)));
    assert_eq!(elected([&[0, 0], &[0], &[0, 0]]), (Some(1), Some(1)), "an intact replica wins a tie");
    assert_eq!(elected([&[0, 0], &[0, 0], &[0, 0, 0]]), (Some(3), Some(3)), "the prefix has all of them");
    assert_eq!(elected([&[0, 1, 1], &[0, 0, 0], &[0, 0]]), (Some(2), Some(2)), "broker 1 has diverged");
    assert_eq!(
        elected([&[0, 1, 1], &[0, 0], &[0]]),
        (None, Some(1)),
        "either may have the committed records"
    );
}

#[test]
fn partition_waits_for_an_operator_if_all_copies_of_a_record_may_be_lost() {
    let logs: [Option<&[i32]>; 3] = [Some(&[0, 0]), Some(&[0, 0, 0]), Some(&[0])];
    assert_eq!(elected_with_lost("1", &[3], logs), (None, Some(2)));
    assert_eq!(elected_with_lost("2", &[2, 3], logs), (None, Some(2)));
    assert_eq!(elected_with_lost("3", &[2, 3], logs), (Some(2), Some(2)));
    assert_eq!(
        elected_with_lost("2", &[3], [None, logs[1], logs[2]]),
        (None, Some(2)),
        "broker 1 may have more"
    );
    assert_eq!(
        elected_with_lost("1", &[1, 2], [logs[2]; 3]),
        (Some(3), Some(3)),
        "the last leader is intact"
    );
}

#[test]
fn requested_election_of_an_incomplete_replica_waits_for_each_running_one() {
    let logs: [Option<&[i32]>; 3] = [None, Some(&[]), Some(&[])];
    for lost in [&[2, 3][..], &[1, 2, 3]] {
        assert_eq!(elected_with_lost("1", lost, logs), (None, None), "broker 1 may have all records");
    }

    let elect = |running: &[i32]| {
        let mut fixture = restart_all(fixture(&[("min.insync.replicas", "1")]), running);
        [2, 3].into_iter().for_each(|id| mark_lost(&mut fixture, id));
        let request = ElectLeaders { kind: ElectionKind::Unclean, partitions: None };
        let mut recoveries = fixture.controller.recoveries_for(&request);
        respond(&mut recoveries[0], logs);
        fixture.controller.elect_leaders(&request, &recoveries).unwrap().reply.remove(0).1.remove(0).1
    };
    let error = elect(&[1, 2, 3]).unwrap_err();
    assert!(format!("{error:?}").contains("Broker 1 has not reported its log"), "{error:?}");
    assert_eq!(elect(&[2, 3]), Ok(()), "the operator has stopped broker 1");
}

#[test]
fn replica_on_a_replaced_disk_counts_as_incomplete() {
    let mut fixture = restart_all(fixture(&[("min.insync.replicas", "2")]), &[1, 3]);
    fixture.replace_disk(2);
    mark_lost(&mut fixture, 3);
    assert_eq!(recover_by(&mut fixture, [Some(&[0, 0]), Some(&[]), Some(&[0])]), None);
}

#[test]
fn only_replica_is_elected_when_it_has_opened_its_log_again() {
    let mut fixture = Fixture::with_brokers(&[1]);
    let topic = fixture.topic("t");
    fixture.create(vec![topic]).unwrap();
    mark_lost(&mut fixture, 1);
    assert_eq!(recover_by(&mut fixture, [Some(&[0]), None, None]), None);
    for (epoch, end, elected) in [(-1, 0, None), (0, 1, Some(1))] {
        let mut recovery = fixture.controller.recoveries().remove(0);
        recovery.record_epoch_end(
            BrokerId(1),
            recovery.epoch,
            EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) },
        );
        let decision = fixture.controller.recover(&[recovery]).unwrap();
        fixture.append(decision);
        assert_eq!(leader(&fixture), elected, "an empty log may be on a new disk");
    }
}

/// Broker 3, the last leader, reports its log while it is still fenced.
fn elected_with_outdated(configs: &[(&str, &str)], logs: [Option<&[i32]>; 3]) -> Option<i32> {
    let back = Vec::from_iter([1, 2].into_iter().filter(|id| logs[*id as usize - 1].is_some()));
    let mut fixture = restart_all(fixture(configs), &back);
    mark_lost(&mut fixture, 3);
    fixture.unfence(3);
    recover_by(&mut fixture, logs)
}

#[test]
fn outdated_last_leader_is_replaced_by_a_log_that_contains_all_others() {
    let elected = |logs: [&[i32]; 3]| elected_with_outdated(&[], logs.map(Some));
    assert_eq!(elected([&[0], &[0, 0, 2], &[0, 0]]), Some(2));
    assert_eq!(elected([&[], &[], &[]]), Some(1));
    assert_eq!(elected([&[0], &[0, 0, 2], &[0, 1]]), None, "it has diverged");
    assert_eq!(elected([&[0], &[0, 0], &[]]), None, "it was discarded");
    assert_eq!(elected_with_outdated(&[], [None, Some(&[0, 0]), Some(&[0])]), None, "broker 1 may have more");
}

#[test]
fn unclean_election_config_elects_no_outdated_replica_while_the_others_are_down() {
    let configs = [("unclean.leader.election.enable", "true")];
    assert_eq!(elected_with_outdated(&configs, [None, None, Some(&[0])]), None);
    assert_eq!(elected_with_outdated(&configs, [None, Some(&[0]), Some(&[])]), Some(2));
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
    assert_eq!(
        (recovery.pending_queries().count(), recovery.best().map(|it| it.broker.id)),
        (0, Some(BrokerId(3)))
    );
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
        recovery.best().map(|it| it.broker.id.0)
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

/// Broker 1 is fenced last and returns alone. Returns the time that it waits for the others, if that is
/// shortened.
fn wait_after(was_killed: bool, before_return: impl FnOnce(&mut Fixture)) -> Option<Instant> {
    let mut fixture = fixture(&[]);
    [2, 3].into_iter().for_each(|id| fixture.fence(id));
    fixture.heartbeat(1);
    before_return(&mut fixture);
    let mut lookup = fixture.registration(1);
    lookup.incarnation = fixture.image().broker(BrokerId(1)).unwrap().incarnation;
    (lookup.endpoints, lookup.previous_epoch) = (Vec::new(), was_killed.then(|| fixture.epoch_of(1)));
    fixture.controller.record_lookup(&lookup);
    fixture.register(1);
    fixture.unfence(1);
    let recovery = fixture.controller.recoveries().remove(0);
    assert!(recovery.awaits_others);
    recovery.awaits_until()
}

#[test]
fn killed_last_leader_waits_for_absent_replicas_only_until_its_session_ends() {
    let session_end = Fixture::new().now + Fixture::settings().session_timeout;
    assert_eq!(wait_after(true, |_| ()), Some(session_end));
    assert_eq!(wait_after(false, |_| ()), None, "it has lost power");
    assert_eq!(wait_after(true, |fixture| fixture.shut_down(1)), None, "it was not killed while it served");
    assert_eq!(wait_after(true, |fixture| _ = fixture.register(2)), None, "broker 2 is starting");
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
    assert_eq!(
        fixture.controller.recover(&recoveries).unwrap().records,
        [],
        "broker 1 may have more records"
    );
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
