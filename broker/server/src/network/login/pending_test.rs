//! Tests which pending login a new connection replaces.

use super::*;

const SLOTS: usize = 6;

fn admit(pending: &mut PendingLogins, ip: &str, now: Instant) -> Option<PendingLogin> {
    pending.admit(ip.parse().unwrap(), now, SLOTS)
}

#[test]
fn oldest_login_of_the_busiest_network_is_evicted_after_its_grace_period() {
    let mut pending = PendingLogins::default();
    let logins = ["10.0.0.1", "fd00::1", "fd00::2"].map(|ip| admit(&mut pending, ip, Instant(0)).unwrap());
    assert!(admit(&mut pending, "10.0.0.2", Instant(1)).is_none());
    assert!(admit(&mut pending, "10.0.0.2", Instant(0) + EVICT_AFTER).is_some());
    assert_eq!(logins.map(|login| login.0.initialized()), [false, true, false]);
}

#[test]
fn finished_logins_free_their_places() {
    let mut pending = PendingLogins::default();
    let slow = admit(&mut pending, "10.0.0.1", Instant(0)).unwrap();
    for _ in 0..100 {
        assert!(admit(&mut pending, "10.0.0.1", Instant(0) + EVICT_AFTER).is_some());
        assert!(pending.0.len() <= SLOTS / 2);
    }
    assert!(!slow.0.initialized());
}
