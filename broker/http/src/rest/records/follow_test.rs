//! Tests the text of an event's id.

use super::*;

#[test]
fn id_lists_the_partitions_in_order() {
    assert_eq!(EventId::parse("10:7, 2:12").unwrap().line(), "id: 2:12,10:7\n");
    for text in ["7", "0:", "0:1,", "a:1"] {
        assert_eq!(EventId::parse(text), None, "{text}");
    }
}
