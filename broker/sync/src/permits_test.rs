//! Tests what the count includes.

use super::Permits;

#[test]
fn clones_share_the_count_and_are_not_part_of_it() {
    let permits = Permits::default();
    let clone = permits.clone();
    let (first, _second) = (permits.take(), clone.take());
    assert_eq!(permits.in_use(), 2);
    drop(first);
    assert_eq!(clone.in_use(), 1);
}
