//! Broker lifecycle: registration, unfencing after catching up, heartbeats and controlled shutdown (KIP-631).
//!
//! ```text
//! register ─▶ fenced: heartbeats until caught up ─▶ unfenced: heartbeats ─▶ controlled shutdown ─▶ stop
//!   ▲           │ displaced                            │ displaced            │ displaced or
//!   └───────────┴──────────────────────────────────────┘                      │ unregistered
//!                                  unregistered: logs a warning and waits ────┴─▶ stops at once
//! ```
//!
//! If this node is the active controller, the calls need no connection.
//!
//! A restarted broker is registered at once, even within its last incarnation's session, because it has a
//! directory in common with it. A late request from that dead incarnation is accepted for the same reason,
//! and displaces the live one. The live broker notices that its epoch is rejected and registers again. A
//! Kafka controller accepts a new incarnation only after the last one's session has expired.

mod directories;
mod previous_run;
mod requests;

pub use previous_run::PreviousRun;

use super::controller_channel::{ControllerChannel, ControllerTarget};
use super::lifecycle_error::LifecycleError;
use crate::cluster::lifecycle_error::{AttemptError, check, from_link_error, from_rejection, no_controller};
use controller::{BrokerHeartbeat, BrokerRegistration, ClusterImage, HeartbeatReply, NodeEndpoint, features};
use kraft::capabilities::Capability;
use kraft::{Handle, QuorumMembers};
use log::MetaProperties;
use model::config::BrokerSettings;
use model::time::{Duration, controller_backoff};
use model::{BrokerEpoch, BrokerId, DirectoryId, Instant, Offset, Uuid};
use requests::{heartbeat_request, registration};
use runtime::{Event, OfflineReason, Runtime};
use std::ops::RangeInclusive;
use std::sync::Arc;
use storage::log_dirs::LogDirs;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc, oneshot};
use tracing::{debug, error, info, warn};

/// Backoff after a failed request.
const RETRY_BACKOFF: Duration = Duration::from_millis(50);
/// Initial registration backoff of a single node, whose election takes only a few fsyncs. It doubles up to
/// [`RETRY_BACKOFF`].
const SINGLE_NODE_BACKOFF: Duration = Duration::from_millis(1);
/// Heartbeat interval while the broker waits to be unfenced or to shut down.
const FAST_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(10);
/// Heartbeat interval while the disk is full.
const DISK_FULL_HEARTBEAT_INTERVAL: Duration = Duration::from_millis(200);
/// Maximum random delay before a broker reports that its disk is full or has space again.
const JITTER_MS: u64 = 200;
/// A stopping broker abandons the controlled shutdown if no controller has responded for this long. The last
/// nodes of a stopping cluster have none. The timeout is longer than an election.
const NO_CONTROLLER_TIMEOUT: Duration = Duration::from_secs(3);
/// Interval between warnings while the broker is not registered.
const REPORT_INTERVAL: Duration = Duration::from_secs(5);
/// Maximum number of times that a displaced broker registers again. Late requests of earlier incarnations
/// cause fewer; more means another process with a copy of the directory.
const DISPLACED_MAX: u32 = 16;
/// Versions of BrokerRegistration. Version 3 is the first with the previous broker epoch.
const REGISTRATION: RangeInclusive<i16> = 3..=4;
/// Versions of BrokerHeartbeat.
const HEARTBEAT: RangeInclusive<i16> = 0..=2;

/// The task's state.
pub struct Lifecycle<R: Runtime> {
    rt: R,
    heartbeat_interval: Duration,
    timeout: Duration,
    settings: Arc<BrokerSettings>,
    registration: BrokerRegistration,
    /// What is left to check and to report about earlier processes.
    previous: PreviousRun,
    metadata: Handle,
    published: Arc<Snapshot<ClusterImage>>,
    /// Whether the quorum has at most one voter.
    alone: bool,
    channel: ControllerChannel,
    dirs: Arc<LogDirs>,
    image_changed: Arc<Notify>,
    /// The offline and the cordoned directories of the last heartbeat.
    reported: (Vec<DirectoryId>, Option<Vec<DirectoryId>>),
    /// This incarnation's broker epoch; -1 before it is registered.
    epoch: Arc<Snapshot<BrokerEpoch>>,
    /// Number of times that the registration was displaced.
    displaced: u32,
}

