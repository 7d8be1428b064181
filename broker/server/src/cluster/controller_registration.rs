//! Controller registration: publishes this controller's listeners, features and incarnation in the metadata
//! log (KIP-919).
//!
//! The node registers with the active controller at startup. The record is in the log, so it survives a
//! failover. The node registers again only if the request was lost or another incarnation has replaced the
//! record.

use super::controller_channel::{Controller, Way};
use crate::kraft::{Handle, Replicas};
use crate::support::node_client::LinkError;
use controller::{ClusterImage, ControllerRegistration, NodeEndpoint, features};
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::controller_registration::{ControllerRegistrationRequest, Feature, Listener};
use runtime::Runtime;
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tracing::{debug, info};

/// Interval between checks while the controller is not registered.
const PAUSE: Duration = Duration::from_millis(100);
/// Versions of ControllerRegistration.
const REGISTRATION: RangeInclusive<i16> = 0..=0;

/// The task's state.
pub struct Membership<R: Runtime> {
    rt: R,
    /// Interval between checks while the controller is registered.
    every: Duration,
    patience: Duration,
    registration: ControllerRegistration,
    published: Arc<Snapshot<ClusterImage>>,
    way: Way<R>,
}

impl<R: Runtime> Membership<R> {
    /// Creates the task. `None` unless this node is a controller with an endpoint in the voter list.
    pub fn of(
        rt: R,
        settings: &BrokerSettings,
        metadata: Handle,
        published: Arc<Snapshot<ClusterImage>>,
        replicas: &Replicas,
    ) -> Option<Membership<R>> {
        let endpoints = replicas.local.endpoints.clone();
        if !settings.roles.controller || endpoints.is_empty() {
            return None;
        }
        let registration = ControllerRegistration {
            id: settings.node_id,
            incarnation: Uuid::from_draws(rt.draw(), rt.draw()),
            endpoints,
            features: features::supported(),
        };
        let id = settings.node_id;
        let way = Way::new(rt.clone(), id, metadata, replicas, format!("controller-{id}-registration"));
        Some(Membership {
            rt,
            every: Duration::from_millis(settings.heartbeat_interval_ms),
            patience: Duration::from_millis(settings.quorum.request_timeout_ms),
            registration,
            published,
            way,
        })
    }

    /// Keeps the controller registered for the life of the process.
    pub async fn run(mut self) {
        loop {
            let pause = match self.is_known() {
                true => self.every,
                false => {
                    match self.register().await {
                        Ok(()) => info!("registered as a controller"),
                        Err(why) => debug!(%why, "not registered as a controller yet"),
                    }
                    PAUSE
                }
            };
            self.rt.sleep_until(self.rt.now() + pause).await;
        }
    }

    fn is_known(&self) -> bool {
        let image = self.published.load();
        let known = image.controller(self.registration.id);
        known.is_some_and(|known| known.incarnation == self.registration.incarnation)
    }

    async fn register(&mut self) -> Result<(), RegistrationError> {
        let link = match self.way.controller().ok_or(RegistrationError::NoController)? {
            Controller::Here(metadata) => {
                let registered = metadata.register_controller(self.registration.clone()).await;
                return registered.map_err(RegistrationError::Rejected);
            }
            Controller::There(link) => link,
        };
        let deadline = self.rt.now() + self.patience;
        let request = request(&self.registration);
        let answer = link.call(REGISTRATION, deadline, |_| Some(request)).await;
        let (_, answer) = answer.map_err(RegistrationError::Connection)?;
        match ErrorCode::from_code(answer.error_code) {
            ErrorCode::None => Ok(()),
            code => Err(RegistrationError::Response(code)),
        }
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
    Rejected(controller::Refusal),
    #[error("the request to the active controller failed: {0:?}")]
    Connection(LinkError),
    #[error("the active controller returned {0}")]
    Response(ErrorCode),
}
