//! Tests that the latest request decides where a replica ends up.

use super::*;
use model::{PartitionIndex, TopicId, Uuid};

const KEY: PartitionKey = PartitionKey { topic: TopicId(Uuid([7; 16])), index: PartitionIndex(0) };

fn request(moves: &Moves, target: usize, current: Option<usize>) {
    moves.request(KEY, PartitionName::new("t", KEY.index), target, || current);
}

fn target(moves: &Moves) -> Option<usize> {
    (0..3).find(|dir| moves.to(*dir).contains_key(&KEY))
}

#[test]
fn later_request_redirects_or_cancels_and_a_repeated_one_keeps_the_progress() {
    let moves = Moves::new(3);
    request(&moves, 1, Some(0));
    moves.record_progress(KEY, 1, 70, Offset(7));
    request(&moves, 1, Some(0));
    assert_eq!(moves.to(1)[&KEY].bytes, 70);
    assert!(moves.are_to(1, [KEY].iter()) && !moves.are_to(1, [].iter()) && !moves.are_to(2, [KEY].iter()));
    request(&moves, 2, Some(0));
    assert_eq!((target(&moves), moves.begin_switch(KEY, 1)), (Some(2), false));
    request(&moves, 0, Some(0));
    assert_eq!(target(&moves), None);
}

#[test]
fn cancellation_during_a_switch_moves_the_replica_back_only_if_the_switch_succeeds() {
    for (ends_in, left) in [(1, Some(0)), (0, None)] {
        let moves = Moves::new(3);
        request(&moves, 1, Some(0));
        assert!(moves.begin_switch(KEY, 1));
        request(&moves, 0, Some(0));
        moves.end_switch(KEY, ends_in);
        assert_eq!(target(&moves), left);
    }
}

#[test]
fn directory_of_an_absent_replica_is_remembered_for_one_placement() {
    let moves = Moves::new(3);
    request(&moves, 2, None);
    assert_eq!((target(&moves), moves.take_preferred(KEY), moves.take_preferred(KEY)), (None, Some(2), None));
}
