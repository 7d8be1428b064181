//! Raft requests to the other voters. Each voter has two tasks and connections: one for fetches and one for
//! election requests.
//!
//! Responses arrive in request order, and a fetch may wait half a second at the leader. Vote,
//! BeginQuorumEpoch and EndQuorumEpoch must not wait behind it. A request that finds its queue full fails:
//! the quorum sends each voter one request at a time, so that voter is hanging.
//!
//! If the fetches or votes to a dynamic voter keep failing, a further task searches for it at other addresses
//! (`voter_addresses`).

use super::cluster_size::ClusterSize;
use super::failure_detector::LivenessAlert;
use super::failure_detector::probe::{ProbeResult, probe_node};
use super::history::NEXT_STEP;
use super::members::voter_addresses::{AddressCheck, SearchSchedule};
use super::members::{LeaderAddress, QuorumMembers};
use super::no_controller_warning::NoControllerWarning;
use super::quorum_events::QuorumEvent;
use super::wire;
use super::wire::InvalidResponse;
use crate::known_history::Mismatch;
use crate::node_client::{NodeClient, NodeClientError};
use controller::NodeEndpoint;
use model::config::{BrokerSettings, Endpoint};
use model::time::Duration;
use model::{BrokerId, Instant};
use protocol::ErrorCode;
use raft::{Failure, ReplicaKey, Request, RequestId, Response};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::mpsc;
use tracing::{debug, warn};

/// Interval between warnings that a voter belongs to another cluster.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);
/// Time past a fetch's maximum wait after which the voter is probed.
const SUSPECT_AFTER: Duration = Duration::from_millis(100);
/// Interval between probes of a voter that is alive.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// Capacity of one connection's request queue.
const QUEUE_MAX: usize = 16;

/// The request queues of the other controllers. A queue's task starts with its first request.
pub(super) struct Peers<R: Runtime> {
    rt: R,
    members: QuorumMembers,
    timeout: Duration,
    /// Whether this node is only a broker.
    is_observer: bool,
    events: mpsc::Sender<QuorumEvent>,
    alerts: mpsc::Sender<LivenessAlert>,
    /// By node and kind of request.
    queues: BTreeMap<(BrokerId, &'static str), PeerQueue>,
    cluster_size: Arc<Snapshot<ClusterSize>>,
}

struct PeerQueue {
    to: (ReplicaKey, NodeEndpoint),
    requests: mpsc::Sender<OutboundRequest>,
}

type OutboundRequest = (RequestId, Request);

impl<R: Runtime> Peers<R> {
    /// Responses and failures go to `events`, and failed voters are reported to `alerts`.
    pub(super) fn new(
        rt: &R,
        settings: &BrokerSettings,
        members: &QuorumMembers,
        events: &mpsc::Sender<QuorumEvent>,
        alerts: &mpsc::Sender<LivenessAlert>,
    ) -> Peers<R> {
        Peers {
            rt: rt.clone(),
            members: members.clone(),
            timeout: Duration::from_millis(settings.quorum.request_timeout_ms),
            is_observer: !settings.roles.controller,
            events: events.clone(),
            alerts: alerts.clone(),
            queues: BTreeMap::new(),
            cluster_size: Arc::default(),
        }
    }

    /// The driver's queue of events.
    pub(super) fn events(&self) -> &mpsc::Sender<QuorumEvent> {
        &self.events
    }

    /// Updates the number of registered brokers.
    pub(super) fn set_cluster_size(&self, size: ClusterSize) {
        if *self.cluster_size.load() != size {
            self.cluster_size.publish(size);
        }
    }

    /// Queues a request to a controller. Unless that fails, the result arrives later as an event.
    pub(super) fn send(&mut self, to: BrokerId, id: RequestId, request: Request) -> Result<(), Failure> {
        let kind = match request {
            Request::Fetch(_) | Request::FetchSnapshot(_) => "fetch",
            Request::Vote(_) | Request::BeginEpoch { .. } | Request::EndEpoch { .. } => "vote",
        };
        let address =
            (self.members.controllers.load().key(to), self.members.endpoint(to).ok_or(Failure::Lost)?);
        if self.queues.get(&(to, kind)).is_none_or(|queue| queue.to != address) {
            // The task of a dropped queue still completes its requests.
            self.queues.retain(|(node, _), _| self.members.endpoint(*node).is_some());
            self.queues.insert((to, kind), self.start(address, kind));
        }
        self.queues[&(to, kind)].requests.try_send((id, request)).map_err(|_| Failure::Lost)
    }

