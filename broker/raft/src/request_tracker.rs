//! Tracks one request that is sent to several replicas until each has responded, with at most one in flight
//! per replica and a backoff after a failure.

use crate::effect::RequestId;
use model::{BrokerId, Instant};
use std::collections::BTreeMap;

#[derive(Clone, Debug)]
enum RequestState {
    /// The request is due at this time.
    NotBefore(Instant),
    /// The request is in flight. It ends in a response or a reported failure.
    InFlight(RequestId),
    /// The replica has responded.
    Done,
}

/// The state of the request for each peer.
#[derive(Clone, Debug)]
pub(crate) struct RequestTracker {
    peers: BTreeMap<BrokerId, RequestState>,
}

impl RequestTracker {
    /// Creates a tracker in which the request is due immediately for all peers.
    pub(crate) fn new(peers: impl IntoIterator<Item = BrokerId>) -> RequestTracker {
        let due_now = |peer| (peer, RequestState::NotBefore(Instant::default()));
        RequestTracker { peers: peers.into_iter().map(due_now).collect() }
    }

    /// The peers for which the request is due at `now`.
    pub(crate) fn due(&self, now: Instant) -> Vec<BrokerId> {
        let due = |(peer, state): (&BrokerId, &RequestState)| match state {
            RequestState::NotBefore(at) if *at <= now => Some(*peer),
            _ => None,
        };
        self.peers.iter().filter_map(due).collect()
    }

    /// Records that request `id` was sent to `peer`.
    pub(crate) fn on_sent(&mut self, peer: BrokerId, id: RequestId) {
        self.peers.insert(peer, RequestState::InFlight(id));
    }

    /// The peer that request `id` was sent to, if it is still in flight.
    pub(crate) fn peer_of(&self, id: RequestId) -> Option<BrokerId> {
        let waiting = |(peer, state): (&BrokerId, &RequestState)| match state {
            RequestState::InFlight(waiting) if *waiting == id => Some(*peer),
            _ => None,
        };
        self.peers.iter().find_map(waiting)
    }

    /// Stops sending the request to `peer`.
    pub(crate) fn done(&mut self, peer: BrokerId) {
        self.peers.insert(peer, RequestState::Done);
    }

    /// Schedules the request to `peer` for `at`.
    pub(crate) fn schedule(&mut self, peer: BrokerId, at: Instant) {
        self.peers.insert(peer, RequestState::NotBefore(at));
    }

    /// Whether any request is in flight.
    pub(crate) fn has_in_flight(&self) -> bool {
        self.peers.values().any(|state| matches!(state, RequestState::InFlight(_)))
    }

    /// When the next request is due.
    pub(crate) fn next_deadline(&self) -> Option<Instant> {
        let at = |state: &RequestState| match state {
            RequestState::NotBefore(at) => Some(*at),
            _ => None,
        };
        self.peers.values().filter_map(at).min()
    }
}
