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
//! A restarted broker is registered at once, even within its last incarnation's session, because it has the
//! same directory. A late request from that dead incarnation is accepted for the same reason, and displaces
//! the live one. The live broker notices that its epoch is rejected and registers again. A Kafka controller
//! accepts a new incarnation only after the last one's session has expired.

use super::controller_channel::{Controller, Way};
use super::lifecycle_error::LifecycleError;
use super::previous_epoch;
use crate::cluster::lifecycle_error::Failed;
use crate::cluster::lifecycle_error::check;
use crate::cluster::lifecycle_error::lost;
use crate::cluster::lifecycle_error::no_controller;
use crate::cluster::lifecycle_error::refused;
use crate::kraft::Handle;
use crate::kraft::Replicas;
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_failure::Fences;
use crate::storage::disk_space;
use crate::storage::disk_space::Space;
use crate::storage::disk_stall::Stall;
use controller::{BrokerRegistration, ClusterImage, Heartbeat, HeartbeatReply, NodeEndpoint, features};
use log::MetaProperties;
use log::Predecessor;
use model::Uuid;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerEpoch, BrokerId, Offset};
use protocol::messages::broker_heartbeat::BrokerHeartbeatRequest;
use protocol::messages::broker_registration::{BrokerRegistrationRequest, Feature, Listener};
use runtime::{Event, Fence, Runtime};
use std::ops::RangeInclusive;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{mpsc, oneshot};
use tracing::{debug, error, info, warn};

/// Backoff after a failed request.
const PAUSE: Duration = Duration::from_millis(50);
/// Initial registration backoff of a single node, whose election takes only a few fsyncs. It doubles up to
/// [`RETRY_BACKOFF`].
const PAUSE_ALONE: Duration = Duration::from_millis(1);
/// Heartbeat interval while the broker waits to be unfenced or to shut down.
const EAGER: Duration = Duration::from_millis(10);
/// Heartbeat interval while the disk is full.
const SHORT: Duration = Duration::from_millis(200);
/// Maximum random delay before a broker reports that its disk is full or has space again.
const APART_MS: u64 = 200;
/// A stopping broker abandons the controlled shutdown if no controller has responded for this long. The last
/// nodes of a stopping cluster have none. The timeout is longer than an election.
const UNANSWERED_MAX: Duration = Duration::from_secs(3);
/// Interval between warnings while the broker is not registered.
const TELL_EVERY: Duration = Duration::from_secs(5);
/// Maximum number of times that a displaced broker registers again. Late requests of earlier incarnations
/// cause fewer; more means another process with a copy of the directory.
const DISPLACED_MAX: u32 = 16;
/// Versions of BrokerRegistration. Version 3 is the first with the previous broker epoch.
const REGISTRATION: RangeInclusive<i16> = 3..=4;
/// Versions of BrokerHeartbeat.
const HEARTBEAT: RangeInclusive<i16> = 0..=1;

/// The task's state.
pub struct Lifecycle<R: Runtime> {
    rt: R,
    every: Duration,
    patience: Duration,
    registration: BrokerRegistration,
    /// The previous incarnation, if all replicas are exactly as it left them; `None` after registration.
    predecessor: Option<Predecessor>,
    metadata: Handle,
    published: Arc<Snapshot<ClusterImage>>,
    /// Whether the quorum has at most one voter.
    alone: bool,
    way: Way<R>,
    fences: Fences,
    space: Space,
    stall: Stall,
    checkpoints: Checkpoints,
    /// This incarnation's broker epoch; -1 before it is registered.
    epoch: Arc<Snapshot<BrokerEpoch>>,
    /// Number of times that the registration was displaced.
    displaced: u32,
}

/// The lifecycle phase in which a heartbeat is sent.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Wish {
    /// Waiting to be unfenced. A full disk is ignored, because its data can still be read.
    Join,
    /// Running normally.
    Stay,
    /// In controlled shutdown.
    Leave,
}

/// A controlled shutdown request. The reply is sent when the broker may stop.
pub type Leave = oneshot::Sender<()>;

impl<R: Runtime> Lifecycle<R> {
    /// Creates the lifecycle of a broker that is not registered yet.
    pub fn new(
        rt: R,
        settings: &BrokerSettings,
        identity: Identity,
        (metadata, published, replicas): (Handle, Arc<Snapshot<ClusterImage>>, &Replicas),
        (fences, space, stall): (Fences, Space, Stall),
        checkpoints: Checkpoints,
    ) -> Lifecycle<R> {
        let registration = BrokerRegistration {
            id: settings.node_id,
            cluster_id: identity.meta.cluster,
            incarnation: identity.incarnation,
            endpoints: identity.endpoints,
            features: features::supported(),
            rack: settings.rack.clone(),
            directories: identity.meta.directory.into_iter().collect(),
            previous_epoch: None,
        };
        let id = settings.node_id;
        let way = Way::new(rt.clone(), id, metadata.clone(), replicas, format!("broker-{id}-lifecycle"));
        Lifecycle {
            rt,
            every: Duration::from_millis(settings.heartbeat_interval_ms),
            patience: Duration::from_millis(settings.quorum.request_timeout_ms),
            registration,
            predecessor: identity.predecessor,
            metadata,
            published,
            alone: replicas.voters.len() <= 1,
            way,
            fences,
            space,
            stall,
            checkpoints,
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
            self.registered().await?;
            if self.holds().await? && self.is_let_in().await {
                return Ok(());
            }
            self.is_displaced()?;
        }
    }

