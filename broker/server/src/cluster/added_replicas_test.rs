//! Tests of which logs an added replica continues, and of the checkpoint file's format.

use super::*;
use controller::LeaderRecovery;
use model::{DirectoryId, PartitionEpoch, Uuid};
use std::sync::Arc;

const ME: BrokerId = BrokerId(2);
const KEY: PartitionKey = PartitionKey { topic: TopicId(Uuid([7; 16])), index: PartitionIndex(3) };

/// A partition of broker 1 to which this broker is being added.
fn adding(leader_epoch: i32, partition_epoch: i32) -> Partition {
    Partition {
        replicas: vec![BrokerId(1), ME],
        directories: vec![DirectoryId::UNASSIGNED; 2],
        isr: vec![BrokerId(1)],
        removing: Vec::new(),
        adding: vec![ME],
        elr: Vec::new(),
        last_known_elr: Vec::new(),
        leader: Some(BrokerId(1)),
        recovery: LeaderRecovery::Recovered,
        leader_epoch: LeaderEpoch(leader_epoch),
        partition_epoch: PartitionEpoch(partition_epoch),
    }
}

fn change(before: Option<Partition>, after: Partition) -> PartitionChange {
    PartitionChange {
        key: KEY,
        topic: "t".into(),
        before: before.map(Arc::new),
        after: Some(Arc::new(after)),
    }
}

/// The state of a copy that has started in leader epoch 4.
fn copying() -> AddedReplicas {
    let mut added = AddedReplicas::default();
    added.starts_empty(&change(None, adding(4, 10)));
    added
}

#[test]
fn log_of_an_earlier_assignment_is_outdated_unless_the_controller_counts_on_it() {
    let is_outdated = |after| AddedReplicas::default().may_be_outdated(&change(None, after), ME, || false);
    assert!(is_outdated(adding(4, 10)));
    assert!(!is_outdated(Partition { adding: Vec::new(), ..adding(4, 10) }));
    assert!(!is_outdated(Partition { isr: vec![BrokerId(1), ME], ..adding(4, 10) }));
    assert!(!is_outdated(Partition { elr: vec![ME], ..adding(4, 10) }));
    assert!(!is_outdated(Partition { last_known_elr: vec![ME], ..adding(4, 10) }));
}

#[test]
fn compacted_copy_continues_only_if_no_removal_can_have_been_missed() {
    let is_outdated = |before, after| copying().may_be_outdated(&change(before, after), ME, || true);
    assert!(!is_outdated(None, adding(4, 15)), "a restart in the same leader epoch");
    assert!(!is_outdated(Some(adding(4, 10)), adding(5, 11)), "one election");
    assert!(is_outdated(Some(adding(4, 10)), adding(5, 12)), "perhaps a cancellation and a new start");
    assert!(is_outdated(None, adding(5, 12)));
    assert!(is_outdated(Some(adding(5, 12)), adding(6, 13)), "epoch 5 was never confirmed");
    assert!(!copying().may_be_outdated(&change(None, adding(5, 12)), ME, || false));
}

#[test]
fn old_log_stays_while_the_partition_has_no_leader() {
    let mut added = AddedReplicas::default();
    assert!(added.has_old_log(&change(None, adding(4, 10))));
    let leaderless = change(Some(adding(4, 10)), Partition { leader: None, ..adding(5, 11) });
    assert!(added.may_be_outdated(&leaderless, ME, || false) && !added.has_old_log(&leaderless));
    assert!(added.outdated.is_empty());
}

#[test]
fn checkpoint_is_read_back_and_a_malformed_one_is_rejected() {
    let epochs = copying().epochs;
    let text = encode(&epochs);
    assert_eq!(decode(&text), Some(epochs));
    for malformed in ["", "1\n", &text[..text.len() - 3], &text.replace(" 4\n", " 4 4\n")] {
        assert_eq!(decode(malformed), None, "{malformed:?}");
    }
}
