//! Table tests of single partition changes, by previous state and available brokers.

use super::*;
use model::{DirectoryId, LeaderEpoch, PartitionEpoch, PartitionIndex, TopicId};

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// A partition on brokers 1 to 3 with this ISR, ELR and last leader. The first ISR member leads.
fn partition(isr: &[i32], elr: &[i32], last: &[i32]) -> Partition {
    Partition {
        replicas: ids(&[1, 2, 3]),
        directories: vec![DirectoryId::UNASSIGNED; 3],
        isr: ids(isr),
        removing: Vec::new(),
        adding: Vec::new(),
        elr: ids(elr),
        last_known_elr: ids(last),
        leader: isr.first().copied().map(BrokerId),
        recovery: LeaderRecovery::Recovered,
        leader_epoch: LeaderEpoch(0),
        partition_epoch: PartitionEpoch(0),
    }
}

const ELR: ElectionRules = ElectionRules { elr: true, min_isr: 2, unclean: false };

/// Describes the resulting change record as text.
fn becomes(
    before: &Partition,
    rules: ElectionRules,
    available: &[i32],
    change_of: impl FnOnce(&mut Target),
) -> String {
    let mut target = Target::of_partition(before, Election::Online);
    change_of(&mut target);
    let key = PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) };
    let may_lead = |id: BrokerId| available.contains(&id.0);
    let Some(record) = change(key, before, target, rules, &may_lead) else {
        return "nothing".to_owned();
    };
    let mut parts = Vec::new();
    let mut list =
        |name: &str, ids: &Option<Vec<i32>>| parts.extend(ids.as_ref().map(|ids| format!("{name} {ids:?}")));
    list("isr", &record.isr);
    list("elr", &record.eligible_leader_replicas);
    list("last", &record.last_known_elr);
    match record.leader {
        LEADER_UNCHANGED => {}
        leader => parts.push(format!("leader {leader}")),
    }
    match record.leader_recovery_state {
        -1 => {}
        state => parts.push(format!("recovery {state}")),
    }
    parts.join(", ")
}

fn without(id: i32) -> impl FnOnce(&mut Target) {
    move |target| target.isr.retain(|member| *member != BrokerId(id))
}

fn lost(id: i32) -> impl FnOnce(&mut Target) {
    move |target| {
        target.isr.retain(|member| *member != BrokerId(id));
        target.lost = Some(BrokerId(id));
    }
}

#[test]
fn removed_replica_joins_elr_only_below_min_isr() {
    let becomes = |isr: &[i32], elr: &[i32], removed: i32, available: &[i32]| {
        becomes(&partition(isr, elr, &[]), ELR, available, without(removed))
    };
    assert_eq!(becomes(&[1, 2, 3], &[], 3, &[1, 2]), "isr [1, 2]");
    assert_eq!(becomes(&[1, 2], &[], 2, &[1]), "isr [1], elr [2]");
    assert_eq!(becomes(&[1, 2], &[], 1, &[2, 3]), "isr [2], elr [1], leader 2");
    assert_eq!(becomes(&[1], &[2], 1, &[3]), "isr [], elr [1, 2], last [1], leader -1");
    assert_eq!(
        becomes(&[1], &[2], 1, &[2, 3]),
        "isr [2], elr [1], leader 2",
        "broker 2 has all committed records"
    );
}

#[test]
fn replica_that_lost_records_is_not_eligible() {
    let becomes = |isr: &[i32], elr: &[i32], removed: i32, available: &[i32]| {
        becomes(&partition(isr, elr, &[]), ELR, available, lost(removed))
    };
    assert_eq!(becomes(&[1, 2], &[], 2, &[1]), "isr [1]");
    assert_eq!(becomes(&[1], &[2, 3], 2, &[1]), "elr [3]");
    assert_eq!(becomes(&[1], &[], 1, &[2, 3]), "isr [], last [1], leader -1");
}

#[test]
fn returning_broker_leads_only_if_eligible() {
    let becomes = |elr: &[i32], last: &[i32], available: &[i32]| {
        becomes(&partition(&[], elr, last), ELR, available, |_| {})
    };
    assert_eq!(becomes(&[1, 2], &[1], &[3]), "nothing");
    assert_eq!(becomes(&[1, 2], &[1], &[2, 3]), "isr [2], elr [1], last [], leader 2");
    assert_eq!(becomes(&[2], &[1], &[1, 3]), "nothing", "broker 2 may have records that broker 1 lacks");
    assert_eq!(becomes(&[], &[1], &[2, 3]), "nothing", "brokers 2 and 3 are not known to be complete");
    assert_eq!(becomes(&[], &[1], &[1, 2]), "nothing", "the logs have not been compared");
    let compared = |best: Option<i32>, available: &[i32]| {
        let compare = |target: &mut Target| target.compared = LogComparison::Best(best.map(BrokerId));
        super::tests::becomes(&partition(&[], &[], &[1]), ELR, available, compare)
    };
    assert_eq!(compared(None, &[1, 2]), "isr [1], last [], leader 1, recovery 1");
    assert_eq!(compared(Some(2), &[1, 2]), "isr [2], last [], leader 2, recovery 1");
    assert_eq!(compared(None, &[2]), "nothing", "broker 1 may have more records");
    assert_eq!(
        becomes(&[], &[1, 2], &[1, 2]),
        "nothing",
        "another controller listed two brokers, so the last leader is unknown"
    );
}

#[test]
fn elr_is_cleared_when_isr_reaches_min_isr() {
    let grown = |isr: &[i32], rules: ElectionRules| {
        becomes(&partition(&[1], &[2, 3], &[]), rules, &[1, 2, 3], |target| target.isr = ids(isr))
    };
    assert_eq!(grown(&[1, 2], ELR), "isr [1, 2], elr []");
    assert_eq!(grown(&[1, 2], ElectionRules { min_isr: 3, ..ELR }), "isr [1, 2], elr [3]");
}

