//! Kafka's rules for grouping segments.

use super::*;

/// Segments with these sizes and 100 offsets each.
fn sources(sizes: &[u64]) -> Vec<Source> {
    let segment = |(index, size): (usize, &u64)| {
        let base = Offset(index as i64 * 100);
        (
            SealedSegment { base, size: *size, offset_entries: 2, time_entries: 1, ..Default::default() },
            base.plus(100),
        )
    };
    sizes.iter().enumerate().map(segment).collect()
}

fn counts(sources: &[Source], config: &LogConfig) -> Vec<usize> {
    let groups = groups(sources, config);
    assert_eq!(groups.concat(), sources);
    groups.iter().map(|group| group.len()).collect()
}

#[test]
fn neighbours_are_grouped_up_to_the_size_of_a_segment() {
    let config = LogConfig { segment_bytes: 1000, ..LogConfig::default() };
    assert_eq!(counts(&sources(&[400, 600, 1, 999, 1, 61, 61]), &config), [2, 2, 3]);
    assert_eq!(
        counts(&sources(&[5000, 10, 5000]), &config),
        [1, 1, 1],
        "segment.bytes may have been lowered"
    );
    assert_eq!(counts(&[], &config), [0; 0]);
}

#[test]
fn group_is_limited_by_index_size() {
    let config = LogConfig { segment_index_bytes: 40, ..LogConfig::default() };
    assert_eq!(counts(&sources(&[1; 5]), &config), [2, 2, 1], "two offset entries each");
    let mut by_time = sources(&[1; 5]);
    by_time.iter_mut().for_each(|(segment, _)| (segment.offset_entries, segment.time_entries) = (0, 3));
    assert_eq!(counts(&by_time, &config), [1; 5]);
}

#[test]
fn group_is_limited_by_relative_offset_range() {
    let config = LogConfig::default();
    let mut far = sources(&[1, 1, 1]);
    far[1].1 = Offset(i64::from(i32::MAX) + 1);
    far[2].0.base = far[1].1;
    far[2].1 = far[1].1.plus(1);
    assert_eq!(counts(&far, &config), [2, 1]);
}
