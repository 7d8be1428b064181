//! Tests of which lists of activations contradict a node's committed records.

use super::*;

/// An activation whose epoch begins at ten times its number.
fn activation(epoch: i32, random: u32) -> Activation {
    Activation { epoch: LeaderEpoch(epoch), start: Offset(i64::from(epoch) * 10), random }
}

fn list(epochs: impl IntoIterator<Item = i32>) -> Activations {
    epochs.into_iter().fold(Activations::default(), |list, epoch| list.with(activation(epoch, 0xab)))
}

fn contradicts(list: &Activations, epoch: i32, last: Option<Activation>, end: i64) -> bool {
    list.contradict(LastCommitted { epoch: LeaderEpoch(epoch), activation: last }, Offset(end))
}

#[test]
fn no_prefix_of_a_log_contradicts_it() {
    // The leader of epoch 4 has recorded no activation.
    let list = list([2, 3, 5]);
    assert!(!contradicts(&list, 1, None, 20));
    assert!(!contradicts(&list, 2, None, 21));
    assert!(!contradicts(&list, 2, Some(activation(2, 0xab)), 30));
    assert!(!contradicts(&list, 4, Some(activation(3, 0xab)), 50));
    assert!(!contradicts(&list, 5, Some(activation(5, 0xab)), 99));
}

#[test]
fn a_copy_has_left_an_epoch_earlier_or_has_another_activation() {
    let list = list([2, 3, 5]);
    assert!(contradicts(&list, 1, None, 21));
    assert!(contradicts(&list, 2, Some(activation(2, 0xab)), 31));
    assert!(contradicts(&list, 3, Some(activation(3, 0xcd)), 35));
    assert!(contradicts(&list, 4, Some(activation(4, 0xab)), 45));
}

#[test]
fn a_node_that_is_older_than_the_list_is_not_contradicted() {
    let list = list(2..=200);
    assert_eq!((list.iter().count(), list.last()), (ACTIVATIONS_MAX, Some(activation(200, 0xab))));
    assert!(!contradicts(&list, 2, Some(activation(2, 0xab)), 25));
    assert!(!contradicts(&Activations::default(), 2, Some(activation(2, 0xab)), 25));
}
