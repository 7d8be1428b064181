//! Tests of the allowance for late brokers.

use super::*;

fn at(ms: u64) -> Instant {
    Instant(ms * 1_000_000)
}

fn with_gaps(gaps_ms: &[u64], second_epoch: i64) -> Lateness {
    let mut lateness = Lateness::default();
    for (id, gap) in (1..).zip(gaps_ms) {
        lateness.fetched(BrokerId(id), BrokerEpoch(1), at(0));
        lateness.fetched(BrokerId(id), BrokerEpoch(second_epoch), at(*gap));
    }
    lateness
}

#[test]
fn the_third_longest_delay_sets_the_allowance() {
    assert_eq!(with_gaps(&[5000, 5000, 500, 500], 1).allowance(), Duration::ZERO);
    assert_eq!(with_gaps(&[5000, 900, 800, 700], 1).allowance(), Duration::from_secs(2));
}

#[test]
fn restarted_brokers_were_not_late() {
    assert_eq!(with_gaps(&[5000, 5000, 5000], 2).allowance(), Duration::ZERO);
}

#[test]
fn late_timers_count_until_the_window_ends() {
    let mut lateness = Lateness::default();
    for (deadline, fired) in [(0, 100), (200, 205), (300, 400), (500, 600)] {
        lateness.timer_fired(at(deadline), at(fired));
    }
    assert_eq!(lateness.allowance(), Duration::from_secs(1));
    lateness.observe(&BTreeMap::new(), at(100) + WINDOW);
    assert_eq!(lateness.allowance(), Duration::ZERO);
}
