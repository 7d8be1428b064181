//! The state that the requests of one connection share.

use super::common::ListenerType;
use super::parsed_request::Origin;
use crate::diagnostics::connections::ConnectionStats;
use crate::handlers::common::client_quota::RequestMeter;
use crate::handlers::data::{fetch, late_markers, produce};
use crate::quotas::MUTE_MAX;
use crate::share::ConnectionSessions;
use crate::support::principal::Principal;
use crate::support::request_memory::Reservation;
use model::time::Duration;
use model::{BrokerId, Instant};
use protocol::ApiKey;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;

/// Maximum time for which a fetch waits after the end of its SASL session. Usual waits are not shortened.
const WAIT_AFTER_SESSION_MAX: Duration = Duration::from_secs(5);
/// Maximum time after the end of a SASL session at which the broker begins to send records.
const RECORDS_AFTER_SESSION_MAX: Duration = Duration::from_secs(8);

/// Whether the responses of an API contain records.
pub fn returns_records(api: i16) -> bool {
    api == ApiKey::Fetch as i16 || api == ApiKey::ShareFetch as i16
}

/// The state that one connection keeps between its requests.
pub struct ConnectionState {
    /// The fetch state, including the fetch session.
    pub fetches: fetch::FetchState,
    /// The produce state.
    pub(super) produces: produce::ProduceState,
    /// The WriteTxnMarkers state.
    pub(super) markers: late_markers::MarkerState,
    /// The share sessions, which end with the connection.
    pub(super) share_sessions: ConnectionSessions,
    /// The time of the last DeleteShareGroupState.
    pub(super) share_state_deleted: Option<Instant>,
    /// The client and the listener that accepted it.
    pub(super) origin: Origin,
    /// Whether another broker has replaced `origin` with one of its HTTP clients.
    is_bound: bool,
    /// The broker that sends heartbeats on this connection, if any. It has ClusterAction.
    pub heartbeat_sender: Option<BrokerId>,
    /// The time until which the connection is muted because its client exceeded a quota.
    pub muted_until: Option<Instant>,
    /// The end of the SASL session of the current request.
    pub session_end: Option<Instant>,
    /// The current request's thread time, if the client has a request quota.
    pub(super) meter: Option<RequestMeter>,
    /// Whether the client is a follower, and has ClusterAction. Client quotas do not apply to followers.
    pub is_follower: bool,
    /// Whether the client uses a controller listener, and had ClusterAction for its last request.
    pub(super) is_controller_client: bool,
    /// The memory of the current request.
    pub memory: Reservation,
    /// What the console shows of the connection.
    pub stats: Arc<ConnectionStats>,
}

impl ConnectionState {
    /// Creates the state for a new connection from `peer`. `random` determines the first fetch session ID.
    pub fn new(random: u64, peer: IpAddr, listener_type: ListenerType, listener: usize) -> ConnectionState {
        let fetches = fetch::FetchState::new(random);
        ConnectionState {
            fetches,
            produces: produce::ProduceState::default(),
            markers: late_markers::MarkerState::default(),
            share_sessions: ConnectionSessions::default(),
            share_state_deleted: None,
            origin: Origin { principal: Principal::Anonymous, peer, listener_type, listener },
            is_bound: false,
            heartbeat_sender: None,
            muted_until: None,
            session_end: None,
            meter: None,
            is_follower: false,
            is_controller_client: false,
            memory: Reservation::default(),
            stats: Arc::new(ConnectionStats::new(SocketAddr::new(peer, 0), listener)),
        }
    }

    /// Sets the principal of the following requests, after a login. A bound connection keeps its principal.
    pub fn set_principal(&mut self, principal: Principal) {
        if !self.is_bound {
            self.stats.activity.with(|activity| activity.principal = principal.clone());
            self.origin.principal = principal;
        }
    }

    /// The `max_wait_ms` of a fetch, shortened so that it ends soon after the SASL session. Kafka has no such
    /// limit, so a client there can get one more response at any time after its session.
    pub(super) fn wait_within_session(&self, max_wait_ms: i32, arrived: Instant) -> i32 {
        let Some(end) = self.session_end else { return max_wait_ms };
        let left = end.since(arrived) + WAIT_AFTER_SESSION_MAX;
        max_wait_ms.min(i32::try_from(left.as_millis()).unwrap_or(i32::MAX))
    }

    /// The time after which the response to the current request must not be sent. A fetch reads its records
    /// when its turn to respond comes, which the client can delay by not reading earlier responses.
    pub fn response_deadline(&self, api: i16) -> Option<Instant> {
        Some(self.session_end.filter(|_| returns_records(api))? + RECORDS_AFTER_SESSION_MAX)
    }

    /// Makes `origin` the sender of all following requests. Returns false if the connection is already bound,
    /// or has a follower's exemptions.
    pub(super) fn bind(&mut self, origin: Origin) -> bool {
        let is_free = !self.is_bound && !self.is_follower;
        if is_free {
            self.stats.activity.with(|activity| {
                (activity.principal, activity.listener) = (origin.principal.clone(), origin.listener);
                activity.address = SocketAddr::new(origin.peer, 0);
            });
            (self.origin, self.is_bound) = (origin, true);
        }
        is_free
    }

    /// Whether the client is another node, and so may use the memory pools that are reserved for nodes.
    pub fn is_node(&self) -> bool {
        self.is_follower || self.is_controller_client
    }

    /// The client's throttle time for the thread time of its earlier requests.
    pub(super) fn request_throttle_time(&self) -> Duration {
        self.meter.map_or(Duration::ZERO, |meter| meter.throttle_time)
    }

    /// Mutes the connection for `throttle`, starting after the current request. The latest deadline applies.
    pub(super) fn mute(&mut self, now: Instant, throttle: Duration) {
        let until = (!throttle.is_zero()).then(|| now + throttle.min(MUTE_MAX));
        self.muted_until = self.muted_until.max(until);
    }
}
