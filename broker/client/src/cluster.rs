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
use crate::broker_rotation::Round;
use crate::endpoint::Endpoint;
use crate::error::{CallError, Ending};
use crate::link::{Link, LinkError};
use crate::metadata::{Freshness, Metadata};
use model::time::{Duration, Instant};
use protocol::Request;
use protocol::messages::metadata::MetadataResponse;
use runtime::Runtime;
use std::collections::{BTreeMap, BTreeSet};
use tokio::sync::mpsc;

/// Maximum number of unhandled events. Tasks that produce events wait while the queue is full.
const EVENTS_MAX: usize = 256;
/// If a connection takes this long to open, the client also tries another broker.
const OPENING_PATIENCE: Duration = Duration::from_millis(300);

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
        let patience = Duration::from_millis(300).min(self.request_timeout);
        Freshness { age_max: self.metadata_age_max, patience, backoff: self.backoff }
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
pub struct Event<R: Runtime, T>(Happened<R, T>);

enum Happened<R: Runtime, T> {
    Opened { peer: Peer, opening: u64, result: Result<Link<R>, LinkError> },
    Told { peer: Peer, opening: u64, result: Result<MetadataResponse, CallError> },
    Answered { peer: Peer, opening: u64, broken: bool, answer: T },
}

/// The state of the connection to one broker.
enum Line<R: Runtime> {
    /// Disconnected after `failures` consecutive failures, with no reconnect before `until`.
    Down {
        until: Instant,
        failures: u32,
    },
    Opening {
        opening: u64,
        since: Instant,
        endpoint: Endpoint,
        failures: u32,
    },
    Open {
        opening: u64,
        endpoint: Endpoint,
        link: Link<R>,
    },
}

/// A client's metadata and connections. `T` is the type into which the owner converts its responses.
pub struct Cluster<R: Runtime, T> {
    runtime: R,
    config: ClusterConfig,
    metadata: Metadata,
    lines: BTreeMap<Peer, Line<R>>,
    /// The next connection ID. IDs distinguish successive connections to the same broker.
    next_opening: u64,
    /// The brokers to skip for Metadata requests: already tried since the last response, or unresponsive.
    asked: BTreeSet<Peer>,
    /// The most recent connection failure, for error messages.
    trouble: Option<(Endpoint, LinkError)>,
    sender: mpsc::Sender<Event<R, T>>,
    events: mpsc::Receiver<Event<R, T>>,
}

