//! Tests which reads of followers count as repeated.

use super::*;

#[test]
fn only_a_performed_read_of_the_same_follower_and_offset_is_repeated() {
    let reads = FollowerReads::default();
    let read = |follower, from| reads.plan(BrokerId(follower), Offset(from)).begin();
    drop(reads.plan(BrokerId(1), Offset(5)));
    assert_eq!([read(1, 5), read(2, 5), read(1, 5), read(1, 5)], [false, false, true, true]);
    assert_eq!([read(1, 9), read(2, 5), read(1, 5)], [false, true, false]);
}
