//! Tests of the share coordinator: merging, fencing, late requests and deleted topics.

use super::*;
use proptest::collection::vec;
use proptest::prelude::*;

const WALL: Timestamp = Timestamp(1_000);

fn key() -> SharePartitionKey {
    key_of("a:b", Uuid([7; 16]), 3)
}

fn batch() -> impl Strategy<Value = StateBatch> {
    (0..40i64, 0..10i64, 0..5i8, 0..4i16).prop_map(|(first, more, state, deliveries)| StateBatch {
        first,
        last: first + more,
        state: DeliveryState::from_id(state),
        deliveries,
    })
}

fn write(state_epoch: i32, leader_epoch: i32, start_offset: i64, batches: Vec<StateBatch>) -> StateOperation {
    let changes = StateChanges { start_offset, complete_count: 0, batches };
    StateOperation::Write { state_epoch, leader_epoch, changes }
}

/// A coordinator whose share-partition has state epoch 1 and leader epoch 1.
fn in_use() -> ShareStates {
    let mut states = ShareStates::new(3);
    for it in [
        StateOperation::Initialize { state_epoch: 1, start_offset: -1 },
        StateOperation::Read { leader_epoch: 1 },
    ] {
        states.apply(&key(), it, WALL).0.unwrap();
    }
    states
}

fn state(states: &ShareStates) -> Option<StoredState> {
    states.entries.get(&key()).map(|entry| entry.state.clone())
}

proptest! {
    #[test]
    fn combine_keeps_the_latest_state_of_each_offset(batches in vec(batch(), 0..12), start in -1..20i64) {
        let combined = combine(batches.clone(), start);
        for offset in 0..55 {
            let at = |all: &[StateBatch]| -> Vec<_> {
                let containing = all.iter().filter(|it| (it.first..=it.last).contains(&offset));
                containing.map(|it| (it.state.stage(), it.deliveries, it.state)).collect()
            };
            let expected = at(&batches).into_iter().max().filter(|_| offset >= start);
            prop_assert_eq!(at(&combined), Vec::from_iter(expected));
        }
        let is_apart = |two: &[StateBatch]| {
            two[0].last + 1 < two[1].first || (two[0].state, two[0].deliveries) != (two[1].state, two[1].deliveries)
        };
        prop_assert!(combined.windows(2).all(is_apart));
    }

    #[test]
    fn writes_commute_and_are_idempotent(writes in vec((0..30i64, vec(batch(), 0..4)), 1..8)) {
        let (mut forward, mut backward) = (in_use(), in_use());
        for (start, batches) in &writes {
            forward.apply(&key(), write(1, 1, *start, batches.clone()), WALL).0.unwrap();
        }
        for (start, batches) in writes.iter().rev().chain(&writes[..1]) {
            backward.apply(&key(), write(1, 1, *start, batches.clone()), WALL).0.unwrap();
        }
        prop_assert_eq!(state(&forward), state(&backward));
    }
}

#[test]
fn stale_epochs_are_fenced() {
    let mut states = in_use();
    let mut error = |operation| states.apply(&key(), operation, WALL).0.err();
    assert_eq!(error(write(1, 0, 5, Vec::new())), Some(StateError::FencedLeaderEpoch));
    assert_eq!(error(StateOperation::Read { leader_epoch: 0 }), Some(StateError::FencedLeaderEpoch));
    assert_eq!(error(write(0, 1, 5, Vec::new())), Some(StateError::FencedStateEpoch));
    let initialize = StateOperation::Initialize { state_epoch: 0, start_offset: 0 };
    assert_eq!(error(initialize), Some(StateError::FencedStateEpoch));
    assert_eq!(error(StateOperation::Delete), None);
    assert_eq!(error(write(1, 1, 5, Vec::new())), Some(StateError::Uninitialized));
    // A new group with the same ID repeats the state epoch.
    assert_eq!(error(StateOperation::Initialize { state_epoch: 1, start_offset: -1 }), None);
    assert_eq!(error(write(1, 1, 5, Vec::new())), Some(StateError::FencedStateEpoch));
}

#[test]
fn a_late_copy_of_the_initialization_keeps_the_progress() {
    let mut states = in_use();
    states.apply(&key(), write(1, 1, 20, Vec::new()), WALL).0.unwrap();
    states.apply(&key(), StateOperation::Initialize { state_epoch: 1, start_offset: -1 }, WALL).0.unwrap();
    assert_eq!(state(&states).unwrap().start_offset, 20);
    states.apply(&key(), StateOperation::Initialize { state_epoch: 2, start_offset: 4 }, WALL).0.unwrap();
    assert_eq!(state(&states).unwrap().start_offset, 4);
}

#[test]
fn a_write_beyond_the_batch_limit_is_rejected() {
    let apart =
        |at| StateBatch { first: 2 * at, last: 2 * at, state: DeliveryState::Archived, deliveries: 1 };
    let operation = write(1, 1, 0, (0..=BATCHES_MAX as i64).map(apart).collect());
    assert_eq!(in_use().apply(&key(), operation, WALL), (Err(StateError::TooManyBatches), None));
}

#[test]
fn the_state_of_a_deleted_topic_is_removed() {
    let mut states = in_use();
    assert_eq!(
        states.snapshot_all(|_| false, WALL),
        [ShareStateRecord::Snapshot(snapshot_key(&key()), None)]
    );
    assert_eq!(states.count(), 0);
}

#[test]
fn a_key_with_a_colon_in_its_group_is_parsed() {
    assert_eq!(SharePartitionKey::parse(&key().to_string()), Some(key()));
    assert_eq!(SharePartitionKey::parse("group:0"), None);
}

#[test]
fn write_before_the_read_of_a_new_leader_replaces_the_state_once() {
    let mut states = in_use();
    let accepted = StateBatch { first: 30, last: 31, state: DeliveryState::Acknowledged, deliveries: 1 };
    let mut apply = |operation| {
        states.apply(&key(), operation, WALL).0?;
        let state = states.durable_state()[&key()].clone();
        Ok((state.start_offset, state.batches.len()))
    };
    assert_eq!(apply(write(1, 1, 20, vec![accepted])), Ok((20, 1)));
    assert_eq!(apply(write(1, 2, 5, Vec::new())), Ok((5, 0)));
    assert_eq!(apply(write(1, 1, 25, Vec::new())), Err(StateError::FencedLeaderEpoch));
    assert_eq!(apply(write(1, 2, 9, Vec::new())), Ok((9, 0)));
    assert_eq!(apply(write(1, 2, 5, Vec::new())), Ok((9, 0)), "a late copy changes nothing");
}

#[test]
fn archiving_outlasts_a_late_release() {
    let mut states = in_use();
    let batch = |state, deliveries| StateBatch { first: 3, last: 4, state, deliveries };
    for it in [batch(DeliveryState::Archiving, 1), batch(DeliveryState::Available, 2)] {
        states.apply(&key(), write(1, 1, 0, vec![it]), WALL).0.unwrap();
    }
    assert_eq!(states.durable_state()[&key()].batches, [batch(DeliveryState::Archiving, 1)]);
}
