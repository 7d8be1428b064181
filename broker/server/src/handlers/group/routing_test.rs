//! Tests for duplicate groups in a request.

use super::*;

#[test]
fn each_group_is_asked_about_once_in_the_order_in_which_they_are_named() {
    let mut groups = ["b", "a", "b", "", "a"].map(str::to_owned).to_vec();
    deduplicate(&mut groups);
    assert_eq!(groups, ["b", "a", ""]);
}
