//! Describes, adds and removes the voters of the controller quorum (KIP-853).

use super::brokers::CAUGHT_UP_MS;
use super::{Admin, AdminError, check};
use crate::endpoint::Endpoint;
use model::Uuid;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::ReplicaState;
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use protocol::{ErrorCode, Request};
use runtime::Runtime;

/// A voter or an observer.
#[derive(Clone, Debug, PartialEq, Eq)]
#[doc(hidden)]
pub struct QuorumNode {
    pub id: i32,
    /// The ID of its metadata directory. A voter of a static quorum has none.
    pub directory: Option<Uuid>,
    /// A voter's controller listener.
    pub address: Option<Endpoint>,
    /// Whether it had the leader's whole log within the last seconds.
    pub is_caught_up: bool,
}

/// The nodes of the quorum, as the active controller sees them.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[doc(hidden)]
pub struct QuorumNodes {
    pub leader: Option<i32>,
    pub voters: Vec<QuorumNode>,
    /// The brokers, and the controllers that do not vote. An ID repeats after its disk was replaced.
    pub observers: Vec<QuorumNode>,
    /// The name of the leader's controller listener.
    pub listener: String,
}

impl QuorumNodes {
    pub fn voter(&self, id: i32) -> Option<&QuorumNode> {
        self.voters.iter().find(|voter| voter.id == id)
    }

    /// Whether the voters can be changed.
    pub fn is_dynamic(&self) -> bool {
        self.voters.iter().all(|voter| voter.directory.is_some())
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

impl<R: Runtime> Admin<R> {
    /// It uses a separate connection, as [`Admin::quorum`] does.
    #[doc(hidden)]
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

    /// Makes an observer a voter. Without an address, a Tidemark leader uses the one that the node has
    /// registered.
    #[doc(hidden)]
    pub async fn add_voter(&mut self, node: &QuorumNode, listener: &str) -> Result<(), AdminError> {
        let (host, port) = node.address.as_ref().map_or((String::new(), 0), |at| (at.host.clone(), at.port));
        let request = AddRaftVoterRequest {
            cluster_id: None,
            timeout_ms: self.timeout_ms(),
            voter_id: node.id,
            voter_directory_id: node.directory.unwrap_or(Uuid::ZERO),
            listeners: vec![Listener { name: listener.to_owned(), host, port }],
            ack_when_committed: true,
        };
        self.change_voters(&request, |it| (it.error_code, it.error_message), ErrorCode::DuplicateVoter).await
    }

    /// Removes a voter, which continues as an observer if it runs.
    #[doc(hidden)]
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

#[cfg(test)]
#[path = "voters_test.rs"]
mod tests;