    fn start(&self, to: (ReplicaKey, NodeEndpoint), kind: &str) -> PeerQueue {
        let (sender, requests) = mpsc::channel(QUEUE_MAX);
        let me = self.members.local.me.id;
        let client =
            |id| NodeClient::for_controller(self.rt.clone(), &self.members.security, to.1.clone(), id);
        // A controller that is behind may vote, and must learn of the leader.
        let refused = if kind == "fetch" { Mismatch::Behind } else { Mismatch::Foreign };
        let peer = PeerConnection {
            rt: self.rt.clone(),
            link: client(format!("quorum-{me}-{kind}")).refusing(refused, &self.members.history),
            probe_client: client(format!("quorum-{me}-{kind}-probe")),
            alerts: self.alerts.clone(),
            members: self.members.clone(),
            to: to.0,
            timeout: self.timeout,
            warning: ClusterIdWarning::default(),
            refusal_warning: NoControllerWarning::default(),
            cluster_size: self.cluster_size.clone(),
            is_observer: self.is_observer,
            named: None,
            search: SearchSchedule::default(),
        };
        self.rt.spawn_detached("peer", peer.run(requests, self.events.clone()));
        PeerQueue { to, requests: sender }
    }
}

struct PeerConnection<R: Runtime> {
    rt: R,
    link: NodeClient,
    /// A second client, which probes the voter while a fetch is overdue.
    probe_client: NodeClient,
    alerts: mpsc::Sender<LivenessAlert>,
    members: QuorumMembers,
    to: ReplicaKey,
    timeout: Duration,
    warning: ClusterIdWarning,
    refusal_warning: NoControllerWarning,
    cluster_size: Arc<Snapshot<ClusterSize>>,
    is_observer: bool,
    /// The node and address in the last response.
    named: Option<(BrokerId, Endpoint)>,
    search: SearchSchedule,
}

/// Rate limiter for the warning that a voter belongs to another cluster. That error is permanent, and is the
/// only clue to why there is no leader.
#[derive(Debug, Default)]
struct ClusterIdWarning {
    next_at: Option<Instant>,
}

impl ClusterIdWarning {
    /// Whether to log a warning for this invalid response now.
    fn is_due(&mut self, now: Instant, invalid: InvalidResponse) -> bool {
        let due = invalid == InvalidResponse::Rejected(ErrorCode::InconsistentClusterId)
            && self.next_at.is_none_or(|next_at| now >= next_at);
        if due {
            self.next_at = Some(now + WARNING_INTERVAL);
        }
        due
    }
}

impl<R: Runtime> PeerConnection<R> {
    async fn run(mut self, mut requests: mpsc::Receiver<OutboundRequest>, events: mpsc::Sender<QuorumEvent>) {
        let mut next_fetch_at = Instant::default();
        while let Some((id, request)) = requests.recv().await {
            if self.is_observer && matches!(request, Request::Fetch(_)) {
                if self.rt.now() < next_fetch_at {
                    self.rt.sleep_until(next_fetch_at).await;
                }
                next_fetch_at = self.rt.now() + self.cluster_size.load().observer_fetch_interval();
            }
            let sent_at = self.rt.now();
            let outcome = match self.send(&request).await {
                Ok(response) => {
                    self.search.record_response();
                    if let Some(leader) = self.leader_address(&response) {
                        // If the driver has stopped, so does the next send.
                        let _ = events.send(QuorumEvent::Leader(leader)).await;
                    }
                    QuorumEvent::Response(id, response)
                }
                Err(failure) => {
                    if failure == Failure::Refused {
                        // If the queue is full, the next refusal is reported.
                        let _ = self.alerts.try_send(LivenessAlert::VoterRefused(self.to.id));
                    }
                    self.search_if_due(&request, sent_at, &events);
                    QuorumEvent::Failure(id, failure)
                }
            };
            self.warn_of_refusal();
            if events.send(outcome).await.is_err() {
                return;
            }
        }
    }

    /// Logs why this node sends nothing to the controller, if that lasts longer than it takes to catch up.
    fn warn_of_refusal(&mut self) {
        let refusal = self.link.refusal();
        if self.refusal_warning.check(refusal.is_none(), self.rt.now()).is_some() {
            let what = match refusal {
                Some(Mismatch::Foreign) => "has another history of the metadata",
                _ => "lacks committed metadata",
            };
            let NodeEndpoint { host, port, .. } = self.link.to();
            warn!(host, port, "not following a controller that {what}. {NEXT_STEP}");
        }
    }

    /// Starts a search for the voter after a failed request, if one is due.
    fn search_if_due(&mut self, request: &Request, sent_at: Instant, events: &mpsc::Sender<QuorumEvent>) {
        let epoch = match request {
            Request::Vote(vote) => vote.epoch,
            Request::Fetch(fetch) => fetch.epoch,
            Request::FetchSnapshot(fetch) => fetch.epoch,
            // A voter that the leader cannot reach finds the leader by itself.
            Request::BeginEpoch { .. } | Request::EndEpoch { .. } => return,
        };
        let may_move = self.to.id.0 >= 0 && self.members.controllers.load().are_dynamic();
        if !may_move || !self.search.record_failure(sent_at, self.rt.now(), self.timeout) {
            return;
        }
        let (rt, members, events) = (self.rt.clone(), self.members.clone(), events.clone());
        let check = AddressCheck { rt, members, voter: self.to, epoch, timeout: self.timeout };
        self.rt.spawn_detached("address-search", async move {
            if let Some(found) = check.search().await {
                // The driver may have stopped.
                let _ = events.send(QuorumEvent::Found(found)).await;
            }
        });
    }

