//! Raft requests to the other voters. Each voter has two tasks and connections: one for fetches and one for
//! election requests.
//!
//! Responses arrive in request order, and a fetch may wait half a second at the leader. Vote,
//! BeginQuorumEpoch and EndQuorumEpoch must not wait behind it. A request that finds its queue full fails:
//! the quorum sends each voter one request at a time, so that voter is hanging.

use super::cluster_size::ClusterSize;
use super::driver::QuorumEvent;
use super::failure_detector::LivenessAlert;
use super::failure_detector::probe::{ProbeResult, probe_node};
use super::wire;
use super::wire::{InvalidResponse, LocalReplica};
use crate::support::node_client::{NodeClient, NodeClientError};
use crate::support::node_security::NodeSecurity;
use controller::NodeEndpoint;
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

/// This replica and the voters' endpoints.
#[derive(Clone, Debug)]
pub struct QuorumMembers {
    /// This replica.
    pub local: LocalReplica,
    /// All voters.
    pub voters: BTreeMap<BrokerId, NodeEndpoint>,
    /// The settings for connections to them.
    pub security: NodeSecurity,
}

/// The request queues of the other voters.
pub(super) struct Peers {
    queues: BTreeMap<BrokerId, PeerQueues>,
    cluster_size: Arc<Snapshot<ClusterSize>>,
}

struct PeerQueues {
    fetches: mpsc::Sender<OutboundRequest>,
    others: mpsc::Sender<OutboundRequest>,
}

type OutboundRequest = (RequestId, Request);

impl Peers {
    /// Starts the tasks. Responses and failures go to `events`, and unresponsive voters are reported to
    /// `alerts`.
    pub(super) fn start<R: Runtime>(
        rt: &R,
        replicas: &QuorumMembers,
        timeout: Duration,
        events: &mpsc::Sender<QuorumEvent>,
        alerts: &mpsc::Sender<LivenessAlert>,
    ) -> Peers {
        let me = replicas.local.me.id;
        let cluster_size: Arc<Snapshot<ClusterSize>> = Arc::default();
        let start = |id: BrokerId, at: &NodeEndpoint, kind: &str| {
            let (sender, requests) = mpsc::channel(QUEUE_MAX);
            let client = |id| NodeClient::for_controller(rt.clone(), &replicas.security, at.clone(), id);
            let peer = PeerConnection {
                rt: rt.clone(),
                link: client(format!("quorum-{me}-{kind}")),
                probe_client: client(format!("quorum-{me}-{kind}-probe")),
                alerts: alerts.clone(),
                local: replicas.local.clone(),
                to: ReplicaKey { id, directory: None },
                timeout,
                warning: ClusterIdWarning::default(),
                cluster_size: cluster_size.clone(),
                is_observer: !replicas.voters.contains_key(&me),
            };
            rt.spawn_detached("peer", peer.run(requests, events.clone()));
            sender
        };
        let others = replicas.voters.iter().filter(|(id, _)| **id != me);
        let queues = others.map(|(id, at)| {
            (*id, PeerQueues { fetches: start(*id, at, "fetch"), others: start(*id, at, "vote") })
        });
        Peers { queues: queues.collect(), cluster_size }
    }

    /// Updates the number of registered brokers.
    pub(super) fn set_cluster_size(&self, size: ClusterSize) {
        if *self.cluster_size.load() != size {
            self.cluster_size.publish(size);
        }
    }

    /// Queues a request to a voter. Unless that fails, the result arrives later as an event.
    pub(super) fn send(&self, to: BrokerId, id: RequestId, request: Request) -> Result<(), Failure> {
        let queues = self.queues.get(&to).expect("the quorum sends only to other voters");
        let peer = match request {
            Request::Fetch(_) | Request::FetchSnapshot(_) => &queues.fetches,
            Request::Vote(_) | Request::BeginEpoch { .. } | Request::EndEpoch { .. } => &queues.others,
        };
        peer.try_send((id, request)).map_err(|_| Failure::Lost)
    }
}

struct PeerConnection<R: Runtime> {
    rt: R,
    link: NodeClient<R>,
    /// A second client, which probes the voter while a fetch is overdue.
    probe_client: NodeClient<R>,
    alerts: mpsc::Sender<LivenessAlert>,
    local: LocalReplica,
    to: ReplicaKey,
    timeout: Duration,
    warning: ClusterIdWarning,
    cluster_size: Arc<Snapshot<ClusterSize>>,
    is_observer: bool,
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
            let outcome = match self.send(&request).await {
                Ok(response) => QuorumEvent::Response(id, response),
                Err(failure) => QuorumEvent::Failure(id, failure),
            };
            if events.send(outcome).await.is_err() {
                return;
            }
        }
    }

    async fn send(&mut self, request: &Request) -> Result<Response, Failure> {
        let PeerConnection { rt, link, probe_client, alerts, local, to, timeout, warning, .. } = self;
        let deadline = link.deadline(*timeout);
        let response = match request {
            Request::Vote(vote) => {
                let make = |version| wire::vote::request(local, *to, version, vote);
                let (_, response) =
                    link.call(wire::vote::VERSIONS, deadline, make).await.map_err(to_failure)?;
                wire::vote::read_response(response)
            }
            Request::BeginEpoch { epoch, leader } => {
                let make = |version| Some(wire::begin_epoch::request(local, *to, version, *epoch, *leader));
                let (_, response) =
                    link.call(wire::begin_epoch::VERSIONS, deadline, make).await.map_err(to_failure)?;
                wire::begin_epoch::read_response(response)
            }
            Request::EndEpoch { epoch, leader, successors } => {
                let make =
                    |version| Some(wire::end_epoch::request(local, version, *epoch, *leader, successors));
                let (_, response) =
                    link.call(wire::end_epoch::VERSIONS, deadline, make).await.map_err(to_failure)?;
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
                wire::fetch::read_response(version, fetch, response)
            }
            Request::FetchSnapshot(fetch) => {
                let make = |_| Some(wire::fetch_snapshot::request(local, fetch));
                let (_, response) =
                    link.call(wire::fetch_snapshot::VERSIONS, deadline, make).await.map_err(to_failure)?;
                wire::fetch_snapshot::read_response(response)
            }
        };
        response.map_err(|invalid| {
            debug!(%to, %invalid, "invalid response from a voter");
            if warning.is_due(link.deadline(Duration::ZERO), invalid) {
                warn!(
                    voter = %to.id,
                    own = %local.cluster.0,
                    "a voter in controller.quorum.voters belongs to another cluster: the cluster IDs \
                     in their meta.properties differ"
                );
            }
            Failure::Lost
        })
    }
}

/// Starts probing the voter at `due`, and completes when it refuses connections or is unresponsive.
async fn wait_until_unresponsive<R: Runtime>(
    rt: &R,
    probe_client: &mut NodeClient<R>,
    due: Instant,
) -> Failure {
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

#[cfg(test)]
#[path = "peers_test.rs"]
mod tests;
