//! Tracks one request that is sent to several replicas until each has responded, with at most one in flight
//! per replica and a backoff after a failure.

use crate::effect::RequestId;
use model::{BrokerId, Instant};
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
enum Asked {
    /// The request is due at this time.
    NotBefore(Instant),
    /// The request is in flight. It ends in a response or a reported failure.
    Waiting(RequestId),
    /// The replica has responded.
    Done,
}

/// The state of the request for each peer.
#[derive(Clone, Debug)]
pub(crate) struct Canvass {
    peers: BTreeMap<BrokerId, Asked>,
}

impl Canvass {
    /// Creates a tracker in which the request is due immediately for all peers.
    pub(crate) fn new(peers: impl IntoIterator<Item = BrokerId>) -> Canvass {
        let ask = |peer| (peer, Asked::NotBefore(Instant::default()));
        Canvass { peers: peers.into_iter().map(ask).collect() }
    }

    /// The peers for which the request is due at `now`.
    pub(crate) fn due(&self, now: Instant) -> Vec<BrokerId> {
        let due = |(peer, asked): (&BrokerId, &Asked)| match asked {
            Asked::NotBefore(at) if *at <= now => Some(*peer),
            _ => None,
        };
        self.peers.iter().filter_map(due).collect()
    }

    /// Records that request `id` was sent to `peer`.
    pub(crate) fn asked(&mut self, peer: BrokerId, id: RequestId) {
        self.peers.insert(peer, Asked::Waiting(id));
    }

    /// The peer that request `id` was sent to, if it is still in flight.
    pub(crate) fn whom(&self, id: RequestId) -> Option<BrokerId> {
        let waiting = |(peer, asked): (&BrokerId, &Asked)| match asked {
            Asked::Waiting(waiting) if *waiting == id => Some(*peer),
            _ => None,
        };
        self.peers.iter().find_map(waiting)
    }

    /// Stops sending the request to `peer`.
    pub(crate) fn done(&mut self, peer: BrokerId) {
        self.peers.insert(peer, Asked::Done);
    }

    /// Schedules the request to `peer` for `at`.
    pub(crate) fn again(&mut self, peer: BrokerId, at: Instant) {
        self.peers.insert(peer, Asked::NotBefore(at));
    }

    /// Whether any request is in flight.
    pub(crate) fn is_waiting(&self) -> bool {
        self.peers.values().any(|asked| matches!(asked, Asked::Waiting(_)))
    }

    /// When the next request is due.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let at = |asked: &Asked| match asked {
            Asked::NotBefore(at) => Some(*at),
            _ => None,
        };
        self.peers.values().filter_map(at).min()
    }
}
