//! The state that the requests of one connection share.

use super::common::Side;
use super::parsed_request::Origin;
use crate::handlers::common::client_quota::Meter;
use crate::handlers::data::fetch;
use crate::handlers::data::produce;
use crate::quotas::THROTTLE_MAX;
use crate::support::principal::Principal;
use crate::support::request_memory::Reservation;
use model::BrokerId;
use model::Instant;
use model::time::Duration;
use std::net::IpAddr;

/// The state that one connection keeps between its requests.
pub struct Conversation {
    /// The fetch state, including the fetch session.
    pub fetches: fetch::Fetches,
    /// The produce state.
    pub(super) produces: produce::Session,
    /// The client and the listener that accepted it.
    pub(super) origin: Origin,
    /// The broker that sends heartbeats on this connection, if any.
    pub heartbeats: Option<BrokerId>,
    /// The time until which the connection is muted because its client exceeded a quota.
    pub muted_until: Option<Instant>,
    /// The current request's thread time, if the client has a request quota.
    pub(super) meter: Option<Meter>,
    /// Whether the client is a follower. Client quotas do not apply to followers.
    pub is_follower: bool,
    /// The memory of the current request.
    pub memory: Reservation,
}

impl Conversation {
    /// Creates the state for a new connection from `peer`. `random` determines the first fetch session ID.
    pub fn new(drawn: u64, peer: IpAddr, listener_type: Side, listener: usize) -> Conversation {
        let fetches = fetch::Fetches::new(drawn);
        Conversation {
            fetches,
            produces: produce::Session::default(),
            origin: Origin { principal: Principal::Anonymous, peer, listener_type, listener },
            heartbeats: None,
            muted_until: None,
            meter: None,
            is_follower: false,
            memory: Reservation::default(),
        }
    }

    /// The client's throttle time for the thread time of its earlier requests.
    pub(super) fn owed(&self) -> Duration {
        self.meter.map_or(Duration::ZERO, |meter| meter.owed)
    }

    /// Mutes the connection for `throttle`, starting after the current request. The latest deadline applies.
    pub(super) fn mute(&mut self, now: Instant, throttle: Duration) {
        let until = (!throttle.is_zero()).then(|| now + throttle.min(THROTTLE_MAX));
        self.muted_until = self.muted_until.max(until);
    }
}
