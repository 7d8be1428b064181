//! Tests for mapping groups to partitions.

use super::partition_of;

/// The expected numbers are Java's: `Utils.abs(group.hashCode()) % 50`.
#[test]
fn group_maps_to_same_partition_as_in_kafka() {
    let expected = [("", 0), ("test", 48), ("console-consumer-1", 24), ("grüße", 23), ("😀", 49)];
    for (group, partition) in expected {
        assert_eq!(partition_of(group, 50), partition, "{group:?}");
    }
    // Its hash is the smallest integer, which has no absolute value.
    assert_eq!(partition_of("polygenelubricants", 50), 0);
}
