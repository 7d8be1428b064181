//! Tests parsing of throttled replica lists.

use super::*;

#[test]
fn list_selects_the_partitions_of_one_broker() {
    let of = |text, broker| ThrottledReplicas::of(text, BrokerId(broker));
    let named = |list: &ThrottledReplicas| -> Vec<i32> {
        (0..5).filter(|index| list.contains(PartitionIndex(*index))).collect()
    };
    assert_eq!(named(&of("*", 1)), [0, 1, 2, 3, 4]);
    assert_eq!(named(&of(" * ", 7)), [0, 1, 2, 3, 4]);
    assert_eq!(named(&of("0:1, 1:2,3:1", 1)), [0, 3]);
    assert_eq!(named(&of("0:1, 1:2,3:1", 2)), [1]);
    assert_eq!(named(&of("0:11", 1)), [] as [i32; 0]);
    assert_eq!(named(&of("", 1)), [] as [i32; 0]);
    assert_eq!(named(&of("0, :1, x:1, 99999999999:1, 2:1:1", 1)), [] as [i32; 0]);
}
