//! Tests the description of a difference between two states.

use super::compare;
use std::collections::BTreeMap;

#[test]
fn difference_names_only_the_enclosing_entries() {
    let state = |last| BTreeMap::from([("a", vec![1]), ("b", vec![2, last])]);
    assert_eq!(compare(&state(3), &state(3)), Ok(()));
    assert_eq!(
        compare(&state(3), &state(4)).unwrap_err(),
        r#"in `{ "b": [`, the live state has `3` and the replay has `4`"#
    );
}
