//! Quotas that are enforced, ignored, exaggerated and not removed.

use super::*;
use crate::checkers::support::history_builder::HistoryBuilder;

/// Eleven requests pass at once. The other nine have this duration and throttle time.
#[track_caller]
fn assert_valid(took_ms: u64, throttle_ms: u64, throttle_after_ms: u64, valid: bool) {
    let burst = (0..11).map(|_| Charged { bytes: 1_000, took_ms: 1, throttle_ms: 0 });
    let requests = burst.chain([Charged { bytes: 1_000, took_ms, throttle_ms }; 9]).collect();
    let used = QuotaUse { key: "producer_byte_rate", bytes_per_s: 1_000, requests, throttle_after_ms };
    let expected: &[&str] = if valid { &[] } else { &["quotas"] };
    HistoryBuilder::topic(true).audited(1, Observation::QuotaUse(used)).assert_violations(expected);
}

#[test]
fn quota_throttles_and_releases() {
    assert_valid(1_000, 1_000, 0, true);
    assert_valid(1, 0, 0, false);
    assert_valid(1_000, 2_000, 0, false);
    assert_valid(1_000, 9_000, 0, false);
    assert_valid(9_000, 1_000, 0, false);
    assert_valid(1_000, 1_000, 500, false);
}
