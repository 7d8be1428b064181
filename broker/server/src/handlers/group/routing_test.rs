//! Tests for duplicate groups in a request.

use super::*;

#[test]
fn duplicate_groups_are_removed_and_order_is_kept() {
    let mut groups = ["b", "a", "b", "", "a"].map(str::to_owned).to_vec();
    deduplicate(&mut groups);
    assert_eq!(groups, ["b", "a", ""]);
}
