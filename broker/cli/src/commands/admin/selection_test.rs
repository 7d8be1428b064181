//! Tests the parser of topic and partition selections.

use super::*;

#[test]
fn lists_and_ranges_are_expanded() {
    let partitions = |text| parse_selection(text).unwrap().partitions;
    assert_eq!(partitions("orders-1"), None);
    assert_eq!(partitions("orders:0, 2,5-7"), Some(vec![0, 2, 5, 6, 7]));
}

#[test]
fn invalid_selections_are_rejected() {
    for text in ["", ":1", "t:", "t:1,", "t:-1", "t:3-1", "t:x", "t:0-2147483647"] {
        assert!(parse_selection(text).is_err(), "{text}");
    }
}
