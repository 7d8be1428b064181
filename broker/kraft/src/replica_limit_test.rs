//! Tests for the limit on a node's replicas.

use super::*;

#[test]
fn topics_over_limit_are_rejected_and_smaller_ones_still_fit() {
    let requested = [("a", 300), ("b", 300), ("c", 60)];
    assert_eq!(topics_over_limit(8, requested), BTreeSet::new());
    assert_eq!(topics_over_limit(999_600, requested), BTreeSet::from(["b".to_string()]));
    assert_eq!(topics_over_limit(1_000_001, requested).len(), 3);
}
