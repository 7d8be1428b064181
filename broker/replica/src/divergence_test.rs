//! Tests of divergence detection and truncation offsets.

use super::*;

const NONE: LeaderEpoch = LeaderEpoch::UNKNOWN;

fn end(epoch: i32, end: i64) -> EpochEnd {
    EpochEnd { epoch: LeaderEpoch(epoch), end: Offset(end) }
}

#[test]
fn fetch_within_common_prefix_agrees() {
    assert_eq!(fit(Offset(5), LeaderEpoch(2), Offset(0), Some(end(2, 9))), Fit::Agrees);
    assert_eq!(fit(Offset(9), LeaderEpoch(2), Offset(0), Some(end(2, 9))), Fit::Agrees);
    assert_eq!(fit(Offset(0), NONE, Offset(0), None), Fit::Agrees);
}

#[test]
fn fetch_past_epoch_end_or_with_unknown_epoch_diverges() {
    assert_eq!(fit(Offset(10), LeaderEpoch(2), Offset(0), Some(end(2, 9))), Fit::Diverges(end(2, 9)));
    assert_eq!(fit(Offset(5), LeaderEpoch(3), Offset(0), Some(end(2, 9))), Fit::Diverges(end(2, 9)));
}

#[test]
fn fetch_below_log_start_or_with_future_epoch_is_out_of_range() {
    assert_eq!(fit(Offset(2), LeaderEpoch(2), Offset(3), Some(end(2, 1))), Fit::OutOfRange);
    assert_eq!(fit(Offset(2), NONE, Offset(3), None), Fit::OutOfRange);
    assert_eq!(fit(Offset(5), LeaderEpoch(9), Offset(0), None), Fit::OutOfRange);
}

#[test]
fn follower_truncates_to_lower_end_of_common_epoch() {
    assert_eq!(truncation_offset(end(2, 6), Some(end(2, 9)), Offset(12)), Offset(6));
    assert_eq!(truncation_offset(end(2, 9), Some(end(2, 6)), Offset(12)), Offset(6));
}

#[test]
fn follower_without_leaders_epoch_truncates_to_end_of_its_previous_epoch() {
    assert_eq!(truncation_offset(end(2, 9), Some(end(1, 4)), Offset(12)), Offset(4));
    assert_eq!(truncation_offset(end(2, 9), None, Offset(12)), Offset(9));
    assert_eq!(truncation_offset(end(2, 9), None, Offset(7)), Offset(7));
}
