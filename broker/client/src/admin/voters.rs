//! Describes, adds and removes the voters of the controller quorum (KIP-853).

use super::brokers::CAUGHT_UP_MS;
use super::{Admin, AdminError, check};
use crate::endpoint::Endpoint;
use model::Uuid;
use model::time::Duration;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::ReplicaState;
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::{ErrorCode, Request};

/// In AddRaftVoter, the name of a listener that stands for those which the controller has registered.
pub const REGISTERED_LISTENERS: &str = "TIDEMARK_REGISTERED_LISTENERS";

/// A leader holds a fetch for up to half a second, and may record it again when it responds.
const HELD_FETCH_MS: i64 = 600;
/// The time that a running voter gets to send a new fetch.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);
const POLL_INTERVAL: Duration = Duration::from_millis(200);

/// A voter or an observer.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct QuorumNode {
    /// The node ID.
    pub id: i32,
    /// The ID of its metadata directory. A voter of a static quorum has none.
    pub directory: Option<Uuid>,
    /// A voter's controller listener.
    pub address: Option<Endpoint>,
    /// Whether it had the leader's whole log within the last seconds.
    pub is_caught_up: bool,
    /// The time since its last fetch, if this leader has had one.
    pub silent_ms: Option<i64>,
}

impl QuorumNode {
    /// Whether it has not fetched within the last seconds.
    pub fn is_offline(&self) -> bool {
        self.silent_ms.is_none_or(|silent| silent > CAUGHT_UP_MS)
    }
}

/// The nodes of the quorum, as the active controller sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct QuorumNodes {
    /// The active controller.
    pub leader: Option<i32>,
    /// The controllers that vote.
    pub voters: Vec<QuorumNode>,
    /// The brokers, and the controllers that do not vote. An ID repeats after its disk was replaced.
    pub observers: Vec<QuorumNode>,
    /// The name of the leader's controller listener.
    pub listener: String,
}

impl QuorumNodes {
    /// The voter with this node ID.
    pub fn voter(&self, id: i32) -> Option<&QuorumNode> {
        self.voters.iter().find(|voter| voter.id == id)
    }

    /// Whether the voters can be changed. A node without settings for a quorum reports no address.
    pub fn is_dynamic(&self) -> bool {
        self.voters.iter().all(|voter| voter.directory.is_some() && voter.address.is_some())
    }

    /// Counts a follower as caught up only if it has sent a fetch in the last `elapsed_ms`. Returns whether
    /// that changed nothing.
    fn require_fetch_within(&mut self, elapsed_ms: i64) -> bool {
        let mut is_unchanged = true;
        for voter in self.voters.iter_mut().filter(|it| it.is_caught_up && self.leader != Some(it.id)) {
            voter.is_caught_up = voter.silent_ms.is_some_and(|silent| silent + HELD_FETCH_MS < elapsed_ms);
            is_unchanged &= voter.is_caught_up;
        }
        is_unchanged
    }

    /// A warning if the quorum tolerates fewer failures once `removed` have left.
    pub fn lost_tolerance(&self, removed: &[i32]) -> Option<String> {
        let remaining = self.voters.iter().filter(|voter| !removed.contains(&voter.id)).count();
        let tolerated = |voters: usize| voters.saturating_sub(1) / 2;
        (tolerated(remaining) < tolerated(self.voters.len())).then(|| {
            format!(
                "the quorum then tolerates the failure of {} of {remaining} voters: add one with `tidemark \
                 cluster add-voter ID`",
                tolerated(remaining)
            )
        })
    }

    /// Why the quorum would have no majority with `stopped` down and `removed` gone; `None` if it keeps one.
    pub fn lacks_majority(&self, stopped: &[i32], removed: &[i32]) -> Option<String> {
        let remaining = self.voters.iter().filter(|voter| !removed.contains(&voter.id));
        let (running, absent): (Vec<_>, Vec<_>) =
            remaining.partition(|it| it.is_caught_up && !stopped.contains(&it.id));
        let (voters, absent) =
            (running.len() + absent.len(), Vec::from_iter(absent.iter().map(|it| it.id.to_string())));
        match voters {
            0 => Some("the controller quorum would have no voter".to_owned()),
            _ if 2 * running.len() > voters => None,
            _ => Some(format!(
                "the controller quorum would lose its majority: {} of {voters} voters would run, without {}",
                running.len(),
                absent.join(" and ")
            )),
        }
    }
}

