//! `controller.quorum.auto.join.enable`: a controller that is an observer of a dynamic quorum asks the leader
//! to make it a voter (KIP-853).
//!
//! If the voter set has this node's ID with another directory ID, the node's disk was replaced, and it asks
//! for the removal of that voter first. The requests are those of an operator, and the leader checks them in
//! the same way. So a request that follows from an outdated voter set is rejected and changes nothing.
//!
//! As in Kafka, the task does not end when the node has joined: a running controller that an operator removes
//! joins again. A decommissioned node does not.

use super::controller_channel::{ControllerChannel, ControllerTarget};
use kraft::wire::LocalReplica;
use kraft::{Handle, QuorumMembers};
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::remove_raft_voter::RemoveRaftVoterRequest;
use raft::Quorum;
use runtime::Runtime;
use tracing::{info, warn};

/// Minimum interval between warnings.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// A change of the voter that has this node's ID and the given directory ID.
#[derive(Clone, Copy)]
enum Change {
    Remove(Uuid),
    Add(Uuid),
}

/// The task's state.
pub struct AutoJoin<R: Runtime> {
    rt: R,
    /// Interval between checks of the voter set.
    interval: Duration,
    timeout: Duration,
    local: LocalReplica,
    metadata: Handle,
    channel: ControllerChannel,
}

impl<R: Runtime> AutoJoin<R> {
    /// Creates the task, if it is enabled.
    pub fn of(
        rt: R,
        settings: &BrokerSettings,
        metadata: Handle,
        members: &QuorumMembers,
    ) -> Option<AutoJoin<R>> {
        if !settings.quorum_auto_join() {
            return None;
        }
        let client_id = format!("controller-{}-auto-join", settings.node_id);
        Some(AutoJoin {
            channel: ControllerChannel::new(
                rt.clone(),
                settings.node_id,
                metadata.clone(),
                members,
                client_id,
            ),
            rt,
            interval: Duration::from_millis(settings.quorum.fetch_timeout_ms),
            timeout: Duration::from_millis(settings.quorum.request_timeout_ms),
            local: members.local.clone(),
            metadata,
        })
    }

    /// Keeps this node in the voter set until the metadata task stops.
    pub async fn run(mut self) {
        let mut warn_at = self.rt.now();
        loop {
            self.rt.sleep_until(self.rt.now() + self.interval).await;
            let Some(change) = self.metadata.read(|view| next_change(view.quorum)).await else { return };
            let is_leaving = || {
                self.metadata.committed_image().balancer_state().decommissioned.contains(&self.local.me.id.0)
            };
            let Some(change) = change.filter(|_| !is_leaving()) else { continue };
            match (self.request(change).await, change) {
                (Ok(()), Change::Add(_)) => info!("joined the metadata quorum as a voter"),
                (Ok(()), Change::Remove(directory)) => {
                    info!(%directory, "removed the voter that had this node's ID and another directory ID");
                }
                (Err(cause), _) if self.rt.now() >= warn_at => {
                    warn!(%cause, "this controller has not joined the metadata quorum yet");
                    warn_at = self.rt.now() + WARNING_INTERVAL;
                }
                (Err(_), _) => {}
            }
        }
    }

    /// Asks the leader for a change, and returns when it is committed.
    async fn request(&mut self, change: Change) -> Result<(), String> {
        let Some(ControllerTarget::Remote(link)) = self.channel.controller() else {
            return Err("no other node is known to be the leader".to_owned());
        };
        let (cluster_id, voter_id) = (Some(self.local.cluster.0.to_string()), self.local.me.id.0);
        // The leader may need one whole timeout to find that this node's address is unreachable.
        let deadline = self.rt.now() + self.timeout + self.timeout;
        let response = match change {
            Change::Remove(voter_directory_id) => {
                let request = RemoveRaftVoterRequest { cluster_id, voter_id, voter_directory_id };
                let response = link.call(0..=0, deadline, |_| Some(request)).await;
                response.map(|(_, response)| (response.error_code, response.error_message))
            }
            Change::Add(voter_directory_id) => {
                let endpoints = self.local.endpoints.iter().cloned();
                let listeners = endpoints.map(|at| Listener { name: at.name, host: at.host, port: at.port });
                let request = AddRaftVoterRequest {
                    cluster_id,
                    timeout_ms: i32::try_from(self.timeout.as_millis()).unwrap_or(i32::MAX),
                    voter_id,
                    voter_directory_id,
                    listeners: listeners.collect(),
                    // This node fetches on another connection, so it can acknowledge the record meanwhile.
                    ack_when_committed: true,
                };
                let response = link.call(0..=1, deadline, |_| Some(request)).await;
                response.map(|(_, response)| (response.error_code, response.error_message))
            }
        };
        let (code, message) =
            response.map_err(|error| format!("the request to the leader failed: {error:?}"))?;
        match ErrorCode::from_code(code) {
            ErrorCode::None => Ok(()),
            code => Err(format!(
                "the leader returned {code}: {}",
                message.as_deref().unwrap_or(code.description())
            )),
        }
    }
}

/// The next change that this node needs. `None` if it is a voter, or if its log has no voter set.
fn next_change(quorum: &Quorum) -> Option<Change> {
    let (me, (_, latest)) = (quorum.config().me, quorum.voter_history().latest()?);
    let directory = me.directory?.0;
    match latest.voters.iter().find(|voter| voter.voter_id == me.id.0) {
        Some(voter) if voter.voter_directory_id == directory => None,
        Some(voter) => Some(Change::Remove(voter.voter_directory_id)),
        None => Some(Change::Add(directory)),
    }
}