/// The lifecycle phase in which a heartbeat is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum HeartbeatPhase {
    /// Waiting to be unfenced. A full disk is ignored, because its data can still be read.
    Join,
    /// Running normally.
    Stay,
    /// In controlled shutdown.
    Leave,
}

/// A controlled shutdown request. The reply is sent when the broker may stop.
pub type Leave = oneshot::Sender<()>;

/// The sources of what a broker reports in its registration and its heartbeats.
pub struct LifecycleHandles {
    pub metadata: Handle,
    pub published: Arc<Snapshot<ClusterImage>>,
    pub dirs: Arc<LogDirs>,
    pub image_changed: Arc<Notify>,
}

impl<R: Runtime> Lifecycle<R> {
    /// Creates the lifecycle of a broker that is not registered yet.
    pub fn new(
        rt: R,
        settings: &BrokerSettings,
        identity: Identity,
        replicas: &QuorumMembers,
        handles: LifecycleHandles,
    ) -> Lifecycle<R> {
        let LifecycleHandles { metadata, published, dirs, image_changed } = handles;
        let registration = BrokerRegistration {
            id: settings.node_id,
            cluster_id: identity.meta.cluster,
            incarnation: identity.incarnation,
            endpoints: identity.endpoints,
            features: features::supported(),
            rack: settings.rack.clone(),
            directories: Vec::new(),
            previous_epoch: None,
        };
        let id = settings.node_id;
        let channel = ControllerChannel::new(
            rt.clone(),
            id,
            metadata.clone(),
            replicas,
            format!("broker-{id}-lifecycle"),
        );
        Lifecycle {
            rt,
            heartbeat_interval: Duration::from_millis(settings.heartbeat_interval_ms),
            timeout: Duration::from_millis(settings.quorum.request_timeout_ms),
            settings: Arc::new(settings.clone()),
            registration,
            previous: identity.previous,
            metadata,
            published,
            alone: replicas.has_one_voter(),
            channel,
            dirs,
            image_changed,
            reported: Default::default(),
            epoch: Arc::new(Snapshot::new(BrokerEpoch(-1))),
            displaced: 0,
        }
    }

    /// The broker's current epoch; -1 before it is registered.
    pub fn epoch(&self) -> Arc<Snapshot<BrokerEpoch>> {
        self.epoch.clone()
    }

    /// Registers the broker and waits until it is unfenced and leads its partitions. An error is permanent.
    pub async fn join(&mut self) -> Result<(), LifecycleError> {
        loop {
            self.register_with_retries().await?;
            if self.wait_until_applied().await?
                && self.report_incomplete().await
                && self.wait_until_unfenced().await
            {
                return Ok(());
            }
            self.record_displacement()?;
        }
    }

    /// Sends heartbeats until a controlled shutdown is requested, then until the controller approves it.
    pub async fn run(mut self, mut leaving: mpsc::Receiver<Leave>) {
        let leave = tokio::select! { biased;
            leave = leaving.recv() => leave,
            why = self.heartbeat_loop() => {
                error!(%why, "this broker has lost its registration; stopping");
                if self.dirs.metadata.failure.fail(OfflineReason::Displaced) {
                    self.rt.report(Event::Fenced(OfflineReason::Displaced));
                }
                return;
            }
        };
        let Some(leave) = leave else { return };
        let rt = self.rt.clone();
        let mut last_response = rt.now();
        while !leave.is_closed() {
            match self.heartbeat(self.applied(), HeartbeatPhase::Leave).await {
                Ok(HeartbeatReply { should_shut_down: true, .. }) => break,
                Ok(_) => {
                    last_response = rt.now();
                    rt.sleep_until(rt.now() + FAST_HEARTBEAT_INTERVAL).await;
                }
                Err(AttemptError::Stale(why)) => {
                    info!(why, "skipping the controlled shutdown: this broker is no longer registered");
                    break;
                }
                Err(_) if rt.now() >= last_response + NO_CONTROLLER_TIMEOUT => {
                    warn!("skipping the controlled shutdown: no controller responds");
                    break;
                }
                Err(failed) => self.pause(&failed.why(), RETRY_BACKOFF).await,
            }
        }
        let _ = leave.send(());
    }

