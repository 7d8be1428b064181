//! A client's view of a cluster: up-to-date metadata and a connection to each broker in use.
//!
//! One task owns a [`Cluster`]. It waits for [`Cluster::event`] among its other inputs, passes each event to
//! [`Cluster::handle`] and then calls [`Cluster::refresh_metadata`]. Requests are sent immediately and in
//! order, and each response arrives as an event, so no method blocks on a broker.
//!
//! ```text
//! down ──ready()──▶ opening ──▶ open ──closed, or a request timed out──▶ down
//!  ▲                  │ failed: retry after a backoff
//!  └──────────────────┘
//! ```
//!
//! A request timeout closes the connection, as in Kafka's clients. Responses arrive in order, so later ones
//! would be delayed too, and the old request must not overtake a retry that was sent elsewhere.

use crate::backoff::Backoff;
use crate::broker_rotation::BrokerRotation;
use crate::endpoint::Endpoint;
use crate::environment::ClientRuntime;
use crate::error::{CallError, Ending};
use crate::link::{Link, SecuredLinkError};
use crate::metadata::{Freshness, Metadata};
use crate::security::{AuthenticationError, Security};
use model::time::{Duration, Instant};
use protocol::Request;
use protocol::messages::metadata::MetadataResponse;
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::mpsc;

/// Maximum number of unhandled events. Tasks that produce events wait while the queue is full.
const EVENTS_MAX: usize = 256;
/// If a connection takes this long to open, the client also tries another broker.
const SLOW_CONNECT_THRESHOLD: Duration = Duration::from_millis(300);

/// Connection and metadata settings common to all clients.
#[derive(Clone, Debug)]
pub struct ClusterConfig {
    /// The bootstrap servers. They are also used when no known broker is reachable (KIP-899).
    pub bootstrap: Vec<Endpoint>,
    /// The client ID sent in every request header.
    pub client_id: String,
    /// The timeout for opening a connection, including the ApiVersions request
    /// (`socket.connection.setup.timeout.ms`).
    pub setup_timeout: Duration,
    /// The timeout for a response (`request.timeout.ms`).
    pub request_timeout: Duration,
    /// The backoff between retries, for both connections and requests.
    pub backoff: Backoff,
    /// The maximum age of cached metadata (`metadata.max.age.ms`).
    pub metadata_age_max: Duration,
    /// Whether Metadata requests may create missing topics (`allow.auto.create.topics`).
    pub create_topics: bool,
}

impl ClusterConfig {
    /// Returns Kafka's defaults, except that the initial retry backoff is 50 ms instead of 100 ms.
    pub fn new(bootstrap: Vec<Endpoint>, client_id: &str) -> ClusterConfig {
        ClusterConfig {
            bootstrap,
            client_id: client_id.to_string(),
            setup_timeout: Duration::from_secs(10),
            request_timeout: Duration::from_secs(30),
            backoff: Backoff { first: Duration::from_millis(50), most: Duration::from_millis(1_000) },
            metadata_age_max: Duration::from_secs(300),
            create_topics: true,
        }
    }

    fn freshness(&self) -> Freshness {
        let retry_timeout = Duration::from_millis(300).min(self.request_timeout);
        Freshness { age_max: self.metadata_age_max, patience: retry_timeout, backoff: self.backoff }
    }
}

/// Identifies a broker by its index in the bootstrap list or by its node ID.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Peer {
    /// An index into [`ClusterConfig::bootstrap`].
    Seed(usize),
    /// A node ID from the metadata.
    Node(i32),
}

/// An opaque event to pass to [`Cluster::handle`].
pub struct Event<T>(EventKind<T>);

enum EventKind<T> {
    Opened { peer: Peer, connection_id: u64, result: Result<Link, SecuredLinkError> },
    Metadata { peer: Peer, connection_id: u64, result: Result<MetadataResponse, CallError> },
    Response { peer: Peer, connection_id: u64, broken: bool, response: T },
}

/// The state of the connection to one broker.
enum ConnectionState {
    /// Disconnected after `failures` consecutive failures, with no reconnect before `until`.
    Down {
        until: Instant,
        failures: u32,
    },
    Opening {
        connection_id: u64,
        since: Instant,
        endpoint: Endpoint,
        failures: u32,
    },
    Open {
        connection_id: u64,
        endpoint: Endpoint,
        link: Link,
    },
}

