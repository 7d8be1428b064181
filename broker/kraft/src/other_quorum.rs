//! Keeps a voter that was formatted as for a new cluster from acting as one when the cluster exists.
//!
//! No option of `tidemark format` proves that a cluster is new, because a start script formats a replaced
//! disk as it formatted the first one. So the voter asks the other controllers before it takes part in the
//! quorum.
//!
//! | this node | another controller | result |
//! |---|---|---|
//! | one of several voters, which has never voted | has metadata | it recovers as a replacement does |
//! | the only voter, which has never led | has metadata | it stops |
//! | the only voter | has a longer log of another history | it stops |
//! | the only voter, on an old copy | has committed records beyond its log | it stops |
//!
//! The last two cases remain if the others were down at the start, so the only voter keeps asking.

use super::driver::KraftDriver;
use super::driver_error::DriverError;
use super::members::QuorumMembers;
use super::quorum_events::QuorumEvent;
use crate::node_client::NodeClient;
use controller::NodeEndpoint;
use model::LeaderEpoch;
use model::time::Duration;
use protocol::messages::api_versions::ApiVersionsResponse;
use raft::ELECTION_FILE_NAME;
use runtime::{Disk, DiskErrorKind, Runtime};
use tracing::info;

/// How long a controller may take to respond.
const TIMEOUT: Duration = Duration::from_secs(1);
/// Interval at which the only voter asks the other controllers.
const INTERVAL: Duration = Duration::from_secs(5);

impl<R: Runtime> KraftDriver<R> {
    /// Runs before the replica starts.
    pub(super) async fn check_other_controllers(&mut self) -> Result<(), DriverError> {
        let (config, is_new) = (self.quorum.config(), self.quorum.epoch() == LeaderEpoch(0));
        let is_alone = config.voters.is_only(config.me);
        if !(is_alone || (is_new && config.is_voter())) || self.members.others().is_empty() {
            return Ok(());
        }
        let responses = ask(&self.rt, &self.members).await;
        // Kafka and 0.3.0 name no history, but every controller with metadata has finalized features.
        let has_metadata = |response: &ApiVersionsResponse| {
            let is_same_cluster = ["", &*self.members.local.cluster.0].contains(&&*response.cluster_id);
            is_same_cluster && (response.is_history_committed || !response.finalized_features.is_empty())
        };
        let exists =
            |response: &_| if is_new { has_metadata(response) } else { is_rival(&self.members, response) };
        match responses.into_iter().find(|(_, response)| exists(response)) {
            Some((at, _)) if is_alone => return Err(DriverError::OtherQuorum(at)),
            Some(_) => self.act_as_replacement().await?,
            None if is_alone => self.watch_other_controllers(),
            None => {}
        }
        Ok(())
    }

    async fn act_as_replacement(&mut self) -> Result<(), DriverError> {
        info!("the cluster exists already, so this new voter does not vote until it has caught up");
        self.quorum.recover_lost_votes();
        let (disk, dir) = (self.rt.disk(), self.log.dir());
        match disk.remove_file(&dir.join(ELECTION_FILE_NAME)).await {
            Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
            Err(error) => Err(DriverError::Disk(error)),
            Ok(()) => disk.sync_dir(dir).await.map_err(DriverError::Disk),
        }
    }

    fn watch_other_controllers(&self) {
        let (rt, members, events) = (self.rt.clone(), self.members.clone(), self.peers.events().clone());
        self.rt.spawn_detached("other-quorum", async move {
            loop {
                rt.sleep_until(rt.now() + INTERVAL).await;
                if events.is_closed() || !members.has_one_voter() {
                    return;
                }
                let responses = ask(&rt, &members).await;
                if let Some((at, _)) =
                    responses.into_iter().find(|(_, response)| is_rival(&members, response))
                {
                    // The driver may have stopped.
                    let _ = events.send(QuorumEvent::OtherQuorum(at)).await;
                }
            }
        });
    }
}

/// Whether the controller has metadata that the only voter must have. This node's history is read after the
/// response, so it includes every record that this node has committed.
fn is_rival(members: &QuorumMembers, response: &ApiVersionsResponse) -> bool {
    members.history.load().is_overtaken_by(response)
}

/// Connects to all other controllers at once, and returns the responses of those that run.
async fn ask<R: Runtime>(rt: &R, members: &QuorumMembers) -> Vec<(NodeEndpoint, ApiVersionsResponse)> {
    let ask_one = |to: NodeEndpoint| {
        let client_id = format!("quorum-{}-history", members.local.me.id);
        let mut link = NodeClient::for_controller(rt.clone(), &members.security, to.clone(), client_id);
        rt.spawn("other-controller", async move {
            link.ready(link.deadline(TIMEOUT)).await.ok()?;
            Some((to, link.api_versions()?.clone()))
        })
    };
    let mut responses = Vec::new();
    for task in Vec::from_iter(members.others().into_iter().map(ask_one)) {
        responses.extend(task.await.ok().flatten());
    }
    responses
}