    /// Registers the broker, retrying without a time limit.
    async fn register_with_retries(&mut self) -> Result<(), LifecycleError> {
        self.registration.directories = self.report_directories(HeartbeatPhase::Join).online;
        let registration = self.registration.clone();
        for dir in self.dirs.all_online() {
            if let Some(boot) = dir.boot.clone() {
                dir.checkpoints.record_boot(boot, registration.incarnation).await;
            }
        }
        let mut accepted = self.check_previous_run().await?;
        if accepted.is_none() {
            self.record_registering().await;
        }
        let epoch = loop {
            match accepted {
                Some(epoch) => break epoch,
                None => accepted = self.retry_until_accepted(&registration).await?,
            }
        };
        self.epoch.publish(epoch);
        self.record_registered(epoch).await;
        info!(%epoch, "registered");
        Ok(())
    }

    /// Retries a registration until it is accepted. `None` if a later registration exists.
    async fn retry_until_accepted(
        &mut self,
        registration: &BrokerRegistration,
    ) -> Result<Option<BrokerEpoch>, LifecycleError> {
        let began = self.rt.now();
        let mut next_warning = began + REPORT_INTERVAL;
        let mut pause = if self.alone { SINGLE_NODE_BACKOFF } else { RETRY_BACKOFF };
        loop {
            let failed = match self.register(registration.clone()).await {
                Ok(epoch) => return Ok(Some(epoch)),
                Err(failed) => failed,
            };
            match failed {
                AttemptError::Stale(_) => return Ok(None),
                AttemptError::Fatal(why) => return Err(LifecycleError::Rejected(why)),
                // This broker was registered until that process took over its ID.
                AttemptError::Duplicate(why) if *self.epoch.load() >= BrokerEpoch(0) => {
                    return Err(LifecycleError::Rejected(why));
                }
                failed => {
                    let is_duplicate = matches!(failed, AttemptError::Duplicate(_));
                    let why = failed.why();
                    if self.rt.now() >= next_warning {
                        next_warning = self.rt.now() + REPORT_INTERVAL;
                        match is_duplicate {
                            true => {
                                warn!(why, "not registered yet: another process may be using this node.id")
                            }
                            false => {
                                warn!(
                                    why,
                                    "not registered yet: a majority of the controllers must be running"
                                )
                            }
                        }
                    }
                    self.pause(&why, self.backoff(pause, began)).await;
                    pause = RETRY_BACKOFF.min(pause * 2);
                }
            }
        }
    }

    /// Waits until the broker has applied an image with its registration. Returns false if its epoch becomes
    /// stale first.
    async fn wait_until_applied(&mut self) -> Result<bool, LifecycleError> {
        let (metadata, epoch) = (self.metadata.clone(), *self.epoch.load());
        let joined = metadata.joined(epoch);
        tokio::pin!(joined);
        loop {
            let next = self.rt.now() + self.heartbeat_interval;
            tokio::select! { biased;
                joined = &mut joined => {
                    return if joined { Ok(true) } else { Err(LifecycleError::MetadataNotApplied) };
                }
                () = self.rt.sleep_until(next) => {}
            }
            // Report offset -1 so that the broker stays fenced: this incarnation has applied nothing yet.
            if let Err(AttemptError::Stale(_)) = self.heartbeat(Offset(-1), HeartbeatPhase::Join).await {
                return Ok(false);
            }
        }
    }

