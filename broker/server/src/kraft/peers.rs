//! Raft requests to the other voters. Each voter has two tasks and connections: one for fetches and one for
//! election requests.
//!
//! Responses arrive in request order, and a fetch may wait half a second at the leader. Vote,
//! BeginQuorumEpoch and EndQuorumEpoch must not wait behind it. A request that finds its queue full fails:
//! the quorum sends each voter one request at a time, so that voter is hanging.

use super::driver::Heard;
use super::failure_detector::Alarm;
use super::failure_detector::probe::{Found, inquire};
use super::wire;
use super::wire::{Local, Senseless};
use crate::support::node_client::{Link, LinkError};
use controller::NodeEndpoint;
use model::time::Duration;
use model::{BrokerId, Instant};
use protocol::ErrorCode;
use raft::{Failure, ReplicaKey, Request, RequestId, Response};
use runtime::Runtime;
use std::collections::BTreeMap;
use tokio::sync::mpsc;
use tracing::{debug, warn};

/// Interval between warnings that a voter belongs to another cluster.
const COMPLAIN_EVERY: Duration = Duration::from_secs(30);
/// Time past a fetch's maximum wait after which the voter is probed.
const SUSPECT_AFTER: Duration = Duration::from_millis(100);
/// Interval between probes of a voter that is alive.
const LIVES_FOR: Duration = Duration::from_secs(1);
/// Capacity of one connection's request queue.
const LINE_MAX: usize = 16;

/// This replica and the voters' endpoints.
#[derive(Clone, Debug)]
pub struct Replicas {
    /// This replica.
    pub local: Local,
    /// All voters.
    pub voters: BTreeMap<BrokerId, NodeEndpoint>,
}

/// The request queues of the other voters.
pub(super) struct Peers {
    lines: BTreeMap<BrokerId, Lines>,
}

struct Lines {
    fetches: mpsc::Sender<Question>,
    others: mpsc::Sender<Question>,
}

type Question = (RequestId, Request);

impl Peers {
    /// Starts the tasks. Responses and failures go to `events`, and unresponsive voters are reported to
    /// `alerts`.
    pub(super) fn start<R: Runtime>(
        rt: &R,
        replicas: &Replicas,
        patience: Duration,
        heard: &mpsc::Sender<Heard>,
        alarms: &mpsc::Sender<Alarm>,
    ) -> Peers {
        let me = replicas.local.me.id;
        let start = |id: BrokerId, at: &NodeEndpoint, kind: &str| {
            let (sender, questions) = mpsc::channel(LINE_MAX);
            let line = Line {
                rt: rt.clone(),
                link: Link::new(rt.clone(), at.clone(), format!("quorum-{me}-{kind}")),
                beside: Link::new(rt.clone(), at.clone(), format!("quorum-{me}-{kind}-probe")),
                alarms: alarms.clone(),
                local: replicas.local.clone(),
                to: ReplicaKey { id, directory: None },
                patience,
                complaint: Complaint::default(),
            };
            rt.spawn_detached("peer", line.run(questions, heard.clone()));
            sender
        };
        let others = replicas.voters.iter().filter(|(id, _)| **id != me);
        let lines = others.map(|(id, at)| {
            (*id, Lines { fetches: start(*id, at, "fetch"), others: start(*id, at, "vote") })
        });
        Peers { lines: lines.collect() }
    }

    /// Queues a request to a voter. Unless that fails, the result arrives later as an event.
    pub(super) fn ask(&self, to: BrokerId, id: RequestId, request: Request) -> Result<(), Failure> {
        let lines = self.lines.get(&to).expect("the quorum asks other voters only");
        let line = match request {
            Request::Fetch(_) | Request::FetchSnapshot(_) => &lines.fetches,
            Request::Vote(_) | Request::BeginEpoch { .. } | Request::EndEpoch { .. } => &lines.others,
        };
        line.try_send((id, request)).map_err(|_| Failure::Lost)
    }
}

struct Line<R: Runtime> {
    rt: R,
    link: Link<R>,
    /// A second client, which probes the voter while a fetch is overdue.
    beside: Link<R>,
    alarms: mpsc::Sender<Alarm>,
    local: Local,
    to: ReplicaKey,
    patience: Duration,
    complaint: Complaint,
}

/// Rate limiter for the warning that a voter belongs to another cluster. That error is permanent, and is the
/// only clue to why there is no leader.
#[derive(Debug, Default)]
struct Complaint {
    again: Option<Instant>,
}

