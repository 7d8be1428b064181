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

/// What the requests of one connection leave for those that come after them.
pub struct Conversation {
    /// Its fetch session.
    pub fetches: fetch::Fetches,
    /// What its produce requests have left.
    pub(super) produces: produce::Session,
    /// The client and the listener that accepted it.
    pub(super) origin: Origin,
    /// The broker that sends its heartbeats here, if one does.
    pub heartbeats: Option<BrokerId>,
    /// Until when it is not read from: its client has taken more than it may.
    pub muted_until: Option<Instant>,
    /// What the present request takes of threads, where its client's use of them is limited.
    pub(super) meter: Option<Meter>,
    /// Whether it is a follower's, whom no quota of clients holds up.
    pub is_follower: bool,
    /// The memory of the present request.
    pub memory: Reservation,
}

impl Conversation {
    /// Of a connection from `peer` that has just been accepted by a listener; `drawn` is random.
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

    /// How long the client has to wait for what its earlier requests took of threads.
    pub(super) fn owed(&self) -> Duration {
        self.meter.map_or(Duration::ZERO, |meter| meter.owed)
    }

    /// Has nothing be read of it for so long once the present request is served. The longest wait counts.
    pub(super) fn mute(&mut self, now: Instant, throttle: Duration) {
        let until = (!throttle.is_zero()).then(|| now + throttle.min(THROTTLE_MAX));
        self.muted_until = self.muted_until.max(until);
    }
}
