//! Tests of taking and evicting spares.

use super::Spares;

#[test]
fn newest_matching_object_is_taken_once() {
    let spares = Spares::new(3);
    [1, 20, 21].into_iter().for_each(|object| spares.leave(object));
    let large = || spares.take(|object| *object >= 20);
    assert_eq!([large(), large(), large()], [Some(21), Some(20), None]);
    assert_eq!(spares.take(|_| true), Some(1));
}

#[test]
fn oldest_object_is_dropped_when_full() {
    let spares = Spares::new(2);
    (1..=3).for_each(|object| spares.leave(object));
    let any = || spares.take(|_| true);
    assert_eq!([any(), any(), any()], [Some(3), Some(2), None]);
}
