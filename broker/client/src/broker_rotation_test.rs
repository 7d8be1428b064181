//! Tests that the rotation tries every broker and skips unreachable ones.

use super::*;

const PEERS: [Peer; 3] = [Peer::Seed(0), Peer::Node(1), Peer::Node(2)];

#[test]
fn every_broker_is_tried_before_any_is_retried() {
    let mut rotation = BrokerRotation::default();
    // The bootstrap server is an alias of one of the brokers.
    for aliases in [&PEERS[..2], &PEERS[2..]] {
        rotation.restart_if_exhausted(PEERS.into_iter());
        assert!(aliases.iter().all(|peer| !rotation.was_tried(peer)));
        rotation.mark_tried(aliases.iter().copied());
        assert!(aliases.iter().all(|peer| rotation.was_tried(peer)));
    }
    rotation.restart_if_exhausted(PEERS.into_iter());
    assert!(PEERS.iter().all(|peer| !rotation.was_tried(peer)));
}

/// Otherwise a dead broker would prevent retries to all other brokers.
#[test]
fn rotation_restarts_without_unreachable_brokers() {
    let mut rotation = BrokerRotation::default();
    rotation.mark_tried([PEERS[0], PEERS[1]]);
    rotation.restart_if_exhausted(PEERS.into_iter());
    assert!(rotation.was_tried(&PEERS[1]));
    rotation.restart_if_exhausted([PEERS[0], PEERS[1]].into_iter());
    assert!(!rotation.was_tried(&PEERS[1]));
}