#[test]
fn last_isr_member_stays_without_elr_feature() {
    let rules = ElectionRules { elr: false, ..ELR };
    let becomes = |isr: &[i32], removed: i32, available: &[i32]| {
        becomes(&partition(isr, &[], &[]), rules, available, without(removed))
    };
    assert_eq!(becomes(&[1, 2], 1, &[2]), "isr [2], leader 2");
    assert_eq!(becomes(&[1], 1, &[2, 3]), "leader -1");
    assert_eq!(
        super::tests::becomes(&partition(&[1, 2], &[3], &[]), rules, &[1], without(2)),
        "isr [1], elr []"
    );
}

#[test]
fn unavailable_last_isr_member_does_not_complete_a_reassignment() {
    let rules = ElectionRules { elr: false, ..ELR };
    let before = Partition { leader: None, removing: ids(&[2, 3]), ..partition(&[1], &[], &[]) };
    assert_eq!(becomes(&before, rules, &[2, 3], |_| {}), "nothing", "brokers 2 and 3 keep their logs");
    assert_eq!(becomes(&before, rules, &[1], |_| {}), "leader 1");
}

#[test]
fn unclean_election_is_last_resort() {
    let unclean = |isr: &[i32], elr: &[i32], removed: i32, available: &[i32]| {
        becomes(&partition(isr, elr, &[]), ElectionRules { unclean: true, ..ELR }, available, |target| {
            without(removed)(target);
            target.election = Election::Unclean;
        })
    };
    assert_eq!(unclean(&[1, 2], &[], 1, &[2, 3]), "isr [2], elr [1], leader 2");
    assert_eq!(unclean(&[1], &[2], 1, &[2, 3]), "isr [2], elr [1], leader 2");
    assert_eq!(unclean(&[1], &[2], 1, &[3]), "isr [3], elr [], leader 3, recovery 1");
    assert_eq!(unclean(&[1], &[], 1, &[]), "isr [], elr [1], last [1], leader -1");
}

#[test]
fn preferred_leader_is_elected_only_if_available_and_in_isr() {
    let preferred = |isr: &[i32], elr: &[i32], available: &[i32]| {
        becomes(&partition(isr, elr, &[]), ELR, available, |target| target.election = Election::Preferred)
    };
    assert_eq!(preferred(&[2, 1, 3], &[], &[1, 2, 3]), "leader 1");
    assert_eq!(preferred(&[2, 1, 3], &[], &[2, 3]), "nothing", "broker 1 is not available");
    assert_eq!(preferred(&[2, 3], &[], &[1, 2, 3]), "nothing", "broker 1 is not in the ISR");
    assert_eq!(preferred(&[], &[3], &[1, 3]), "isr [3], elr [], leader 3");
}

/// Parses comma-separated numbers.
fn numbers(text: &str) -> Vec<i32> {
    text.split(',').filter(|number| !number.is_empty()).map(|number| number.parse().unwrap()).collect()
}

/// Computes the change for one line of `testdata/partition_changes.txt`, in the format of its last field.
fn compute_change(fields: &[&str]) -> String {
    let [
        replicas,
        isr,
        elr,
        leader,
        last,
        available,
        target,
        lost,
        election,
        recovers,
        to_recover,
        known,
        min_isr,
    ] = *fields
    else {
        panic!("a line of {} fields", fields.len());
    };
    let recovery = |text| if text == "1" { LeaderRecovery::Recovering } else { LeaderRecovery::Recovered };
    let id = |text: &str| Some(BrokerId(text.parse().unwrap())).filter(|id| *id != BrokerId::NONE);
    let before = Partition {
        replicas: ids(&numbers(replicas)),
        directories: vec![DirectoryId::UNASSIGNED; numbers(replicas).len()],
        leader: id(leader),
        recovery: recovery(recovers),
        ..partition(&numbers(isr), &numbers(elr), &numbers(last))
    };
    let elections = [Election::Preferred, Election::Online, Election::Unclean];
    let target = Target {
        isr: ids(&numbers(target)),
        recovery: recovery(to_recover),
        lost: id(lost),
        // Kafka does not compare logs.
        compared: LogComparison::Best(None),
        ..Target::of_partition(&before, elections[election.parse::<usize>().unwrap()])
    };
    let rules = ElectionRules { elr: known == "1", min_isr: min_isr.parse().unwrap(), unclean: false };
    let key = PartitionKey { topic: TopicId::default(), index: PartitionIndex(0) };
    let available = numbers(available);
    let Some(record) = change(key, &before, target, rules, &|id| available.contains(&id.0)) else {
        return "none".to_owned();
    };
    let list =
        |ids: Option<Vec<i32>>| ids.map_or("null".to_owned(), |ids| format!("{ids:?}").replace(' ', ""));
    let [isr, elr, last] = [record.isr, record.eligible_leader_replicas, record.last_known_elr].map(list);
    format!("{isr};{elr};{last};{};{}", record.leader, record.leader_recovery_state)
}

#[test]
fn partition_changes_match_kafka() {
    let lines = include_str!("../../testdata/partition_changes.txt").lines();
    let mut cases = 0;
    for line in lines.filter(|line| !line.starts_with('#')) {
        let (fields, expected) = line.rsplit_once('|').unwrap();
        assert_eq!(compute_change(&fields.split('|').collect::<Vec<_>>()), expected, "{line}");
        cases += 1;
    }
    assert_eq!(cases, 494);
}
