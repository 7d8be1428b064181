//! Tests for throttle times and long-term rates.

use super::*;
use proptest::prelude::*;

const OLD_DEFICIT_MAX: Duration = Duration::from_secs(60);

fn at(ms: u64) -> Instant {
    Instant(ms * 1_000_000)
}

#[test]
fn full_bucket_allows_a_burst_of_one_window() {
    let mut buckets = Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX);
    assert_eq!(buckets.charge("a", 100.0, 1000, at(0)), Duration::ZERO);
    assert_eq!(buckets.charge("a", 100.0, 50, at(0)), Duration::from_millis(500));
    assert_eq!(buckets.charge("b", 100.0, 1000, at(0)), Duration::ZERO, "each client has its own bucket");
    assert_eq!(buckets.charge("a", 100.0, 0, at(400)), Duration::from_millis(100));
    assert_eq!(buckets.charge("a", 100.0, 10, at(600)), Duration::ZERO);
}

#[test]
fn zero_quota_gives_a_fixed_throttle_time() {
    let mut buckets = Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX);
    assert_eq!(buckets.charge("a", 0.0, 0, at(0)), Duration::ZERO);
    assert_eq!(buckets.charge("a", 0.0, 1, at(0)), OLD_DEFICIT_MAX);
    assert_eq!(buckets.charge("a", -0.0, 1, at(0)), OLD_DEFICIT_MAX);
}

#[test]
fn throttle_time_covers_all_recent_charges_of_a_shared_bucket() {
    let mut buckets = Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX);
    for producer in 0..100 {
        assert_eq!(buckets.charge("a", 1000.0, 10_000, at(0)), Duration::from_secs(10 * producer));
    }
    assert_eq!(buckets.charge("a", 1000.0, 0, at(15_000)), Duration::from_secs(975));
}

#[test]
fn deficit_of_an_old_burst_is_limited() {
    for (later_ms, throttle_s) in [(20_000, 40), (60_000, 0)] {
        let mut buckets = Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX);
        assert_eq!(buckets.charge("a", 1000.0, 1 << 30, at(0)), THROTTLE_MAX);
        assert_eq!(buckets.charge("a", 1000.0, 0, at(later_ms)), Duration::from_secs(throttle_s));
    }
}

#[test]
fn out_of_order_charges_do_not_refill_twice() {
    let mut buckets = Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX);
    buckets.charge("a", 1000.0, 20_000, at(0));
    for ms in [100, 50, 100, 50] {
        buckets.charge("a", 1000.0, 0, at(ms));
    }
    assert_eq!(buckets.charge("a", 1000.0, 0, at(100)), Duration::from_millis(9900));
}

/// Connections are admitted in this way: each one only while the bucket is not overdrawn.
#[test]
fn admission_without_deficit_follows_the_rate() {
    let (mut buckets, mut admitted) = (Buckets::new(Duration::from_secs(10), OLD_DEFICIT_MAX), 0);
    let throttle_time = loop {
        let throttle_time = buckets.charge("a", 5.0, 0, at(0));
        if !throttle_time.is_zero() {
            break throttle_time;
        }
        buckets.charge("a", 5.0, 1, at(0));
        admitted += 1;
    };
    assert_eq!((admitted, throttle_time), (51, Duration::from_millis(200)));
    assert_eq!(buckets.charge("a", 5.0, 0, at(200)), Duration::ZERO);
}

#[test]
fn full_buckets_are_removed() {
    let mut buckets = Buckets::new(Duration::from_secs(1), OLD_DEFICIT_MAX);
    for n in 0..10 * SWEEP_THRESHOLD {
        buckets.charge(n.to_string(), 1000.0, 100, at(n as u64));
    }
    assert!(buckets.by_key.len() <= 2 * SWEEP_THRESHOLD, "{}", buckets.by_key.len());
}

proptest! {
    /// A client that obeys its throttle times gets at least its rate, and at most one window's worth more.
    #[test]
    fn long_term_throughput_matches_the_quota(sizes in prop::collection::vec(1usize..5000, 200..400)) {
        let (rate, window) = (1000.0, Duration::from_secs(2));
        let mut buckets = Buckets::new(window, OLD_DEFICIT_MAX);
        let (mut now, mut moved) = (at(0), 0);
        for bytes in &sizes {
            moved += bytes;
            now = now + buckets.charge("a", rate, *bytes, now);
        }
        let allowed = rate * (now.since(at(0)) + window).as_secs_f64();
        prop_assert!(moved as f64 <= allowed + 1.0, "{moved} of {allowed}");
        prop_assert!(moved as f64 >= allowed - 5000.0 || now == at(0), "{moved} of {allowed}");
    }
}