    /// Sends heartbeats until a controlled shutdown is requested, then until the controller approves it.
    pub async fn run(mut self, mut leaving: mpsc::Receiver<Leave>) {
        let leave = tokio::select! { biased;
            leave = leaving.recv() => leave,
            why = self.stay() => {
                error!(%why, "this broker has lost its place in the cluster");
                if self.fences.fence(Fence::Displaced) {
                    self.rt.observe(Event::Fenced(Fence::Displaced));
                }
                return;
            }
        };
        let Some(leave) = leave else { return };
        let rt = self.rt.clone();
        let mut answered = rt.now();
        while !leave.is_closed() {
            match self.heartbeat(self.applied(), Wish::Leave).await {
                Ok(HeartbeatReply { should_shut_down: true, .. }) => break,
                Ok(_) => {
                    answered = rt.now();
                    rt.sleep_until(rt.now() + EAGER).await;
                }
                Err(Failed::Stale(why)) => {
                    info!(why, "this broker is not registered any more: it stops at once");
                    break;
                }
                Err(_) if rt.now() >= answered + UNANSWERED_MAX => {
                    warn!("there is no controller to let this broker go: it stops all the same");
                    break;
                }
                Err(failed) => self.pause(&failed.why(), PAUSE).await,
            }
        }
        let _ = leave.send(());
    }

    /// Registers the broker, retrying without a time limit.
    async fn registered(&mut self) -> Result<(), LifecycleError> {
        self.registration.previous_epoch = self.previous_epoch().await?;
        let epoch = loop {
            let registration = self.registration.clone();
            if let Some(boot) = self.rt.boot() {
                let found = registration.previous_epoch;
                self.checkpoints.note_registering(boot, registration.incarnation, found).await;
            }
            match self.accepted(&registration).await? {
                Some(epoch) => break epoch,
                // Another incarnation has registered since that epoch. If it is the predecessor, through a
                // late request, its epoch is known now. Otherwise the state of the replicas is unknown.
                None => {
                    let later = self
                        .previous_epoch()
                        .await?
                        .filter(|later| Some(*later) > registration.previous_epoch);
                    self.registration.previous_epoch = later;
                }
            }
        };
        self.epoch.publish(epoch);
        self.predecessor = None;
        info!(%epoch, "registered");
        Ok(())
    }

    /// The previous incarnation's broker epoch, if all replicas are exactly as it left them.
    async fn previous_epoch(&mut self) -> Result<Option<BrokerEpoch>, LifecycleError> {
        match self.predecessor {
            None => Ok(None),
            Some(Predecessor::Stopped(epoch)) => Ok(Some(epoch)),
            // A killed broker may have been registered without receiving the response.
            Some(Predecessor::Killed { incarnation, found }) => {
                let endpoints = Vec::new();
                let question = BrokerRegistration { incarnation, endpoints, ..self.registration.clone() };
                Ok(self.accepted(&question).await?.or(found))
            }
        }
    }

    /// Retries a registration until it is accepted. `None` if a later registration exists.
    async fn accepted(
        &mut self,
        registration: &BrokerRegistration,
    ) -> Result<Option<BrokerEpoch>, LifecycleError> {
        let mut tell = self.rt.now() + TELL_EVERY;
        let mut pause = if self.alone { PAUSE_ALONE } else { PAUSE };
        loop {
            let failed = match self.register(registration.clone()).await {
                Ok(epoch) => return Ok(Some(epoch)),
                Err(failed) => failed,
            };
            match failed {
                Failed::Stale(_) => return Ok(None),
                Failed::ForGood(why) => return Err(LifecycleError::Rejected(why)),
                // This broker was registered until that process took over its ID.
                Failed::Taken(why) if *self.epoch.load() >= BrokerEpoch(0) => {
                    return Err(LifecycleError::Rejected(why));
                }
                failed => {
                    let taken = matches!(failed, Failed::Taken(_));
                    let why = failed.why();
                    if self.rt.now() >= tell {
                        tell = self.rt.now() + TELL_EVERY;
                        match taken {
                            true => warn!(why, "not registered yet: another process may be this broker"),
                            false => {
                                warn!(why, "not registered yet: a majority of the controllers has to run")
                            }
                        }
                    }
                    self.pause(&why, pause).await;
                    pause = PAUSE.min(pause * 2);
                }
            }
        }
    }

