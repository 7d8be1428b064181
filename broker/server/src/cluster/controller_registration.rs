//! Controller registration: publishes this controller's listeners, features and incarnation in the metadata
//! log (KIP-919).
//!
//! The node registers with the active controller at startup. The record is in the log, so it survives a
//! failover. The node registers again only if the request was lost, another incarnation has replaced the
//! record, or an operator has unregistered it.

use super::controller_channel::{ControllerChannel, ControllerTarget};
use controller::{ClusterImage, ControllerRegistration, NodeEndpoint, features};
use kraft::node_client::NodeClientError;
use kraft::{ChangeVoters, Handle, QuorumMembers, SecurityImage};
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::controller_registration::{ControllerRegistrationRequest, Feature, Listener};
use protocol::messages::update_raft_voter::{self, KRaftVersionFeature, UpdateRaftVoterRequest};
use raft::VoterChange;
use records::control::{Voter, VoterEndpoint};
use runtime::Runtime;
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tracing::{debug, info};

/// Interval between checks while the controller is not registered.
const RETRY_BACKOFF: Duration = Duration::from_millis(100);
/// Versions of ControllerRegistration.
const REGISTRATION: RangeInclusive<i16> = 0..=0;

/// The task's state.
pub struct ControllerRegistrar<R: Runtime> {
    rt: R,
    /// Interval between checks while the controller is registered.
    check_interval: Duration,
    timeout: Duration,
    registration: ControllerRegistration,
    published: Arc<Snapshot<ClusterImage>>,
    security_image: Arc<SecurityImage>,
    channel: ControllerChannel,
    metadata: Handle,
    members: QuorumMembers,
}

impl<R: Runtime> ControllerRegistrar<R> {
    /// Creates the task. `None` unless this node is a controller with an endpoint for other nodes.
    pub fn of(
        rt: R,
        settings: &BrokerSettings,
        metadata: Handle,
        published: Arc<Snapshot<ClusterImage>>,
        replicas: &QuorumMembers,
    ) -> Option<ControllerRegistrar<R>> {
        let endpoints = replicas.local.endpoints.clone();
        if !settings.roles.controller || endpoints.is_empty() {
            return None;
        }
        let registration = ControllerRegistration {
            id: settings.node_id,
            incarnation: Uuid::from_random_bits(rt.draw(), rt.draw()),
            endpoints,
            features: features::supported(),
        };
        let (id, security_image) = (settings.node_id, metadata.security_image().clone());
        let channel = ControllerChannel::new(
            rt.clone(),
            id,
            metadata.clone(),
            replicas,
            format!("controller-{id}-registration"),
        );
        Some(ControllerRegistrar {
            rt,
            check_interval: Duration::from_millis(settings.heartbeat_interval_ms),
            timeout: Duration::from_millis(settings.quorum.request_timeout_ms),
            registration,
            published,
            security_image,
            channel,
            metadata,
            members: replicas.clone(),
        })
    }

    /// Keeps the controller registered for the life of the process.
    pub async fn run(mut self) {
        let mut register_at = self.rt.now();
        loop {
            if let Some(voter) = self.members.changed_own_voter()
                && let Err(why) = self.update_voter(voter).await
            {
                debug!(%why, "the voter set does not have this node's address yet");
            }
            let pause = if self.is_in(&self.published.load()) {
                self.security_image.mark_loaded();
                self.check_interval
            } else {
                if !self.is_in(&self.metadata.committed_image()) && self.rt.now() >= register_at {
                    match self.register().await {
                        Ok(()) => {
                            info!("registered as a controller");
                            // This node's copy of the metadata log may not have the record yet.
                            register_at = self.rt.now() + self.timeout;
                        }
                        Err(why) => debug!(%why, "not registered as a controller yet"),
                    }
                }
                RETRY_BACKOFF
            };
            self.rt.sleep_until(self.rt.now() + pause).await;
        }
    }

    /// Whether `image` has this incarnation's registration.
    fn is_in(&self, image: &ClusterImage) -> bool {
        let known = image.controller(self.registration.id);
        known.is_some_and(|known| known.incarnation == self.registration.incarnation)
    }

    /// Reports this voter's address to the leader, which may be this node.
    async fn update_voter(&mut self, voter: Voter) -> Result<(), RegistrationError> {
        let link = match self.channel.controller().ok_or(RegistrationError::NoController)? {
            ControllerTarget::Local(metadata) => {
                let change = VoterChange::Update(voter);
                let changed =
                    metadata.change_voters(ChangeVoters { cluster: None, change, waits_for_commit: false });
                return changed.await.map_err(|(code, _)| RegistrationError::Response(code));
            }
            ControllerTarget::Remote(link) => link,
        };
        let listener =
            |at: VoterEndpoint| update_raft_voter::Listener { name: at.name, host: at.host, port: at.port };
        let request = UpdateRaftVoterRequest {
            cluster_id: Some(self.members.local.cluster.0.to_string()),
            current_leader_epoch: self.metadata.leadership().epoch.0,
            voter_id: voter.voter_id,
            voter_directory_id: voter.voter_directory_id,
            listeners: voter.endpoints.into_iter().map(listener).collect(),
            k_raft_version_feature: KRaftVersionFeature {
                min_supported_version: 0,
                max_supported_version: 1,
            },
        };
        let response = link.call(0..=0, self.rt.now() + self.timeout, |_| Some(request)).await;
        check(response.map_err(RegistrationError::Connection)?.1.error_code)
    }

    async fn register(&mut self) -> Result<(), RegistrationError> {
        let link = match self.channel.controller().ok_or(RegistrationError::NoController)? {
            ControllerTarget::Local(metadata) => {
                let registered = metadata.register_controller(self.registration.clone()).await;
                return registered.map_err(RegistrationError::Rejected);
            }
            ControllerTarget::Remote(link) => link,
        };
        let deadline = self.rt.now() + self.timeout;
        let request = request(&self.registration);
        let response = link.call(REGISTRATION, deadline, |_| Some(request)).await;
        let (_, response) = response.map_err(RegistrationError::Connection)?;
        check(response.error_code)
    }
}

fn check(error_code: i16) -> Result<(), RegistrationError> {
    match ErrorCode::from_code(error_code) {
        ErrorCode::None => Ok(()),
        code => Err(RegistrationError::Response(code)),
    }
}

fn request(registration: &ControllerRegistration) -> ControllerRegistrationRequest {
    let listener = |at: &NodeEndpoint| Listener {
        name: at.name.clone(),
        host: at.host.clone(),
        port: at.port,
        security_protocol: at.security_protocol,
    };
    let features = registration.features.iter().map(|(name, range)| Feature {
        name: name.clone(),
        min_supported_version: range.min,
        max_supported_version: range.max,
    });
    ControllerRegistrationRequest {
        controller_id: registration.id.0,
        incarnation_id: registration.incarnation,
        zk_migration_ready: false,
        listeners: registration.endpoints.iter().map(listener).collect(),
        features: features.collect(),
    }
}

/// The reason why one attempt to register failed.
#[derive(Debug, thiserror::Error)]
enum RegistrationError {
    #[error("there is no active controller")]
    NoController,
    #[error("{0}")]
    Rejected(controller::ApiError),
    #[error("the request to the active controller failed: {0:?}")]
    Connection(NodeClientError),
    #[error("the active controller returned {0}")]
    Response(ErrorCode),
}
