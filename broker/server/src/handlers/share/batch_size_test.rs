//! Tests where the ranges of a ShareFetch response end.

use super::*;

/// Splits ranges of a log whose batches have two records each.
fn parts(ranges: &[(i64, i64)], deliveries: i16, size: i64) -> Vec<(i64, i64)> {
    let ranges = ranges.iter().map(|&(first, last)| Acquired { first, last, deliveries }).collect();
    split(ranges, (0..20).step_by(2), size).iter().map(|part| (part.first, part.last)).collect()
}

#[test]
fn range_ends_at_the_first_batch_beyond_the_size() {
    assert_eq!(parts(&[(0, 9)], 1, 3), [(0, 3), (4, 7), (8, 9)]);
    assert_eq!(parts(&[(0, 9)], 1, 10), [(0, 9)]);
    assert_eq!(parts(&[(0, 9)], 2, 3), [(0, 9)], "a redelivery is not split");
    for size in [-1, 0, 1] {
        assert_eq!(parts(&[(1, 3), (8, 10)], 1, size), [(1, 1), (2, 3), (8, 9), (10, 10)]);
    }
}
