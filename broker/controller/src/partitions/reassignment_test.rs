//! Table tests of starting, completing and replacing reassignments.

use super::*;
use crate::image::topic::LeaderRecovery;
use model::{LeaderEpoch, PartitionEpoch};

fn ids(ids: &[i32]) -> Vec<BrokerId> {
    ids.iter().copied().map(BrokerId).collect()
}

/// A partition with these replicas and this ISR, and no reassignment.
fn stable(replicas: &[i32], isr: &[i32]) -> Partition {
    Partition {
        replicas: ids(replicas),
        directories: vec![DirectoryId::UNASSIGNED; replicas.len()],
        isr: ids(isr),
        removing: Vec::new(),
        adding: Vec::new(),
        elr: Vec::new(),
        last_known_elr: Vec::new(),
        leader: ids(isr).first().copied(),
        recovery: LeaderRecovery::Recovered,
        leader_epoch: LeaderEpoch(0),
        partition_epoch: PartitionEpoch(0),
    }
}

fn towards(from: &Partition, target: &[i32]) -> Assignment {
    let target: Vec<_> = ids(target).into_iter().map(|id| (id, DirectoryId::MIGRATING)).collect();
    Assignment::towards(from, &target, 1)
}

/// The partition during its reassignment to `target`, with this ISR.
fn moving(from: &Partition, target: &[i32], isr: &[i32]) -> Partition {
    let Assignment { replicas, directories, removing, adding } = towards(from, target);
    Partition { replicas, directories, removing, adding, isr: ids(isr), ..from.clone() }
}

/// Formats the replicas, the adding replicas and the removing replicas.
fn describe(assignment: &Assignment) -> String {
    let list = |ids: &[BrokerId]| ids.iter().map(|id| id.to_string()).collect::<Vec<_>>().join(" ");
    assert_eq!(assignment.replicas.len(), assignment.directories.len());
    let Assignment { replicas, adding, removing, .. } = assignment;
    format!("{} +{} -{}", list(replicas), list(adding), list(removing))
}

#[test]
fn partition_has_old_and_new_replicas_until_completion() {
    let old = stable(&[1, 2], &[1, 2]);
    let moving = towards(&old, &[3, 2]);
    assert_eq!(describe(&moving), "3 2 1 +3 -1");
    assert_eq!(moving.directories[0], DirectoryId::MIGRATING, "the new replica gets a directory");
    assert_eq!(moving.directories[1], DirectoryId::UNASSIGNED, "existing replicas keep their directories");
    assert_eq!(moving.cancelled().replicas, ids(&[2, 1]));
    assert_eq!(moving.completed(&ids(&[1, 2]), 1), None, "broker 3 is not in sync");
    assert_eq!(describe(&moving.completed(&ids(&[1, 3]), 1).unwrap()), "3 2 + -");
    assert_eq!(moving.completed(&ids(&[1, 3]), 2), None, "committed records need two copies");
    assert_eq!(
        describe(&moving.completed(&ids(&[2, 3]), 5).unwrap()),
        "3 2 + -",
        "the minimum ISR is capped at two replicas"
    );
    assert_eq!(describe(&towards(&old, &[2, 1])), "2 1 + -", "reordering completes immediately");
}

#[test]
fn shrinking_needs_all_target_replicas_in_sync() {
    let old = stable(&[1, 2, 3], &[1, 2, 3]);
    let moving = towards(&old, &[4]);
    assert_eq!(describe(&moving), "4 1 2 3 +4 -1 2 3");
    assert_eq!(moving.completed(&ids(&[1, 2, 3]), 1), None);
    assert_eq!(describe(&moving.completed(&ids(&[1, 4]), 1).unwrap()), "4 + -");
    let fewer = towards(&old, &[2, 3]);
    assert_eq!(fewer.completed(&ids(&[1, 3]), 1), None, "broker 2 is not in sync");
    assert_eq!(fewer.completed(&ids(&[1]), 1), None, "no in-sync replica would remain");
}

#[test]
fn new_target_starts_from_original_replicas() {
    let first = moving(&stable(&[1, 2], &[1, 2]), &[3, 2], &[1, 2, 3]);
    assert_eq!(describe(&towards(&first, &[4, 2])), "4 2 1 +4 -1", "broker 3 is removed immediately");
    assert_eq!(describe(&towards(&first, &[3, 2])), "3 2 1 +3 -1", "the same target changes nothing");
    assert_eq!(describe(&towards(&first, &[1, 2])), "1 2 + -", "the original target ends the reassignment");
    let alone = Partition { isr: ids(&[3]), ..first };
    assert_eq!(
        describe(&towards(&alone, &[4, 2])),
        "4 2 3 1 +4 -3 1",
        "only broker 3 has all committed records"
    );
    let eligible = Partition { elr: ids(&[1]), ..alone };
    assert_eq!(describe(&towards(&eligible, &[4, 2])), "4 2 1 +4 -1", "broker 1 has all committed records");
}
