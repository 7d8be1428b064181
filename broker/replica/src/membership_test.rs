//! Tests the minimum ISR while a reassignment adds replicas.

use super::*;

const REPLICAS: [BrokerId; 3] = [BrokerId(1), BrokerId(2), BrokerId(3)];

#[test]
fn minimum_rises_when_an_expansion_completes_the_reassignment() {
    let moving = Isr::new(&REPLICAS, &REPLICAS[..1], 3).with_cap(1);
    let mut membership = Membership::new(moving.clone(), PartitionEpoch(1));
    assert!(!membership.isr().is_short(), "the added replicas do not count");
    let isr = REPLICAS.map(|id| (id, None)).to_vec();
    membership.propose(Proposal { leader_epoch: LeaderEpoch(0), partition_epoch: PartitionEpoch(1), isr });
    let written = ProposalResult::Written { partition_epoch: PartitionEpoch(2) };
    membership.handle_result(PartitionEpoch(1), &written);
    membership.apply_metadata(Isr::new(&REPLICAS, &REPLICAS, 3), PartitionEpoch(2));
    assert_eq!(membership.isr().required(), 3);
    membership.apply_metadata(moving, PartitionEpoch(1));
    assert_eq!(membership.isr().required(), 3, "older metadata does not lower it");
}