    /// Waits until the broker's own image shows it unfenced. Returns false if its epoch becomes stale first.
    async fn wait_until_unfenced(&mut self) -> bool {
        // The controller may fence the broker again before it has applied the unfencing, so heartbeats
        // continue until then.
        let began = self.rt.now();
        while !self.is_available() {
            let pause = match self.heartbeat(self.applied(), HeartbeatPhase::Join).await {
                Ok(_) => FAST_HEARTBEAT_INTERVAL,
                Err(AttemptError::Stale(_)) => return false,
                Err(failed) => {
                    debug!(why = failed.why(), "heartbeat failed while waiting to be unfenced");
                    RETRY_BACKOFF
                }
            };
            let next = self.rt.now() + self.backoff(pause, began);
            let poll_interval = self.backoff(FAST_HEARTBEAT_INTERVAL, began) / 10;
            while self.rt.now() < next && !self.is_available() {
                self.rt.sleep_until(self.rt.now() + poll_interval).await;
            }
        }
        true
    }

    /// Sends heartbeats, and registers again if displaced. Returns the reason when that fails permanently.
    async fn heartbeat_loop(&mut self) -> LifecycleError {
        let (rt, dirs, mut warned, mut failing_since) = (self.rt.clone(), self.dirs.clone(), false, None);
        let mut next = self.rt.now() + self.heartbeat_interval;
        loop {
            let space_changed = tokio::select! { biased;
                () = rt.sleep_until(next) => false,
                () = dirs.changed() => true,
                () = self.cordons_changed() => false,
            };
            if space_changed {
                // Disks with the same load fill up together. The jitter lets the second broker see that the
                // first has resigned.
                let jitter = Duration::from_millis(self.rt.draw() % JITTER_MS);
                self.rt.sleep_until(self.rt.now() + jitter).await;
            }
            let result = self.heartbeat(self.applied(), HeartbeatPhase::Stay).await;
            if result.is_ok() {
                self.register_returned_directories().await;
            }
            failing_since = failing_since.filter(|_| result.is_err());
            let pause = match result {
                // Another broker may be fenced at any moment, and then this one is needed again.
                Ok(_) if self.dirs.online().any(|(_, dir)| dir.space.is_short()) => {
                    DISK_FULL_HEARTBEAT_INTERVAL.min(self.heartbeat_interval)
                }
                Ok(_) => self.heartbeat_interval,
                Err(AttemptError::Stale(why)) => match self.registered_epoch() {
                    // An administrator has unregistered the broker. That stands until a restart.
                    None => {
                        if !warned {
                            warn!(why, "this broker has been unregistered: stop it or restart it");
                        }
                        warned = true;
                        self.heartbeat_interval
                    }
                    // The local image is behind the controller's.
                    Some(epoch) if epoch == *self.epoch.load() => RETRY_BACKOFF,
                    Some(_) => {
                        let back = match self.record_displacement() {
                            Ok(()) => self.join().await,
                            Err(why) => Err(why),
                        };
                        if let Err(why) = back {
                            return why;
                        }
                        self.heartbeat_interval
                    }
                },
                Err(failed) => {
                    debug!(why = failed.why(), "heartbeat failed");
                    self.channel.request_failed();
                    let since = *failing_since.get_or_insert(self.rt.now());
                    self.backoff(RETRY_BACKOFF, since).min(self.heartbeat_interval)
                }
            };
            next = self.rt.now() + pause;
        }
    }

    /// Counts a displacement of this incarnation's registration. Fails after `DISPLACED_MAX` of them.
    fn record_displacement(&mut self) -> Result<(), LifecycleError> {
        self.displaced += 1;
        if self.displaced > DISPLACED_MAX {
            return Err(LifecycleError::Displaced);
        }
        warn!(
            "a late request from an earlier incarnation displaced this broker's registration; \
             registering again"
        );
        Ok(())
    }

    /// The pause before the next attempt, when the first one was at `began`. A single node burdens no other.
    fn backoff(&self, initial: Duration, began: Instant) -> Duration {
        let limit = if self.alone { initial } else { initial.max(self.heartbeat_interval) };
        controller_backoff(initial, self.rt.now().since(began)).min(limit)
    }

    async fn pause(&mut self, why: &str, long: Duration) {
        debug!(why, "request to the controller failed; will retry");
        self.rt.sleep_until(self.rt.now() + long).await;
    }

