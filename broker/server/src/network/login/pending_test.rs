//! Tests which pending login a new connection replaces.

use super::*;

const SLOTS: usize = 6;

fn admit(pending: &mut PendingLogins, ip: &str, now: Instant) -> Option<PendingLogin> {
    match pending.admit(ip.parse().unwrap(), now, SLOTS) {
        Admission::Admitted(login) => Some(login),
        Admission::Rejected | Admission::Wait => None,
    }
}

#[test]
fn busiest_network_delays_no_other() {
    let mut pending = PendingLogins::default();
    let logins = ["10.0.0.1", "fd00::1", "fd00::2"].map(|ip| admit(&mut pending, ip, Instant(0)).unwrap());
    assert!(matches!(pending.admit("fd00::3".parse().unwrap(), Instant(1), SLOTS), Admission::Rejected));
    assert!(admit(&mut pending, "10.0.0.2", Instant(1)).is_some());
    assert_eq!(logins.map(|login| login.evict.initialized()), [false, true, false]);
}

#[test]
fn among_equal_shares_the_oldest_login_is_evicted_after_its_grace_period() {
    let mut pending = PendingLogins::default();
    let logins = ["10.0.0.1", "10.0.0.2", "10.0.0.3"].map(|ip| admit(&mut pending, ip, Instant(0)).unwrap());
    assert!(matches!(pending.admit("10.0.0.4".parse().unwrap(), Instant(1), SLOTS), Admission::Wait));
    assert!(admit(&mut pending, "10.0.0.4", Instant(0) + EVICT_AFTER).is_some());
    assert_eq!(logins.map(|login| login.evict.initialized()), [true, false, false]);
}

#[test]
fn finished_logins_free_their_places() {
    let mut pending = PendingLogins::default();
    let slow = admit(&mut pending, "10.0.0.1", Instant(0)).unwrap();
    for _ in 0..100 {
        assert!(admit(&mut pending, "10.0.0.1", Instant(0) + EVICT_AFTER).is_some());
        assert!(pending.0.len() <= SLOTS / 2);
    }
    assert!(!slow.evict.initialized());
}
