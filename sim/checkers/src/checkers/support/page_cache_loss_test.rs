//! Tests which power losses count as possible data loss. A topic with two in-sync replicas tolerates one at a
//! time.

use super::*;
use crate::checkers::support::history_builder::{B1, T0};

/// Applies ISR reports (`Ok`, leader first) and broker power losses (`Err`) in order, then checks the loss
/// count.
#[track_caller]
fn losses(steps: &[Result<&[i32], i32>], expected: u32) {
    let mut exposure = Exposure::default();
    for (step, at) in steps.iter().zip(0..) {
        match step {
            Ok(members) => {
                let ids = members.iter().copied().map(BrokerId);
                exposure.in_sync(T0, BrokerId(members[0]), LeaderEpoch(1), PartitionEpoch(at), ids);
            }
            Err(broker) => exposure.cache_lost(BrokerId(*broker), |_| true, |_| 2),
        }
    }
    assert_eq!(exposure.losses(T0.topic), expected, "{steps:?}");
}

#[test]
fn losing_last_copy_counts_as_loss() {
    losses(&[Err(1)], 0);
    losses(&[Ok(&[1, 2]), Err(1)], 0);
    losses(&[Ok(&[1, 2]), Err(1), Err(2)], 1);
    losses(&[Ok(&[1]), Err(2)], 0);
    losses(&[Ok(&[1]), Err(1)], 1);
    losses(&[Ok(&[1, 2, 3]), Err(1), Err(3)], 1);
}

#[test]
fn broker_that_rejoined_isr_counts_as_copy() {
    losses(&[Ok(&[1, 2]), Err(1), Ok(&[2]), Ok(&[2, 1]), Err(2)], 0);
    losses(&[Ok(&[1, 2, 3]), Err(1), Ok(&[2, 1, 3]), Err(2)], 1);
}

#[test]
fn losses_are_counted_again_after_first_loss() {
    losses(&[Ok(&[1]), Err(1), Ok(&[1, 2]), Err(2), Ok(&[1]), Err(1)], 2);
}

/// Most replicas lose power, and the rest lose it shortly afterwards.
#[test]
fn broker_that_lost_data_is_still_not_a_copy_after_counted_loss() {
    losses(&[Ok(&[3, 1, 4]), Err(1), Err(4), Ok(&[3, 1]), Err(3)], 2);
    losses(&[Ok(&[1, 2, 3]), Err(2), Err(3), Err(1)], 2);
}

#[test]
fn isr_from_earlier_leader_epoch_is_ignored() {
    for (late, expected) in [(LeaderEpoch(0), 1), (LeaderEpoch(1), 0), (LeaderEpoch(2), 0)] {
        let mut exposure = Exposure::default();
        exposure.in_sync(T0, B1, LeaderEpoch(1), PartitionEpoch(0), [1].map(BrokerId));
        exposure.in_sync(T0, BrokerId(2), late, PartitionEpoch(1), [2].map(BrokerId));
        exposure.cache_lost(B1, |_| true, |_| 1);
        assert_eq!(exposure.losses(T0.topic), expected, "{late:?}");
    }
}

#[test]
fn isr_decided_before_loss_does_not_restore_copy() {
    for (decided, expected) in [(PartitionEpoch(1), 1), (PartitionEpoch(2), 0)] {
        let mut exposure = Exposure::default();
        exposure.in_sync(T0, B1, LeaderEpoch(1), PartitionEpoch(0), [1].map(BrokerId));
        exposure.decided(T0, PartitionEpoch(1));
        exposure.cache_lost(BrokerId(2), |_| true, |_| 2);
        exposure.in_sync(T0, B1, LeaderEpoch(1), decided, [1, 2].map(BrokerId));
        exposure.cache_lost(B1, |_| true, |_| 2);
        assert_eq!(exposure.losses(T0.topic), expected, "{decided:?}");
    }
}
