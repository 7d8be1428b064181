//! Tests that the rotation tries every broker and skips unreachable ones.

use super::*;

const PEERS: [Peer; 3] = [Peer::Seed(0), Peer::Node(1), Peer::Node(2)];

#[test]
fn everybody_is_asked_once_before_anybody_twice() {
    let mut round = Round::default();
    // The bootstrap server is an alias of one of the brokers.
    for names in [&PEERS[..2], &PEERS[2..]] {
        round.go_on(PEERS.into_iter());
        assert!(names.iter().all(|peer| !round.has(peer)));
        round.asked(names.iter().copied());
        assert!(names.iter().all(|peer| round.has(peer)));
    }
    round.go_on(PEERS.into_iter());
    assert!(PEERS.iter().all(|peer| !round.has(peer)));
}

/// Otherwise a dead broker would prevent retries to all other brokers.
#[test]
fn nobody_waits_for_who_can_not_be_reached() {
    let mut round = Round::default();
    round.asked([PEERS[0], PEERS[1]]);
    round.go_on(PEERS.into_iter());
    assert!(round.has(&PEERS[1]));
    round.go_on([PEERS[0], PEERS[1]].into_iter());
    assert!(!round.has(&PEERS[1]));
}