    /// Waits until the broker has applied an image with its registration. Returns false if its epoch becomes
    /// stale first.
    async fn holds(&mut self) -> Result<bool, LifecycleError> {
        let (metadata, epoch) = (self.metadata.clone(), *self.epoch.load());
        let joined = metadata.joined(epoch);
        tokio::pin!(joined);
        loop {
            let next = self.rt.now() + self.every;
            tokio::select! { biased;
                joined = &mut joined => {
                    return if joined { Ok(true) } else { Err(LifecycleError::MetadataNotApplied) };
                }
                () = self.rt.sleep_until(next) => {}
            }
            // Report offset -1 so that the broker stays fenced: this incarnation has applied nothing yet.
            if let Err(Failed::Stale(_)) = self.heartbeat(Offset(-1), Wish::Join).await {
                return Ok(false);
            }
        }
    }

    /// Waits until the broker's own image shows it unfenced. Returns false if its epoch becomes stale first.
    async fn is_let_in(&mut self) -> bool {
        // The controller may fence the broker again before it has applied the unfencing, so heartbeats
        // continue until then.
        while !self.is_available() {
            let pause = match self.heartbeat(self.applied(), Wish::Join).await {
                Ok(_) => EAGER,
                Err(Failed::Stale(_)) => return false,
                Err(failed) => {
                    debug!(why = failed.why(), "the controller can't be asked now");
                    PAUSE
                }
            };
            let next = self.rt.now() + pause;
            while self.rt.now() < next && !self.is_available() {
                self.rt.sleep_until(self.rt.now() + Duration::from_millis(1)).await;
            }
        }
        true
    }

    /// Sends heartbeats, and registers again if displaced. Returns the reason when that fails permanently.
    async fn stay(&mut self) -> LifecycleError {
        let mut told = false;
        let mut next = self.rt.now() + self.every;
        loop {
            let turned = tokio::select! { biased;
                () = self.rt.sleep_until(next) => false,
                () = self.space.turned() => true,
            };
            if turned {
                // Disks with the same load fill up together. The jitter lets the second broker see that the
                // first has resigned.
                let apart = Duration::from_millis(self.rt.draw() % APART_MS);
                self.rt.sleep_until(self.rt.now() + apart).await;
            }
            let pause = match self.heartbeat(self.applied(), Wish::Stay).await {
                // Another broker may be fenced at any moment, and then this one is needed again.
                Ok(_) if self.space.is_short() => SHORT.min(self.every),
                Ok(_) => self.every,
                Err(Failed::Stale(why)) => match self.registered_epoch() {
                    // An administrator has unregistered the broker. That stands until a restart.
                    None => {
                        if !told {
                            warn!(
                                why,
                                "this broker has been unregistered: it is to be stopped, or started again"
                            );
                        }
                        told = true;
                        self.every
                    }
                    // The local image is behind the controller's.
                    Some(epoch) if epoch == *self.epoch.load() => PAUSE,
                    Some(_) => {
                        let back = match self.is_displaced() {
                            Ok(()) => self.join().await,
                            Err(why) => Err(why),
                        };
                        if let Err(why) = back {
                            return why;
                        }
                        self.every
                    }
                },
                Err(failed) => {
                    debug!(why = failed.why(), "a heartbeat came to nothing");
                    self.way.missed();
                    PAUSE.min(self.every)
                }
            };
            next = self.rt.now() + pause;
        }
    }

    /// Counts a displacement of this incarnation's registration. Fails after `DISPLACED_MAX` of them.
    fn is_displaced(&mut self) -> Result<(), LifecycleError> {
        self.displaced += 1;
        if self.displaced > DISPLACED_MAX {
            return Err(LifecycleError::Displaced);
        }
        warn!(
            "this broker's registration was displaced, by an earlier one that came late: it registers again"
        );
        Ok(())
    }

