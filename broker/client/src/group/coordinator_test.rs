//! Tests the scheduling of FindCoordinator requests.

use super::*;

const MS: Duration = Duration::from_millis(1);
const NOW: Instant = Instant(1_000_000_000);

fn backoff() -> Backoff {
    Backoff { first: 100 * MS, most: 1_000 * MS }
}

#[test]
fn one_that_is_known_is_asked_for_again_when_it_is_doubted_or_lost() {
    let mut coordinator = Coordinator::default();
    assert!(coordinator.needs_lookup(NOW));
    assert!(!coordinator.found(1));
    assert!(!coordinator.needs_lookup(NOW));
    coordinator.suspect();
    assert!(coordinator.needs_lookup(NOW) && coordinator.node() == Some(1));
    assert!(!coordinator.found(1), "the same");
    assert!(coordinator.found(2), "another");
    assert!(coordinator.lost(NOW, backoff(), 200));
    assert!(!coordinator.lost(NOW, backoff(), 200), "it was lost before");
    assert_eq!((coordinator.node(), coordinator.needs_lookup(NOW)), (None, false));
    assert!(coordinator.needs_lookup(NOW + 100 * MS));
}

#[test]
fn whoever_does_not_say_is_not_waited_for() {
    let mut coordinator = Coordinator::default();
    coordinator.lookup_sent(NOW);
    assert!(!coordinator.needs_lookup(NOW + (LOOKUP_TIMEOUT - MS)));
    assert!(coordinator.needs_lookup(NOW + LOOKUP_TIMEOUT));
    coordinator.not_found(NOW, backoff(), 200);
    assert_eq!(coordinator.wake(), NOW + 100 * MS);
}
