//! Tests the scheduling of FindCoordinator requests.

use super::*;

const MS: Duration = Duration::from_millis(1);
const NOW: Instant = Instant(1_000_000_000);

fn backoff() -> Backoff {
    Backoff { first: 100 * MS, most: 1_000 * MS }
}

#[test]
fn lookup_repeats_when_coordinator_is_suspected_or_lost() {
    let mut coordinator = Coordinator::default();
    assert!(coordinator.needs_lookup(NOW));
    assert!(!coordinator.found(1));
    assert!(!coordinator.needs_lookup(NOW));
    coordinator.suspect();
    assert!(coordinator.needs_lookup(NOW) && coordinator.node() == Some(1));
    assert!(!coordinator.found(1), "the coordinator is unchanged");
    assert!(coordinator.found(2), "another");
    assert!(coordinator.lost(NOW, backoff(), 200));
    assert!(!coordinator.lost(NOW, backoff(), 200), "the coordinator was already lost");
    assert_eq!((coordinator.node(), coordinator.needs_lookup(NOW)), (None, false));
    assert!(coordinator.needs_lookup(NOW + 100 * MS));
}

#[test]
fn lookup_is_retried_after_timeout() {
    let mut coordinator = Coordinator::default();
    coordinator.lookup_sent(NOW);
    assert!(!coordinator.needs_lookup(NOW + (LOOKUP_TIMEOUT - MS)));
    assert!(coordinator.needs_lookup(NOW + LOOKUP_TIMEOUT));
    coordinator.not_found(NOW, backoff(), 200);
    assert_eq!(coordinator.wake(), NOW + 100 * MS);
}
