//! Tests that a node stays locked until its guard is dropped.

use super::*;

#[test]
fn a_node_is_had_by_one_at_a_time() {
    let claims = Claims::default();
    let first = claims.first([2, 3].into_iter());
    assert_eq!(first.node, 2);
    assert!(claims.only(2).is_none());
    assert!(claims.has(2), "whoever asked in vain has changed nothing");
    let second = claims.first([2, 3].into_iter());
    assert_eq!(second.node, 3);
    drop(first);
    assert!(!claims.has(2) && claims.has(3));
    assert!(claims.only(2).is_some_and(|claim| claim.node == 2));
}
