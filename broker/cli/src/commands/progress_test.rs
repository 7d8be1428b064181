//! Tests that a wait is reported once, after a second without interruption.

use super::*;

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
enum Wait {
    Broker,
    Leader(i32),
}

#[test]
fn wait_is_reported_once_after_a_second() {
    let at = |ms: u64| Instant(ms * 1_000_000);
    let (none, both) = (BTreeSet::new(), BTreeSet::from([Wait::Broker, Wait::Leader(3)]));
    let mut waits = Waits::new();
    assert_eq!(waits.update(&both, at(0)), []);
    assert_eq!(waits.update(&both, at(999)), []);
    // The wait for a broker is interrupted, so its timer restarts.
    waits.update(&BTreeSet::from([Wait::Leader(3)]), at(999));
    assert_eq!(waits.update(&both, at(1_000)), [Wait::Leader(3)]);
    assert_eq!(waits.update(&both, at(2_000)), [Wait::Broker]);
    assert_eq!(waits.update(&both, at(9_000)), []);
    assert_eq!(waits.update(&none, at(9_000)), []);
}