    /// Whether this broker's image shows it unfenced.
    fn is_available(&self) -> bool {
        let (image, epoch) = (self.published.load(), *self.epoch.load());
        image.broker(self.registration.id).is_some_and(|broker| broker.epoch == epoch && !broker.fenced)
    }

    /// The last offset of the metadata that this broker has applied.
    fn applied(&self) -> Offset {
        Offset(self.published.load().end().0 - 1)
    }

    /// The epoch registered for this broker ID in the local image.
    fn registered_epoch(&self) -> Option<BrokerEpoch> {
        self.published.load().broker(self.registration.id).map(|broker| broker.epoch)
    }

    async fn register(&mut self, mut request: BrokerRegistration) -> Result<BrokerEpoch, AttemptError> {
        let alone = self.alone;
        let link = match self.channel.controller().ok_or_else(no_controller)? {
            ControllerTarget::Local(metadata) => {
                let registered = metadata.decide(move |context| {
                    if alone {
                        let image = context.controller.speculative();
                        request.previous_epoch =
                            sole_broker_epoch(image, request.id).or(request.previous_epoch);
                    }
                    context.register_broker(&request)
                });
                return Ok(registered.await.map_err(from_rejection)?.value);
            }
            ControllerTarget::Remote(link) => link,
        };
        let deadline = self.rt.now() + self.timeout;
        link.ready(deadline).await.map_err(|failure| from_link_error(failure.into()))?;
        if request.endpoints.is_empty() && !link.has(Capability::IncarnationLookup) {
            // Kafka would publish a registration without listeners.
            return Err(AttemptError::Stale("the controller cannot look up an incarnation".to_owned()));
        }
        let make = |_| Some(registration(&request));
        let (_, response) = link.call(REGISTRATION, deadline, make).await.map_err(from_link_error)?;
        check(response.error_code)?;
        Ok(BrokerEpoch(response.broker_epoch))
    }

    async fn heartbeat(
        &mut self,
        applied: Offset,
        phase: HeartbeatPhase,
    ) -> Result<HeartbeatReply, AttemptError> {
        let report = self.report_directories(phase);
        let heartbeat = BrokerHeartbeat {
            id: self.registration.id,
            epoch: *self.epoch.load(),
            metadata_offset: applied,
            want_fence: report.wants_fence,
            want_shutdown: phase == HeartbeatPhase::Leave,
            offline_directories: report.offline,
            cordoned_directories: self.cordoned_directories(),
        };
        self.record_report(&heartbeat);
        let link = match self.channel.controller().ok_or_else(no_controller)? {
            ControllerTarget::Local(metadata) => {
                return Ok(metadata.heartbeat(heartbeat).await.map_err(from_rejection)?.value);
            }
            ControllerTarget::Remote(link) => link,
        };
        let deadline = self.rt.now() + self.timeout;
        let make = |version| Some(heartbeat_request(&heartbeat, version));
        let (_, response) = link.call(HEARTBEAT, deadline, make).await.map_err(from_link_error)?;
        check(response.error_code)?;
        Ok(HeartbeatReply {
            caught_up: response.is_caught_up,
            fenced: response.is_fenced,
            should_shut_down: response.should_shut_down,
        })
    }
}

/// The previous epoch of the cluster's only broker. No other replicas exist, so whatever it recovered may
/// lead. `None` if other brokers are registered, because they may have records that were lost here.
fn sole_broker_epoch(image: &ClusterImage, id: BrokerId) -> Option<BrokerEpoch> {
    let alone = image.brokers().all(|broker| broker.id == id);
    image.broker(id).filter(|_| alone).map(|broker| broker.epoch)
}

/// The identity with which this process registers.
pub struct Identity {
    /// Cluster, node and directory IDs from `meta.properties`.
    pub meta: MetaProperties,
    /// Random incarnation ID, generated at startup.
    pub incarnation: Uuid,
    /// The advertised listeners.
    pub endpoints: Vec<NodeEndpoint>,
    /// What the log directories know about earlier processes.
    pub previous: PreviousRun,
}

#[cfg(test)]
#[path = "broker_lifecycle_test.rs"]
mod tests;