impl Complaint {
    /// Whether to log a warning for this invalid response now.
    fn is_due(&mut self, now: Instant, senseless: Senseless) -> bool {
        let due = senseless == Senseless::Refused(ErrorCode::InconsistentClusterId)
            && self.again.is_none_or(|again| now >= again);
        if due {
            self.again = Some(now + COMPLAIN_EVERY);
        }
        due
    }
}

impl<R: Runtime> Line<R> {
    async fn run(mut self, mut questions: mpsc::Receiver<Question>, heard: mpsc::Sender<Heard>) {
        while let Some((id, request)) = questions.recv().await {
            let outcome = match self.ask(&request).await {
                Ok(response) => Heard::Answer(id, response),
                Err(failure) => Heard::Failure(id, failure),
            };
            if heard.send(outcome).await.is_err() {
                return;
            }
        }
    }

    async fn ask(&mut self, request: &Request) -> Result<Response, Failure> {
        let Line { rt, link, beside, alarms, local, to, patience, complaint } = self;
        let deadline = link.deadline(*patience);
        let answer = match request {
            Request::Vote(vote) => {
                let make = |version| wire::vote::request(local, *to, version, vote);
                let (_, answer) = link.call(wire::vote::VERSIONS, deadline, make).await.map_err(end)?;
                wire::vote::answer(answer)
            }
            Request::BeginEpoch { epoch, leader } => {
                let make = |version| Some(wire::begin_epoch::request(local, *to, version, *epoch, *leader));
                let (_, answer) =
                    link.call(wire::begin_epoch::VERSIONS, deadline, make).await.map_err(end)?;
                wire::begin_epoch::answer(answer)
            }
            Request::EndEpoch { epoch, leader, successors } => {
                let make =
                    |version| Some(wire::end_epoch::request(local, version, *epoch, *leader, successors));
                let (_, answer) = link.call(wire::end_epoch::VERSIONS, deadline, make).await.map_err(end)?;
                wire::end_epoch::answer(answer)
            }
            Request::Fetch(fetch) => {
                let make = |version| Some(wire::fetch::request(local, version, fetch));
                let due = rt.now() + fetch.wait + SUSPECT_AFTER;
                let (version, answer) = tokio::select! { biased;
                    answered = link.call(wire::fetch::VERSIONS, deadline + fetch.wait, make) => answered.map_err(end)?,
                    failure = mute(rt, beside, due) => {
                        if failure == Failure::Mute {
                            // A full queue means that the detector is behind; it probes the voter by itself.
                            let _ = alarms.try_send(Alarm::Mute(to.id));
                        }
                        return Err(failure);
                    }
                };
                wire::fetch::answer(version, fetch, answer)
            }
            Request::FetchSnapshot(fetch) => {
                let make = |_| Some(wire::fetch_snapshot::request(local, fetch));
                let (_, answer) =
                    link.call(wire::fetch_snapshot::VERSIONS, deadline, make).await.map_err(end)?;
                wire::fetch_snapshot::answer(answer)
            }
        };
        answer.map_err(|senseless| {
            debug!(%to, %senseless, "an answer of another voter tells nothing");
            if complaint.is_due(link.deadline(Duration::ZERO), senseless) {
                warn!(
                    voter = %to.id,
                    own = %local.cluster.0,
                    "a voter of controller.quorum.voters belongs to another cluster: the ids in both meta.properties differ"
                );
            }
            Failure::Lost
        })
    }
}

/// Starts probing the voter at `due`, and completes when it refuses connections or is unresponsive.
async fn mute<R: Runtime>(rt: &R, beside: &mut Link<R>, due: Instant) -> Failure {
    rt.sleep_until(due).await;
    loop {
        match inquire(rt, beside).await {
            // The voter may only be busy. The fetch's own timeout still applies.
            Found::Answered | Found::Broken | Found::Late => {}
            Found::Refused(_) => return Failure::Refused,
            Found::Mute => return Failure::Mute,
        }
        rt.sleep_until(rt.now() + LIVES_FOR).await;
    }
}

fn end(error: LinkError) -> Failure {
    match error {
        LinkError::Failed(failure) => failure,
        LinkError::Unspoken => Failure::Lost,
    }
}

#[cfg(test)]
#[path = "peers_test.rs"]
mod tests;
