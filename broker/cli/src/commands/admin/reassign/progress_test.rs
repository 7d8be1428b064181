//! Tests the progress line.

use super::*;

#[test]
fn bar_shows_bytes_or_else_partitions_and_never_all_while_running() {
    let progress = |copied_bytes, total_bytes| {
        let copies =
            BTreeMap::from([(TopicPartition::new("t", 0), CopyProgress { copied_bytes, total_bytes })]);
        Progress { partitions: 4, running: 1, copies }.totals()
    };
    assert_eq!(
        progress(1_000, 4_000).line(100.0),
        "[#####---------------] 25% of 4.0 KB, 3/4 partitions, 30s left"
    );
    assert_eq!(progress(0, 0).line(0.0), "[###############-----] 75% of 0 B, 3/4 partitions");
    assert_eq!(progress(9, 9).line(1.0), "[####################] 99% of 9 B, 3/4 partitions");
}
