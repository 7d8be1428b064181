//! Tests the rate of searches for a voter, and of warnings about its address.

use super::*;

fn at(ms: u64) -> Instant {
    Instant::default() + Duration::from_millis(ms)
}

#[test]
fn search_starts_after_a_second_of_failures_and_never_overlaps_the_last_one() {
    let (mut schedule, timeout) = (SearchSchedule::default(), Duration::from_secs(2));
    for (ms, is_due) in [(0, false), (999, false), (1000, true), (3999, false), (4000, true)] {
        assert_eq!(schedule.record_failure(at(ms), at(ms), timeout), is_due, "{ms}");
    }
    schedule.record_response();
    assert!(!schedule.record_failure(at(9000), at(9001), timeout));
    schedule.record_response();
    assert!(schedule.record_failure(at(10_000), at(12_000), timeout), "one timeout is long enough");
}

#[test]
fn warning_repeats_only_for_another_address_or_after_its_interval() {
    let mut warnings = AddressWarnings::default();
    let cases =
        [(2, 1, 0, true), (3, 1, 0, true), (2, 1, 29_999, false), (3, 2, 29_999, true), (2, 1, 30_000, true)];
    for (id, port, ms, is_due) in cases {
        let address = Endpoint { host: "c".to_owned(), port };
        assert_eq!(warnings.is_due(BrokerId(id), &address, at(ms)), is_due, "{id} {port} {ms}");
    }
}
