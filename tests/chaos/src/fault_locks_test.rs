//! Tests that a node stays locked until its guard is dropped.

use super::*;

#[test]
fn node_has_one_lock_holder_at_a_time() {
    let locks = FaultLocks::default();
    let first = locks.lock_first_free([2, 3].into_iter());
    assert_eq!(first.node, 2);
    assert!(locks.try_lock_node(2).is_none());
    assert!(locks.is_locked(2), "a failed attempt must not release the lock");
    let second = locks.lock_first_free([2, 3].into_iter());
    assert_eq!(second.node, 3);
    drop(first);
    assert!(!locks.is_locked(2) && locks.is_locked(3));
    assert!(locks.try_lock_node(2).is_some_and(|guard| guard.node == 2));
}