    async fn pause(&mut self, why: &str, long: Duration) {
        debug!(why, "the controller can't be asked now");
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

    /// Whether the broker should ask to be fenced because its disk is full or stalled. Without new metadata
    /// it does not know what it leads, and a broker that cannot write should not lead partitions that others
    /// can.
    fn is_of_no_use(&self, wish: Wish) -> bool {
        let now = self.rt.now();
        // The active controller first resigns from the quorum, if there is another voter.
        let stuck = !self.way.leads_here() && self.metadata.is_stuck(now);
        let gives_way = || disk_space::gives_way(&self.published.load(), self.registration.id);
        let can_write = !self.space.is_short() && !self.stall.lasts(now);
        stuck || (wish == Wish::Stay && !can_write && gives_way())
    }

    async fn register(&mut self, mut request: BrokerRegistration) -> Result<BrokerEpoch, Failed> {
        let alone = self.alone;
        let link = match self.way.controller().ok_or_else(no_controller)? {
            Controller::Here(metadata) => {
                let registered = metadata.decide(move |desk| {
                    if alone {
                        let image = desk.controller.speculative();
                        request.previous_epoch = vouched_for(image, request.id).or(request.previous_epoch);
                    }
                    desk.register_broker(&request)
                });
                return Ok(registered.await.map_err(refused)?.value);
            }
            Controller::There(link) => link,
        };
        let deadline = self.rt.now() + self.patience;
        link.ready(deadline).await.map_err(|failure| lost(failure.into()))?;
        if !link.is_to_tidemark()
            && let Some(Predecessor::Killed { incarnation, .. }) = self.predecessor
        {
            let killed = previous_epoch::epoch(&self.metadata, request.id, incarnation).await;
            let killed = killed.map_err(|why| Failed::ForNow(why.to_owned()))?;
            if request.endpoints.is_empty() {
                return killed.ok_or_else(|| Failed::Stale("that incarnation is not registered".to_owned()));
            }
            // On every attempt: its registration may have been committed since the first one.
            request.previous_epoch = killed.or(request.previous_epoch);
        }
        let make = |_| Some(registration(&request));
        let (_, answer) = link.call(REGISTRATION, deadline, make).await.map_err(lost)?;
        check(answer.error_code)?;
        Ok(BrokerEpoch(answer.broker_epoch))
    }

    async fn heartbeat(&mut self, applied: Offset, wish: Wish) -> Result<HeartbeatReply, Failed> {
        let heartbeat = Heartbeat {
            id: self.registration.id,
            epoch: *self.epoch.load(),
            metadata_offset: applied,
            want_fence: self.is_of_no_use(wish),
            want_shutdown: wish == Wish::Leave,
        };
        let link = match self.way.controller().ok_or_else(no_controller)? {
            Controller::Here(metadata) => {
                return Ok(metadata.heartbeat(heartbeat).await.map_err(refused)?.value);
            }
            Controller::There(link) => link,
        };
        let deadline = self.rt.now() + self.patience;
        let make = |_| {
            Some(BrokerHeartbeatRequest {
                broker_id: heartbeat.id.0,
                broker_epoch: heartbeat.epoch.0,
                current_metadata_offset: heartbeat.metadata_offset.0,
                want_fence: heartbeat.want_fence,
                want_shut_down: heartbeat.want_shutdown,
                ..BrokerHeartbeatRequest::default()
            })
        };
        let (_, answer) = link.call(HEARTBEAT, deadline, make).await.map_err(lost)?;
        check(answer.error_code)?;
        Ok(HeartbeatReply {
            caught_up: answer.is_caught_up,
            fenced: answer.is_fenced,
            should_shut_down: answer.should_shut_down,
        })
    }
}

/// The previous epoch of the cluster's only broker. No other replicas exist, so whatever it recovered may
/// lead. `None` if other brokers are registered, because they may have records that were lost here.
fn vouched_for(image: &ClusterImage, id: BrokerId) -> Option<BrokerEpoch> {
    let alone = image.brokers().all(|broker| broker.id == id);
    image.broker(id).filter(|_| alone).map(|broker| broker.epoch)
}

fn registration(request: &BrokerRegistration) -> BrokerRegistrationRequest {
    let listener = |at: &NodeEndpoint| Listener {
        name: at.name.clone(),
        host: at.host.clone(),
        port: at.port,
        security_protocol: at.security_protocol,
    };
    let features = request.features.iter().map(|(name, range)| Feature {
        name: name.clone(),
        min_supported_version: range.min,
        max_supported_version: range.max,
    });
    BrokerRegistrationRequest {
        broker_id: request.id.0,
        cluster_id: request.cluster_id.to_string(),
        incarnation_id: request.incarnation,
        listeners: request.endpoints.iter().map(listener).collect(),
        features: features.collect(),
        rack: request.rack.clone(),
        log_dirs: request.directories.iter().map(|directory| directory.0).collect(),
        previous_broker_epoch: request.previous_epoch.map_or(-1, |epoch| epoch.0),
        ..BrokerRegistrationRequest::default()
    }
}

/// The identity with which this process registers.
pub struct Identity {
    /// Cluster, node and directory IDs from `meta.properties`.
    pub meta: MetaProperties,
    /// Random incarnation ID, generated at startup.
    pub incarnation: Uuid,
    /// The advertised listeners.
    pub endpoints: Vec<NodeEndpoint>,
    /// The previous incarnation, if all replicas are exactly as it left them.
    pub predecessor: Option<Predecessor>,
}

#[cfg(test)]
#[path = "broker_lifecycle_test.rs"]
mod tests;