impl<R: Runtime, T: Send + 'static> Cluster<R, T> {
    /// Creates a cluster view without connecting to any broker.
    pub fn new(runtime: R, config: ClusterConfig) -> Cluster<R, T> {
        assert!(!config.bootstrap.is_empty(), "a cluster to begin with");
        let (sender, events) = mpsc::channel(EVENTS_MAX);
        Cluster {
            metadata: Metadata::new(config.freshness()),
            runtime,
            config,
            lines: BTreeMap::new(),
            next_opening: 0,
            asked: BTreeSet::new(),
            trouble: None,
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
    pub fn trouble(&self) -> Option<String> {
        self.trouble.as_ref().map(|(endpoint, why)| format!("{endpoint}: {why}"))
    }

    /// Waits for the next event. This method is cancel-safe.
    pub async fn event(&mut self) -> Event<R, T> {
        self.events.recv().await.expect("this side has a sender too")
    }

    /// Processes an event. Returns the converted response if the event completes one of the owner's requests.
    pub fn handle(&mut self, event: Event<R, T>) -> Option<T> {
        let now = self.runtime.now();
        match event.0 {
            Happened::Opened { peer, opening, result } => {
                self.opened(peer, opening, result, now);
                None
            }
            Happened::Told { peer, opening, result } => {
                match result {
                    Ok(answer) => {
                        self.asked.clear();
                        self.metadata.learn(&answer, now, self.runtime.draw());
                        self.forget_moved();
                    }
                    Err(_) => {
                        self.metadata.failed(now, self.runtime.draw());
                        self.close(peer, opening, now);
                    }
                }
                None
            }
            Happened::Answered { peer, opening, broken, answer } => {
                if broken {
                    self.close(peer, opening, now);
                }
                Some(answer)
            }
        }
    }

    /// Sends a Metadata request if one is due. Call it after every event and when [`Cluster::wake`] has
    /// passed.
    pub fn turn(&mut self) {
        let now = self.runtime.now();
        if self.metadata.due() > now {
            return;
        }
        if self.peers().all(|peer| self.asked.contains(&peer)) {
            self.asked.clear();
        }
        let asked = self.asked.clone();
        let Some(peer) = self.ready_among(|peer| !asked.contains(peer)) else { return };
        let question = self.metadata.question(self.config.create_topics);
        let told = |peer, opening, result| Happened::Told { peer, opening, result };
        match self.put(self.config.request_timeout, peer, i16::MAX, &question, told) {
            Ok(()) => {
                self.asked.insert(peer);
                self.metadata.asked(now);
            }
            Err(_) => self.metadata.failed(now, self.runtime.draw()),
        }
    }

    /// Marks brokers as unresponsive and refreshes the metadata from other brokers.
    pub fn suspect(&mut self, silent: impl IntoIterator<Item = i32>) {
        for node in silent {
            self.asked.extend(self.names(Peer::Node(node)));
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
        let next = self.lines.values().filter_map(|line| match line {
            Line::Down { until, .. } => Some(*until),
            Line::Opening { since, .. } => Some(*since + OPENING_PATIENCE),
            Line::Open { .. } => None,
        });
        let now = self.runtime.now();
        next.filter(|at| *at > now).min().unwrap_or(now + OPENING_PATIENCE)
    }

    /// Whether a request can be sent to the broker now. If not, a connection is being opened, or a call after
    /// the backoff will open one.
    pub fn ready(&mut self, node: i32) -> bool {
        self.ready_peer(Peer::Node(node))
    }

    /// The time at which to call [`Cluster::ready`] again for a broker in backoff. No event signals it.
    pub fn retry_at(&self, node: i32) -> Option<Instant> {
        match self.lines.get(&Peer::Node(node)) {
            Some(Line::Down { until, .. }) => Some(*until),
            _ => None,
        }
    }

    /// Returns a connected broker that has not been tried in this rotation, and marks it as tried. If there
    /// is none, a connection to one is being opened.
    pub fn ready_in(&mut self, round: &mut Round) -> Option<Peer> {
        let now = self.runtime.now();
        let hopeful = |peer: &Peer| match self.lines.get(peer) {
            None | Some(Line::Open { .. }) => true,
            Some(Line::Opening { since, .. }) => *since + OPENING_PATIENCE > now,
            Some(Line::Down { until, .. }) => *until <= now,
        };
        round.go_on(self.peers().filter(hopeful));
        let peer = self.ready_among(|peer| !round.has(peer))?;
        round.asked(self.names(peer));
        Some(peer)
    }

    /// Sends a request to a ready broker at the highest common version up to `newest`. The response,
    /// converted by `into_event`, arrives as an event. On error, nothing was sent and no event follows.
    pub fn ask<Q: Request>(
        &mut self,
        peer: Peer,
        newest: i16,
        question: &Q,
        become_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.ask_within(self.config.request_timeout, peer, newest, question, become_event)
    }

    /// Like [`Cluster::send`], with an explicit timeout for requests that the broker may delay.
    pub fn ask_within<Q: Request>(
        &mut self,
        timeout: Duration,
        peer: Peer,
        newest: i16,
        question: &Q,
        become_event: impl FnOnce(Result<Q::Response, CallError>) -> T + Send + 'static,
    ) -> Result<(), CallError> {
        self.put(timeout, peer, newest, question, |peer, opening, result| Happened::Answered {
            peer,
            opening,
            broken: result.is_err(),
            answer: become_event(result),
        })
    }

    /// Sends a request that has no response (a produce with acks=0) to a ready broker.
    pub fn tell<Q: Request>(&mut self, peer: Peer, newest: i16, words: &Q) -> Result<(), CallError> {
        let (_, link, version) = self.line::<Q>(peer, newest)?;
        link.post_unanswered(version, words)
    }

    /// Closes the connection to a broker and abandons its in-flight requests.
    pub fn hang_up(&mut self, node: i32) {
        let peer = Peer::Node(node);
        if matches!(self.lines.get(&peer), Some(Line::Open { .. })) {
            self.lines.remove(&peer);
        }
    }

    fn put<Q: Request>(
        &mut self,
        timeout: Duration,
        peer: Peer,
        newest: i16,
        question: &Q,
        happened: impl FnOnce(Peer, u64, Result<Q::Response, CallError>) -> Happened<R, T> + Send + 'static,
    ) -> Result<(), CallError> {
        let (opening, link, version) = self.line::<Q>(peer, newest)?;
        let pending = link.post(version, question)?;
        let deadline = self.runtime.now() + timeout;
        let sender = self.sender.clone();
        self.runtime.spawn_detached("client-answer", async move {
            let result = pending.answer(deadline).await;
            // The send fails only if the cluster was dropped.
            let _ = sender.send(Event(happened(peer, opening, result))).await;
        });
        Ok(())
    }

    /// All [`Peer`] values with the same endpoint as `peer`. A bootstrap server usually appears in the
    /// metadata too.
    fn names(&self, peer: Peer) -> Vec<Peer> {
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
    fn line<Q: Request>(&mut self, peer: Peer, newest: i16) -> Result<(u64, &mut Link<R>, i16), CallError> {
        match self.lines.get_mut(&peer) {
            Some(Line::Open { opening, link, .. }) => {
                let version = link.version::<Q>(newest).ok_or(CallError::Unspoken)?;
                Ok((*opening, link, version))
            }
            _ => Err(CallError::Closed(Ending::There)),
        }
    }

    /// Returns a connected peer that satisfies `eligible`. If there is none, starts connecting to one.
    fn ready_among(&mut self, fits: impl Fn(&Peer) -> bool) -> Option<Peer> {
        let now = self.runtime.now();
        let open = |line: &Line<R>| matches!(line, Line::Open { link, .. } if link.is_open());
        let ready: Vec<Peer> = self
            .lines
            .iter()
            .filter(|(peer, line)| open(line) && fits(peer))
            .map(|(peer, _)| *peer)
            .collect();
        if !ready.is_empty() {
            return Some(ready[self.index(ready.len())]);
        }
        let hopeful =
            |line: &Line<R>| matches!(line, Line::Opening { since, .. } if *since + OPENING_PATIENCE > now);
        if self.lines.iter().any(|(peer, line)| hopeful(line) && fits(peer)) {
            return None;
        }
        let closed = |peer: &Peer| match self.lines.get(peer) {
            None => true,
            Some(Line::Down { until, .. }) => *until <= now,
            Some(Line::Open { link, .. }) => !link.is_open(),
            Some(Line::Opening { .. }) => false,
        };
        let mut closed: Vec<Peer> = self.peers().filter(|peer| closed(peer) && fits(peer)).collect();
        // Bootstrap servers are used only at startup and when no known broker is left to try.
        if closed.iter().any(|peer| matches!(peer, Peer::Node(_))) {
            closed.retain(|peer| matches!(peer, Peer::Node(_)));
        }
        if !closed.is_empty() {
            let peer = closed[self.index(closed.len())];
            self.ready_peer(peer);
        }
        None
    }

    fn ready_peer(&mut self, peer: Peer) -> bool {
        let now = self.runtime.now();
        let failures = match self.lines.get(&peer) {
            Some(Line::Open { link, .. }) if link.is_open() => return true,
            // The broker closed an idle connection, which does not count as a failure.
            Some(Line::Open { .. }) | None => 0,
            Some(Line::Opening { .. }) => return false,
            Some(Line::Down { until, .. }) if *until > now => return false,
            Some(Line::Down { failures, .. }) => *failures,
        };
        let endpoint = match peer {
            Peer::Seed(at) => self.config.bootstrap.get(at).cloned(),
            Peer::Node(node) => self.metadata.nodes().get(&node).cloned(),
        };
        let Some(endpoint) = endpoint else {
            self.metadata.stale();
            return false;
        };
        let opening = self.next_opening;
        self.next_opening += 1;
        let (runtime, sender) = (self.runtime.clone(), self.sender.clone());
        let (client_id, to) = (self.config.client_id.clone(), endpoint.clone());
        let deadline = now + self.config.setup_timeout;
        self.runtime.spawn_detached("client-opening", async move {
            let result = Link::open(&runtime, &to, &client_id, deadline).await;
            let _ = sender.send(Event(Happened::Opened { peer, opening, result })).await;
        });
        self.lines.insert(peer, Line::Opening { opening, since: now, endpoint, failures });
        false
    }

    fn opened(&mut self, peer: Peer, opening: u64, result: Result<Link<R>, LinkError>, now: Instant) {
        let Some(Line::Opening { opening: awaited, endpoint, failures, .. }) = self.lines.get(&peer) else {
            return;
        };
        if *awaited != opening {
            return;
        }
        let (endpoint, failures) = (endpoint.clone(), *failures);
        let line = match result {
            Ok(link) => Line::Open { opening, endpoint, link },
            Err(why) => {
                self.trouble = Some((endpoint, why));
                let failures = failures.saturating_add(1);
                // An unreachable broker may have lost its leaderships.
                self.metadata.stale();
                Line::Down { until: now + self.config.backoff.after(failures, self.runtime.draw()), failures }
            }
        };
        self.lines.insert(peer, line);
    }

    /// Closes a connection, unless it has already been replaced.
    fn close(&mut self, peer: Peer, closed: u64, now: Instant) {
        if matches!(self.lines.get(&peer), Some(Line::Open { opening, .. }) if *opening == closed) {
            let until = now + self.config.backoff.after(1, self.runtime.draw());
            self.lines.insert(peer, Line::Down { until, failures: 1 });
            self.metadata.stale();
        }
    }

    /// Drops the connections to brokers that were removed or changed their endpoint.
    fn forget_moved(&mut self) {
        let nodes = self.metadata.nodes();
        self.lines.retain(|peer, line| match (peer, line) {
            (Peer::Node(node), Line::Open { endpoint, .. } | Line::Opening { endpoint, .. }) => {
                nodes.get(node) == Some(endpoint)
            }
            (Peer::Node(node), Line::Down { .. }) => nodes.contains_key(node),
            (Peer::Seed(_), _) => true,
        });
    }

    fn index(&self, len: usize) -> usize {
        (self.runtime.draw() % len as u64) as usize
    }
}
