//! Tests that each rule of `controller_rules` rejects a partition that breaks it.

use super::*;

fn partition(isr: &[i32], elr: &[i32]) -> Partition {
    let ids = |ids: &[i32]| ids.iter().copied().map(BrokerId).collect::<Vec<_>>();
    Partition {
        replicas: ids(&[1, 2, 3]),
        directories: Vec::new(),
        isr: ids(isr),
        removing: Vec::new(),
        adding: Vec::new(),
        elr: ids(elr),
        last_known_elr: Vec::new(),
        leader: Some(BrokerId(isr[0])),
        recovery: ::controller::LeaderRecovery::Recovered,
        leader_epoch: LeaderEpoch(1),
        partition_epoch: model::PartitionEpoch(1),
    }
}

#[test]
fn fenced_isr_member_and_stale_elr_are_reported() {
    let is_unfenced = |id: BrokerId| id.0 != 3;
    assert_eq!(broken_state(&partition(&[1], &[3]), is_unfenced, || 2), None);
    assert!(broken_state(&partition(&[1, 3], &[]), is_unfenced, || 2).unwrap().contains("fenced broker 3"));
    assert!(broken_state(&partition(&[1], &[3]), is_unfenced, || 1).unwrap().contains("sufficient ISR"));
}

#[test]
fn ineligible_additions_to_the_isr_and_the_elr_are_reported() {
    let (old, may_join) = (partition(&[1, 2], &[]), |id: BrokerId| id.0 != 3);
    assert_eq!(broken_change(&old, &partition(&[1], &[2]), may_join), None);
    assert!(broken_change(&old, &partition(&[1, 2, 3], &[]), may_join).unwrap().contains("to its ISR"));
    assert!(broken_change(&old, &partition(&[1], &[3]), may_join).unwrap().contains("to its ELR"));
}