/// A client's metadata and connections. `T` is the type into which the owner converts its responses.
pub struct Cluster<T> {
    runtime: ClientRuntime,
    config: ClusterConfig,
    security: Security,
    metadata: Metadata,
    connections: BTreeMap<Peer, ConnectionState>,
    /// The next connection ID. IDs distinguish successive connections to the same broker.
    next_connection_id: u64,
    /// The brokers to skip for Metadata requests: already tried since the last response, or unresponsive.
    tried: BTreeSet<Peer>,
    /// The most recent connection failure, for error messages.
    trouble: Option<(Endpoint, SecuredLinkError)>,
    /// A failed login or certificate check that the owner has not taken yet.
    rejection: Option<AuthenticationError>,
    sender: mpsc::Sender<Event<T>>,
    events: mpsc::Receiver<Event<T>>,
}

impl<T: Send + 'static> Cluster<T> {
    /// Creates a cluster view without connecting to any broker.
    pub fn new(runtime: ClientRuntime, config: ClusterConfig) -> Cluster<T> {
        Cluster::secured(runtime, config, Security::default())
    }

    /// Like [`Cluster::new`], with TLS or SASL.
    pub fn secured(runtime: ClientRuntime, config: ClusterConfig, security: Security) -> Cluster<T> {
        assert!(!config.bootstrap.is_empty(), "the bootstrap list must not be empty");
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        Cluster {
            metadata: Metadata::new(config.freshness()),
            runtime,
            config,
            security,
            connections: BTreeMap::new(),
            next_connection_id: 0,
            tried: BTreeSet::new(),
            trouble: None,
            rejection: None,
            sender,
            events,
        }
    }

    /// The cached metadata.
    pub fn metadata(&self) -> &Metadata {
        &self.metadata
    }

    /// The cached metadata, for tracking topics, applying leader hints and marking it stale.
    pub fn metadata_mut(&mut self) -> &mut Metadata {
        &mut self.metadata
    }

    /// The cluster configuration.
    pub fn config(&self) -> &ClusterConfig {
        &self.config
    }

    /// Describes the most recent connection failure, for the caller's timeout error.
    pub fn last_connection_error(&self) -> Option<String> {
        self.trouble.as_ref().map(|(endpoint, why)| format!("{endpoint}: {why}"))
    }

    /// Takes the latest failed login or certificate check. The owner should fail its pending operations.
    pub fn take_authentication_error(&mut self) -> Option<AuthenticationError> {
        self.rejection.take()
    }

    /// Waits for the next event. This method is cancel-safe.
    pub async fn event(&mut self) -> Event<T> {
        self.events.recv().await.expect("the cluster holds a sender, so the channel stays open")
    }

    /// Processes an event. Returns the converted response if the event completes one of the owner's requests.
    pub fn handle(&mut self, event: Event<T>) -> Option<T> {
        let now = self.runtime.now();
        match event.0 {
            EventKind::Opened { peer, connection_id, result } => {
                self.opened(peer, connection_id, result, now);
                None
            }
            EventKind::Metadata { peer, connection_id, result } => {
                match result {
                    Ok(response) => {
                        self.tried.clear();
                        self.metadata.update(&response, now, self.runtime.draw());
                        self.drop_stale_connections();
                    }
                    Err(_) => {
                        self.metadata.failed(now, self.runtime.draw());
                        self.close(peer, connection_id, now);
                    }
                }
                None
            }
            EventKind::Response { peer, connection_id, broken, response } => {
                if broken {
                    self.close(peer, connection_id, now);
                }
                Some(response)
            }
        }
    }

    /// Sends a Metadata request if one is due. Call it after every event and when [`Cluster::wake`] has
    /// passed.
    pub fn refresh_metadata(&mut self) {
        let now = self.runtime.now();
        if self.metadata.due() > now {
            return;
        }
        if self.peers().all(|peer| self.tried.contains(&peer)) {
            self.tried.clear();
        }
        let tried = self.tried.clone();
        let Some(peer) = self.ready_among(|peer| !tried.contains(peer)) else { return };
        let request = self.metadata.request(self.config.create_topics);
        let make_event = |peer, connection_id, result| EventKind::Metadata { peer, connection_id, result };
        match self.dispatch(self.config.request_timeout, peer, i16::MAX, &request, make_event) {
            Ok(()) => {
                self.tried.insert(peer);
                self.metadata.request_sent(now);
            }
            Err(_) => self.metadata.failed(now, self.runtime.draw()),
        }
    }

    /// Marks brokers as unresponsive and refreshes the metadata from other brokers.
    pub fn suspect(&mut self, unresponsive: impl IntoIterator<Item = i32>) {
        for node in unresponsive {
            self.tried.extend(self.aliases(Peer::Node(node)));
        }
        self.metadata.stale();
    }

    /// The time at which [`Cluster::refresh_metadata`] next has work to do.
    pub fn wake(&self) -> Instant {
        let due = self.metadata.due();
        if due > self.runtime.now() {
            return due;
        }
        self.retry_any_at()
    }

    /// The time at which a caller that waits for any connection should try again. A completed connection
    /// produces an event, but a slow connection or an expired backoff does not.
    pub fn retry_any_at(&self) -> Instant {
        let next = self.connections.values().filter_map(|state| match state {
            ConnectionState::Down { until, .. } => Some(*until),
            ConnectionState::Opening { since, .. } => Some(*since + SLOW_CONNECT_THRESHOLD),
            ConnectionState::Open { .. } => None,
        });
        let now = self.runtime.now();
        next.filter(|at| *at > now).min().unwrap_or(now + SLOW_CONNECT_THRESHOLD)
    }

    /// Whether a request can be sent to the broker now. If not, a connection is being opened, or a call after
    /// the backoff will open one.
    pub fn ready(&mut self, node: i32) -> bool {
        self.ready_peer(Peer::Node(node))
    }

    /// The finalized level of a feature, as a connected broker reported it when the connection was opened.
    pub fn feature_level(&self, node: i32, feature: &str) -> Option<i16> {
        match self.connections.get(&Peer::Node(node)) {
            Some(ConnectionState::Open { link, .. }) => Some(link.feature_level(feature)),
            _ => None,
        }
    }

    /// The time at which to call [`Cluster::ready`] again for a broker in backoff. No event signals it.
    pub fn retry_at(&self, node: i32) -> Option<Instant> {
        match self.connections.get(&Peer::Node(node)) {
            Some(ConnectionState::Down { until, .. }) => Some(*until),
            _ => None,
        }
    }

    /// Returns a connected broker that has not been tried in this rotation, and marks it as tried. If there
    /// is none, a connection to one is being opened.
    pub fn ready_in(&mut self, rotation: &mut BrokerRotation) -> Option<Peer> {
        let now = self.runtime.now();
        let may_be_reachable = |peer: &Peer| match self.connections.get(peer) {
            None | Some(ConnectionState::Open { .. }) => true,
            Some(ConnectionState::Opening { since, .. }) => *since + SLOW_CONNECT_THRESHOLD > now,
            Some(ConnectionState::Down { until, .. }) => *until <= now,
        };
        rotation.restart_if_exhausted(self.peers().filter(may_be_reachable));
        let peer = self.ready_among(|peer| !rotation.was_tried(peer))?;
        rotation.mark_tried(self.aliases(peer));
        Some(peer)
    }

    /// Sends a request to a ready broker at the highest common version up to `newest`. The response,
    /// converted by `into_event`, arrives as an event. On error, nothing was sent and no event follows.
    pub fn send<Q: Request>(
        &mut self,
        peer: Peer,
        newest: i16,
        request: &Q,
        into_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.send_with_timeout(self.config.request_timeout, peer, newest, request, into_event)
    }

    /// Like [`Cluster::send`], with an explicit timeout for requests that the broker may delay.
    pub fn send_with_timeout<Q: Request>(
        &mut self,
        timeout: Duration,
        peer: Peer,
        newest: i16,
        request: &Q,
        into_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.dispatch(timeout, peer, newest, request, |peer, connection_id, result| EventKind::Response {
            peer,
            connection_id,
            broken: result.is_err(),
            response: into_event(result),
        })
    }

    /// Sends a request that has no response (a produce with acks=0) to a ready broker.
    pub fn send_without_response<Q: Request>(
        &mut self,
        peer: Peer,
        newest: i16,
        request: &Q,
    ) -> Result<(), CallError> {
        let (_, link, version) = self.open_link::<Q>(peer, newest)?;
        link.post_unanswered(version, request)
    }

    /// Closes the connection to a broker and abandons its in-flight requests.
    pub fn disconnect(&mut self, node: i32) {
        let peer = Peer::Node(node);
        if matches!(self.connections.get(&peer), Some(ConnectionState::Open { .. })) {
            self.connections.remove(&peer);
        }
    }

    fn dispatch<Q: Request>(
        &mut self,
        timeout: Duration,
        peer: Peer,
        newest: i16,
        request: &Q,
        make_event: impl FnOnce(Peer, u64, Result<Q::Response, CallError>) -> EventKind<T> + Send + 'static,
    ) -> Result<(), CallError> {
        let (connection_id, link, version) = self.open_link::<Q>(peer, newest)?;
        let pending = link.post(version, request)?;
        let deadline = self.runtime.now() + timeout;
        let sender = self.sender.clone();
        self.runtime.spawn_detached("client-answer", async move {
            let result = pending.response(deadline).await;
            // The send fails only if the cluster was dropped.
            let _ = sender.send(Event(make_event(peer, connection_id, result))).await;
        });
        Ok(())
    }

    /// All [`Peer`] values with the same endpoint as `peer`. A bootstrap server usually appears in the
    /// metadata too.
    fn aliases(&self, peer: Peer) -> Vec<Peer> {
        let nodes = self.metadata.nodes();
        let endpoint = match peer {
            Peer::Seed(at) => self.config.bootstrap.get(at),
            Peer::Node(node) => nodes.get(&node),
        };
        let same = |other: &Endpoint| Some(other) == endpoint;
        let seeds = self.config.bootstrap.iter().enumerate().filter(|(_, seed)| same(seed));
        let seeds = seeds.map(|(at, _)| Peer::Seed(at));
        let nodes = nodes.iter().filter(|(_, at)| same(at)).map(|(node, _)| Peer::Node(*node));
        seeds.chain(nodes).chain([peer]).collect()
    }

    /// All known brokers and bootstrap servers.
    fn peers(&self) -> impl Iterator<Item = Peer> {
        let nodes = self.metadata.nodes().keys().map(|node| Peer::Node(*node));
        nodes.chain((0..self.config.bootstrap.len()).map(Peer::Seed))
    }

    /// Returns the open connection to `peer`, its ID and the request version to use.
    fn open_link<Q: Request>(&mut self, peer: Peer, newest: i16) -> Result<(u64, &mut Link, i16), CallError> {
        match self.connections.get_mut(&peer) {
            Some(ConnectionState::Open { connection_id, link, .. }) => {
                let version = link.version::<Q>(newest).ok_or(CallError::Unspoken)?;
                Ok((*connection_id, link, version))
            }
            _ => Err(CallError::Closed(Ending::There)),
        }
    }

    /// Returns a connected peer that satisfies `eligible`. If there is none, starts connecting to one.
    fn ready_among(&mut self, eligible: impl Fn(&Peer) -> bool) -> Option<Peer> {
        let now = self.runtime.now();
        let open =
            |state: &ConnectionState| matches!(state, ConnectionState::Open { link, .. } if link.is_open());
        let ready: Vec<Peer> = self
            .connections
            .iter()
            .filter(|(peer, state)| open(state) && eligible(peer))
            .map(|(peer, _)| *peer)
            .collect();
        if !ready.is_empty() {
            return Some(ready[self.random_index(ready.len())]);
        }
        let may_be_reachable = |state: &ConnectionState| matches!(state, ConnectionState::Opening { since, .. } if *since + SLOW_CONNECT_THRESHOLD > now);
        if self.connections.iter().any(|(peer, state)| may_be_reachable(state) && eligible(peer)) {
            return None;
        }
        let closed = |peer: &Peer| match self.connections.get(peer) {
            None => true,
            Some(ConnectionState::Down { until, .. }) => *until <= now,
            Some(ConnectionState::Open { link, .. }) => !link.is_open(),
            Some(ConnectionState::Opening { .. }) => false,
        };
        let mut closed: Vec<Peer> = self.peers().filter(|peer| closed(peer) && eligible(peer)).collect();
        // Bootstrap servers are used only at startup and when no known broker is left to try.
        if closed.iter().any(|peer| matches!(peer, Peer::Node(_))) {
            closed.retain(|peer| matches!(peer, Peer::Node(_)));
        }
        if !closed.is_empty() {
            let peer = closed[self.random_index(closed.len())];
            self.ready_peer(peer);
        }
        None
    }

    fn ready_peer(&mut self, peer: Peer) -> bool {
        let now = self.runtime.now();
        let failures = match self.connections.get(&peer) {
            Some(ConnectionState::Open { link, .. }) if link.is_open() => return true,
            // The broker closed an idle connection, which does not count as a failure.
            Some(ConnectionState::Open { .. }) | None => 0,
            Some(ConnectionState::Opening { .. }) => return false,
            Some(ConnectionState::Down { until, .. }) if *until > now => return false,
            Some(ConnectionState::Down { failures, .. }) => *failures,
        };
        let endpoint = match peer {
            Peer::Seed(at) => self.config.bootstrap.get(at).cloned(),
            Peer::Node(node) => self.metadata.nodes().get(&node).cloned(),
        };
        let Some(endpoint) = endpoint else {
            self.metadata.stale();
            return false;
        };
        let connection_id = self.next_connection_id;
        self.next_connection_id += 1;
        let (runtime, sender, security) = (self.runtime.clone(), self.sender.clone(), self.security.clone());
        let (client_id, to) = (self.config.client_id.clone(), endpoint.clone());
        let deadline = now + self.config.setup_timeout;
        self.runtime.spawn_detached("client-opening", async move {
            let result = Link::open_secured(&runtime, &to, &client_id, &security, deadline).await;
            let _ = sender.send(Event(EventKind::Opened { peer, connection_id, result })).await;
        });
        self.connections
            .insert(peer, ConnectionState::Opening { connection_id, since: now, endpoint, failures });
        false
    }

    fn opened(
        &mut self,
        peer: Peer,
        connection_id: u64,
        result: Result<Link, SecuredLinkError>,
        now: Instant,
    ) {
        let Some(ConnectionState::Opening { connection_id: awaited, endpoint, failures, .. }) =
            self.connections.get(&peer)
        else {
            return;
        };
        if *awaited != connection_id {
            return;
        }
        let (endpoint, failures) = (endpoint.clone(), *failures);
        let state = match result {
            Ok(link) => ConnectionState::Open { connection_id, endpoint, link },
            Err(why) => {
                if let SecuredLinkError::Rejected(error) = &why {
                    self.rejection = Some(error.clone());
                }
                self.trouble = Some((endpoint, why));
                let failures = failures.saturating_add(1);
                // An unreachable broker may have lost its leaderships.
                self.metadata.stale();
                ConnectionState::Down {
                    until: now + self.config.backoff.after(failures, self.runtime.draw()),
                    failures,
                }
            }
        };
        self.connections.insert(peer, state);
    }

    /// Closes a connection, unless it has already been replaced.
    fn close(&mut self, peer: Peer, closed: u64, now: Instant) {
        if matches!(self.connections.get(&peer), Some(ConnectionState::Open { connection_id, .. }) if *connection_id == closed)
        {
            let until = now + self.config.backoff.after(1, self.runtime.draw());
            self.connections.insert(peer, ConnectionState::Down { until, failures: 1 });
            self.metadata.stale();
        }
    }

    /// Drops the connections to brokers that were removed or changed their endpoint.
    fn drop_stale_connections(&mut self) {
        let nodes = self.metadata.nodes();
        self.connections.retain(|peer, state| match (peer, state) {
            (
                Peer::Node(node),
                ConnectionState::Open { endpoint, .. } | ConnectionState::Opening { endpoint, .. },
            ) => nodes.get(node) == Some(endpoint),
            (Peer::Node(node), ConnectionState::Down { .. }) => nodes.contains_key(node),
            (Peer::Seed(_), _) => true,
        });
    }

    fn random_index(&self, len: usize) -> usize {
        (self.runtime.draw() % len as u64) as usize
    }
}
