//! Tests the rate limit that compactions share.

use super::*;

fn at(ms: u64) -> Instant {
    Instant::default() + Duration::from_millis(ms)
}

#[test]
fn compactions_share_the_rate_in_the_order_of_their_charges() {
    let limit = IoRateLimit::new(|| 1000.0);
    let (first, second) = (limit.charge(250), limit.clone().charge(250));
    assert_eq!(limit.delay(first, at(0)), Some(Duration::from_millis(250)));
    assert_eq!(limit.delay(second, at(0)), Some(Duration::from_millis(500)));
    assert_eq!(limit.delay(first, at(250)), None);
    let third = limit.charge(250);
    assert_eq!(limit.delay(second, at(500)), None);
    assert_eq!(limit.delay(third, at(500)), Some(Duration::from_millis(250)));
}

#[test]
fn idle_time_does_not_accumulate() {
    let limit = IoRateLimit::new(|| 1000.0);
    assert_eq!(limit.delay(0.0, at(60_000)), None);
    assert_eq!(limit.delay(limit.charge(5000), at(60_000)), Some(RATE_RECHECK_INTERVAL));
}

#[test]
fn zero_and_the_default_rate_never_delay() {
    for rate in [0.0, -1.0, f64::MAX] {
        let limit = IoRateLimit::new(move || rate);
        for ms in [0, 0, 5000] {
            assert_eq!(limit.delay(limit.charge(1 << 40), at(ms)), None);
        }
    }
}

#[test]
fn compaction_pauses_for_as_long_as_it_has_worked() {
    let pauses = [1, 3, 60_000].map(|ms| pause_after(Duration::from_millis(ms)));
    assert_eq!(pauses, [None, Some(Duration::from_millis(3)), Some(PAUSE_MAX)]);
}