impl Admin {
    /// It uses a separate connection, as [`Admin::quorum`] does.
    pub async fn quorum_nodes(&mut self) -> Result<QuorumNodes, AdminError> {
        let (partition, nodes) = self.connect_again().await?.describe_quorum().await?;
        // The leader is always caught up, so the highest timestamp is the current time on its clock.
        let all = partition.current_voters.iter().chain(&partition.observers);
        let now = all.map(|state| state.last_caught_up_timestamp).max().unwrap_or_default();
        let listener =
            |id: i32| nodes.iter().find(|node| node.node_id == id).and_then(|node| node.listeners.first());
        let node = |state: &ReplicaState| QuorumNode {
            id: state.replica_id,
            directory: Some(state.replica_directory_id).filter(|id| *id != Uuid::ZERO),
            address: listener(state.replica_id)
                .and_then(|at| Endpoint::from_response(&at.host, at.port.into())),
            is_caught_up: state.last_caught_up_timestamp >= now - CAUGHT_UP_MS,
            silent_ms: (state.last_fetch_timestamp >= 0).then(|| now - state.last_fetch_timestamp),
        };
        Ok(QuorumNodes {
            leader: Some(partition.leader_id).filter(|leader| *leader >= 0),
            voters: partition.current_voters.iter().map(node).collect(),
            observers: partition
                .observers
                .iter()
                .map(|state| QuorumNode { address: None, ..node(state) })
                .collect(),
            listener: nodes
                .iter()
                .flat_map(|node| &node.listeners)
                .next()
                .map(|at| at.name.clone())
                .unwrap_or_default(),
        })
    }

    /// The quorum, for the decision to stop or remove `ids`. If one of them is a voter, a follower counts as
    /// caught up only after it has fetched during this call, because it may have died a moment ago.
    pub async fn confirmed_quorum_nodes(&mut self, ids: &[i32]) -> Result<QuorumNodes, AdminError> {
        let started = self.runtime.now();
        loop {
            let elapsed = self.runtime.now() - started;
            let mut quorum = self.quorum_nodes().await?;
            if ids.iter().all(|id| quorum.voter(*id).is_none())
                || quorum.require_fetch_within(elapsed.as_millis() as i64)
                || elapsed >= CONFIRM_TIMEOUT
            {
                return Ok(quorum);
            }
            self.runtime.sleep_until(self.runtime.now() + POLL_INTERVAL).await;
        }
    }

    /// Makes an observer a voter. Without an address, a Tidemark leader uses the one that the node has
    /// registered.
    pub async fn add_voter(&mut self, node: &QuorumNode, listener: &str) -> Result<(), AdminError> {
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: self.timeout_ms(),
            voter_id: node.id,
            voter_directory_id: node.directory.unwrap_or(Uuid::ZERO),
            listeners: vec![requested_listener(listener, node.address.as_ref())],
            ack_when_committed: true,
        };
        match self
            .change_voters(&request, |it| (it.error_code, it.error_message), ErrorCode::DuplicateVoter)
            .await
        {
            Err(error) if node.address.is_none() && error.code() == Some(ErrorCode::InvalidRequest) => {
                let id = node.id;
                let why = format!(
                    "the leader knows no controller listener of node {id}: give the node the controller role, \
                     or give its address if the leader is a Kafka node"
                );
                check(ErrorCode::InvalidRequest as i16, Some(why))
            }
            result => result,
        }
    }

    /// Removes a voter, which continues as an observer if it runs.
    pub async fn remove_voter(&mut self, node: &QuorumNode) -> Result<(), AdminError> {
        let (voter_id, voter_directory_id) = (node.id, node.directory.unwrap_or(Uuid::ZERO));
        let request = RemoveRaftVoterRequest { cluster_id: None, voter_id, voter_directory_id };
        self.change_voters(&request, |it| (it.error_code, it.error_message), ErrorCode::VoterNotFound).await
    }

    /// Repeats the request while the leader changes, another change is pending or the new voter lags. `done`
    /// is the error with which a repetition shows that an earlier attempt has succeeded.
    async fn change_voters<Q: Request>(
        &mut self,
        request: &Q,
        error: fn(Q::Response) -> (i16, Option<String>),
        done: ErrorCode,
    ) -> Result<(), AdminError> {
        let mut retries = self.retries();
        loop {
            let (code, message) = error(self.call(request).await?);
            match ErrorCode::from_code(code) {
                ErrorCode::NotLeaderOrFollower | ErrorCode::NotController | ErrorCode::RequestTimedOut
                    if retries.wait_for_next(&self.runtime).await => {}
                code if code == done && retries.count > 0 => return Ok(()),
                _ => return check(code, message),
            }
        }
    }
}

/// Kafka rejects a request that lacks its own listener. Its leader exits with a fatal error if that listener
/// has an empty host, or if any listener has an empty name.
fn requested_listener(name: &str, address: Option<&Endpoint>) -> Listener {
    match address {
        Some(at) => Listener { name: name.to_owned(), host: at.host.clone(), port: at.port },
        None => Listener { name: REGISTERED_LISTENERS.to_owned(), ..Listener::default() },
    }
}

#[cfg(test)]
#[path = "voters_test.rs"]
mod tests;