    /// The address of the leader that `response` names, unless it is the node that responded.
    fn leader_address(&mut self, response: &Response) -> Option<LeaderAddress> {
        let (id, endpoint) = self.named.take()?;
        (response.leader == Some(id) && id != self.to.id).then_some(LeaderAddress {
            epoch: response.epoch,
            id,
            endpoint,
        })
    }

    async fn send(&mut self, request: &Request) -> Result<Response, Failure> {
        let PeerConnection { rt, link, probe_client, alerts, members, to, timeout, warning, named, .. } =
            self;
        let local = &members.local;
        *named = None;
        let deadline = link.deadline(*timeout);
        let response = match request {
            Request::Vote(vote) => {
                let make = |version| wire::vote::request(local, *to, version, vote);
                let (_, response) =
                    link.call(wire::vote::VERSIONS, deadline, make).await.map_err(to_failure)?;
                *named = response.node_endpoints.first().map(|at| named_node(at.node_id, &at.host, at.port));
                wire::vote::read_response(response)
            }
            Request::BeginEpoch { epoch, leader } => {
                let make = |version| Some(wire::begin_epoch::request(local, *to, version, *epoch, *leader));
                let (_, response) =
                    link.call(wire::begin_epoch::VERSIONS, deadline, make).await.map_err(to_failure)?;
                *named = response.node_endpoints.first().map(|at| named_node(at.node_id, &at.host, at.port));
                wire::begin_epoch::read_response(response)
            }
            Request::EndEpoch { epoch, leader, successors } => {
                let make =
                    |version| Some(wire::end_epoch::request(local, version, *epoch, *leader, successors));
                let (_, response) =
                    link.call(wire::end_epoch::VERSIONS, deadline, make).await.map_err(to_failure)?;
                *named = response.node_endpoints.first().map(|at| named_node(at.node_id, &at.host, at.port));
                wire::end_epoch::read_response(response)
            }
            Request::Fetch(fetch) => {
                let make = |version| Some(wire::fetch::request(local, version, fetch));
                let due = rt.now() + fetch.wait + SUSPECT_AFTER + self.cluster_size.load().probe_delay();
                let (version, response) = tokio::select! { biased;
                    result = link.call(wire::fetch::VERSIONS, deadline + fetch.wait, make) => result.map_err(to_failure)?,
                    failure = wait_until_unresponsive(rt, probe_client, due) => {
                        if failure == Failure::Mute {
                            // A full queue means that the detector is behind; it probes the voter by itself.
                            let _ = alerts.try_send(LivenessAlert::Unresponsive(to.id));
                        }
                        return Err(failure);
                    }
                };
                *named = response
                    .node_endpoints
                    .first()
                    .and_then(|at| Some(named_node(at.node_id, &at.host, at.port.try_into().ok()?)));
                wire::fetch::read_response(version, fetch, response)
            }
            Request::FetchSnapshot(fetch) => {
                let make = |_| Some(wire::fetch_snapshot::request(local, fetch));
                let (_, response) =
                    link.call(wire::fetch_snapshot::VERSIONS, deadline, make).await.map_err(to_failure)?;
                *named = response.node_endpoints.first().map(|at| named_node(at.node_id, &at.host, at.port));
                wire::fetch_snapshot::read_response(response)
            }
        };
        response.map_err(|invalid| {
            debug!(%to, %invalid, "invalid response from a voter");
            if warning.is_due(link.deadline(Duration::ZERO), invalid) {
                warn!(
                    host = link.to().host,
                    port = link.to().port,
                    own = %local.cluster.0,
                    "a configured controller belongs to another cluster: the cluster IDs \
                     in their meta.properties differ"
                );
            }
            Failure::Lost
        })
    }
}

/// Starts probing the voter at `due`, and completes when it refuses connections or is unresponsive.
async fn wait_until_unresponsive<R: Runtime>(rt: &R, probe_client: &mut NodeClient, due: Instant) -> Failure {
    rt.sleep_until(due).await;
    loop {
        match probe_node(rt, probe_client).await {
            // The voter may only be busy. The fetch's own timeout still applies.
            ProbeResult::Alive | ProbeResult::Broken | ProbeResult::Late => {}
            ProbeResult::Refused(_) => return Failure::Refused,
            ProbeResult::Unresponsive => return Failure::Mute,
        }
        rt.sleep_until(rt.now() + PROBE_INTERVAL).await;
    }
}

fn to_failure(error: NodeClientError) -> Failure {
    match error {
        NodeClientError::Failed(failure) => failure,
        NodeClientError::UnsupportedVersion => Failure::Lost,
    }
}

fn named_node(id: i32, host: &str, port: u16) -> (BrokerId, Endpoint) {
    (BrokerId(id), Endpoint { host: host.to_owned(), port })
}

#[cfg(test)]
#[path = "peers_test.rs"]
mod tests;
