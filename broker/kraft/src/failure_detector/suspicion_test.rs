//! Tests of the thresholds for silent, lost and unresponsive brokers.

use super::*;
use crate::fixture_test::available;

const EVERY: Duration = Duration::from_secs(2);

fn at(ms: u64) -> Instant {
    Instant::default() + Duration::from_millis(ms)
}

fn watched(heard: Option<u64>, fetched: Option<u64>) -> BrokerContact {
    BrokerContact {
        broker: available(1, Vec::new()),
        last_heartbeat: heard.map(at),
        fetched: fetched.map(at),
    }
}

#[test]
fn broker_is_silent_when_fetch_or_heartbeat_is_overdue() {
    let since = at(1000);
    for (now, heard, fetched, silent) in [
        (10_000, Some(9_000), Some(9_500), false),
        (10_000, Some(9_000), Some(9_400), false),
        (10_001, Some(9_000), Some(9_400), true),
        (10_000, Some(7_500), Some(9_900), false),
        (10_001, Some(7_500), Some(9_900), true),
    ] {
        assert_eq!(
            watched(heard, fetched).is_silent(at(now), since, EVERY),
            silent,
            "{now} {heard:?} {fetched:?}"
        );
    }
}

#[test]
fn silence_counts_from_the_controllers_election() {
    for (now, silent) in [(10_000, false), (10_600, false), (10_601, true)] {
        assert_eq!(watched(None, Some(2_000)).is_silent(at(now), at(10_000), EVERY), silent, "{now}");
        assert_eq!(watched(Some(10_000), None).is_silent(at(now), at(10_000), EVERY), silent, "{now}");
    }
}

#[test]
fn broker_is_lost_when_fetch_and_heartbeat_are_overdue() {
    let since = at(1000);
    for (now, heard, fetched, lost) in [
        (10_000, Some(7_500), Some(8_500), false),
        (10_001, Some(7_500), Some(8_500), true),
        (10_001, Some(7_501), Some(8_500), false),
        (10_001, Some(7_500), Some(8_501), false),
        (3_500, None, None, false),
        (3_501, None, None, true),
    ] {
        assert_eq!(
            watched(heard, fetched).is_lost(at(now), since, EVERY),
            lost,
            "{now} {heard:?} {fetched:?}"
        );
    }
}

#[test]
fn broker_is_unresponsive_without_contact_during_the_probe() {
    let (since, began) = (at(1000), at(9_500));
    for (now, heard, fetched, unresponsive) in [
        (10_000, Some(9_500), Some(8_900), false),
        (10_001, Some(9_500), Some(8_900), true),
        (10_001, Some(9_501), Some(8_900), false),
        (10_001, Some(9_500), Some(8_901), false),
        (2_100, None, None, false),
        (2_101, None, None, true),
    ] {
        assert_eq!(
            watched(heard, fetched).is_unresponsive(at(now), since, began),
            unresponsive,
            "{now} {heard:?} {fetched:?}"
        );
    }
}
