//! Startup and shutdown of one broker process.

use crate::cluster::broker_lifecycle::Identity;
use crate::cluster::broker_lifecycle::{Leave, Lifecycle};
use crate::cluster::controller_channel::Way;
use crate::cluster::controller_registration::Membership;
use crate::cluster::forwarding::Forwarder;
use crate::cluster::local_replicas::Holdings;
use crate::cluster::metadata_publisher::Applier;
use crate::cluster::producer_id_manager;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::cluster::remote_offsets::Ends;
use crate::context::{Context, Ways, WorldOf};
use crate::error::StartError;
use crate::groups;
use crate::handlers::Side;
use crate::kraft;
use crate::kraft::committed_image;
use crate::network::acceptor::Doors;
use crate::network::listeners;
use crate::quotas::{Quotas, Windows};
use crate::replication::alter_partition;
use crate::replication::fetcher;
use crate::replication::fetcher::Cluster;
use crate::replication::replica_repair;
use crate::replication::suspect_leaders::Doubts;
use crate::shard::cleanup::log_cleaner;
use crate::shard::corruption::Damage;
use crate::shard::fetch::tail_cache::TailCache;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::outbox::Proposals;
use crate::shard::outbox::Wants;
use crate::shard::{INBOX_MAX, Others, Shard};
use crate::startup_checks;
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_failure::Fences;
use crate::storage::disk_space::Space;
use crate::storage::disk_stall::Stall;
use crate::storage::format::identify;
use crate::support::fd_budget::Descriptors;
use controller::ClusterImage;
use log::Directory;
use model::config::{BrokerSettings, Endpoint};
use model::time::Duration;
use model::{BrokerEpoch, Uuid};
use runtime::{Event, Fence, Listener, Runtime};
use std::net::SocketAddr;
use std::sync::Arc;
use sync::{Budget, Snapshot};
use tokio::sync::{Semaphore, SetOnce, mpsc, oneshot};
use tracing::{info, warn};

/// Maximum wait, after a log directory failure, for the replicas to be marked as possibly incomplete.
const DISTRUST_MAX: Duration = Duration::from_secs(2);
/// Maximum wait at shutdown for connections to send their pending responses.
const DRAIN_MAX: Duration = Duration::from_secs(5);

/// Maximum wait for the controller to approve a controlled shutdown, which moves this broker's leaderships.
const LEAVE_MAX: Duration = Duration::from_secs(10);

/// A running node: a broker, a controller, or both.
pub struct Broker<R: Runtime> {
    rt: R,
    addr: SocketAddr,
    /// Broker epoch of this incarnation; -1 on a controller-only node.
    epoch: Arc<Snapshot<BrokerEpoch>>,
    /// Sender of the controlled shutdown request. Set only on a broker whose cluster has other nodes.
    leaving: Option<mpsc::Sender<Leave>>,
    context: Arc<Context>,
    doors: Vec<Doors<R>>,
    /// Set to close all connections at once.
    cut: Arc<SetOnce<()>>,
    checkpoints: Checkpoints,
    fences: Fences,
}

/// How a broker stopped.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Stopped {
    /// Clean shutdown: everything is fsynced, and the next start needs no recovery.
    Clean,
    /// The broker shut down but could not write the clean-shutdown files. No data is lost; the next start
    /// runs recovery.
    Unclean,
    /// The log directory failed. The next start runs recovery.
    Fenced(Fence),
}

impl<R: Runtime> Broker<R> {
    /// Starts a broker. It serves clients when this returns.
    ///
    /// The caller resolves `settings.shards`, which must not be 0, and supplies the process's file descriptor
    /// limit as `descriptors_max`.
    pub async fn start(
        rt: R,
        settings: BrokerSettings,
        descriptors_max: u64,
    ) -> Result<Broker<R>, StartError> {
        let refused = startup_checks::refused_settings(&settings);
        let listeners = match refused.is_empty() {
            true => Listeners::bind(&rt, &settings).await?,
            false => Listeners::none(),
        };
        let inspection = startup_checks::check(&rt, &settings, refused).await?;
        let Listeners { clients, controllers } = listeners;
        let mut directory = Directory::open(rt.disk().clone()).await.map_err(StartError::Directory)?;
        let meta = identify(&rt, &mut directory, &settings).await?;
        let (incarnation, boot) = (Uuid::from_draws(rt.draw(), rt.draw()), rt.boot());
        let predecessor = directory.predecessor(boot.as_deref());
        let begun = directory.begin(boot.as_deref(), incarnation).await;
        begun.map_err(|error| StartError::Directory(error.into()))?;
        let descriptors = share_out(&settings, descriptors_max);
        let fences = Fences::new();
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let checkpoints = Checkpoints::start(&rt, directory, fences.clone(), every);
        let (wants, wanting) = Wants::new();
        let (proposals, proposed) = Proposals::new();
        let (space, stall) = (Space::start(&rt), Stall::default());
        let (damage, damages) = Damage::new();
        let others =
            Others { wants, proposals, space: space.clone(), stall: stall.clone(), damage: damage.clone() };
        let shards = start_shards(&rt, &settings, &checkpoints, &fences, &others);
        let recovered = kraft::open(&rt, &settings, &meta, &inspection, &checkpoints).await;
        let recovered = recovered.map_err(|error| StartError::Metadata(error.0))?;
        let replicas = recovered.replicas.clone();
        let (committed, images) = committed_image::channel(ClusterImage::new(meta.cluster.clone()));
        let local_replicas = Holdings::start(&rt, &settings, &shards, &checkpoints, &fences);
        let publisher = Applier::new(settings.node_id, local_replicas, images);
        let (published, request_settings) = (publisher.published(), publisher.request_settings());
        let news = publisher.news();
        let (handle, controller_tasks) =
            recovered.start(&rt, &settings, committed, &checkpoints, &fences, descriptors);
        rt.spawn_detached("applier", publisher.run());
        controller_tasks.start(&rt, &settings);
        if !settings.roles.broker
            && let Some(boot) = boot
        {
            checkpoints.note_registering(boot, incarnation, None).await;
        }
        let (ids, asked) = ProducerIds::new();
        let (calendar, image) = (checkpoints.calendar(), published.clone());
        let coordinators = groups::start(&rt, &settings, calendar, shards.clone(), image, news);
        let windows = Windows {
            clients: Duration::from_secs(settings.quota_window_seconds),
            replicas: Duration::from_secs(settings.throttle_window_seconds),
        };
        let ways = Ways {
            shards,
            coordinators,
            metadata: handle.clone(),
            forwarder: Forwarder::start(&rt, &replicas, &handle),
            producer_ids: ids,
            doubts: Doubts::default(),
            quotas: Quotas::start(&rt, windows),
            ends: Ends::start(&rt, &settings, published.clone()),
        };
        let context = Arc::new(Context::new(
            settings.clone(),
            ways,
            replicas.clone(),
            published.clone(),
            request_settings.clone(),
            WorldOf(rt.clone()),
        ));
        let membership = Membership::of(rt.clone(), &settings, handle.clone(), published.clone(), &replicas);
        if let Some(membership) = membership {
            rt.spawn_detached("membership", membership.run());
        }
        let connections_max = descriptors.connections_max.min(Semaphore::MAX_PERMITS as u32);
        let mut broker = Broker {
            rt,
            addr: clients
                .iter()
                .chain(&controllers)
                .next()
                .expect("a node has a role, and a role a listener")
                .1,
            epoch: Arc::new(Snapshot::new(BrokerEpoch(-1))),
            leaving: None,
            context,
            doors: Vec::new(),
            cut: Arc::new(SetOnce::new()),
            checkpoints,
            fences,
        };
        if !controllers.is_empty() {
            info!(addr = %controllers[0].1, "listening for controllers and brokers");
            let most = descriptors.controllers_max.min(Semaphore::MAX_PERMITS as u32);
            broker.open_doors(controllers, Side::Controller, most);
        }
        if !clients.is_empty() {
            let bound: Vec<SocketAddr> = clients.iter().map(|(_, addr)| *addr).collect();
            let endpoints = listeners::told(&settings, &bound);
            let identity = Identity { meta, incarnation, endpoints, predecessor };
            let (rt, fences) = (broker.rt.clone(), broker.fences.clone());
            let (image, for_fetches) = (published.clone(), request_settings.clone());
            let checkpoints = broker.checkpoints.clone();
            let disk = (fences, space, stall);
            let lifecycle =
                Lifecycle::new(rt, &settings, identity, (handle, published, &replicas), disk, checkpoints);
            let cluster = Cluster {
                settings: Arc::new(settings.clone()),
                epoch: lifecycle.epoch(),
                image,
                request_settings: for_fetches,
            };
            let (me, shards) = (settings.node_id, broker.context.shards.clone());
            let way = |whose: &str| {
                let metadata = broker.context.metadata.clone();
                Way::new(broker.rt.clone(), me, metadata, &replicas, format!("broker-{me}-{whose}"))
            };
            let (to_alter, for_ids, of_damage) = (way("alterations"), way("producer-ids"), way("damage"));
            alter_partition::start(&broker.rt, me, lifecycle.epoch(), to_alter, shards.clone(), proposed);
            producer_id_manager::start(&broker.rt, me, lifecycle.epoch(), for_ids, asked);
            log_cleaner::start(&broker.rt, &settings, cluster.image.clone(), shards.clone(), damage);
            let fences = broker.fences.clone();
            replica_repair::start(&broker.rt, cluster.clone(), shards.clone(), fences, of_damage, damages);
            let (doubts, quotas) = (broker.context.doubts.clone(), broker.context.quotas.clone());
            fetcher::start(&broker.rt, cluster, shards, doubts, quotas, wanting);
            let others = replicas.voters.len() > 1 || !settings.roles.controller;
            // Health requests are served from here on; clients are served once the broker has joined the
            // cluster.
            broker.open_doors(clients, Side::Broker, connections_max);
            broker.join(lifecycle, others).await?;
            broker.context.open();
        }
        let epoch = *broker.epoch.load();
        broker.rt.observe(Event::Started { broker: settings.node_id, epoch });
        Ok(broker)
    }

    /// Registers with the controller and waits to be unfenced. `others` is whether the cluster has other
    /// nodes, so that a stop needs a controlled shutdown.
    async fn join(&mut self, mut lifecycle: Lifecycle<R>, others: bool) -> Result<(), StartError> {
        tokio::select! { biased;
            why = self.fences.fenced() => {
                self.distrusted().await;
                return Err(StartError::Metadata(format!("the data directory is fenced: {why:?}")));
            }
            joined = lifecycle.join() => joined.map_err(|error| StartError::Metadata(error.to_string()))?,
        }
        self.epoch = lifecycle.epoch();
        let (leaving, leave) = mpsc::channel(1);
        self.leaving = others.then(|| leaving.clone());
        self.rt.spawn_detached("lifecycle", async move {
            // Keeps the channel open, so that the lifecycle task runs even if no controlled shutdown can be
            // requested.
            let _leaving = leaving;
            lifecycle.run(leave).await;
        });
        Ok(())
    }

    /// Starts accepting connections on the listeners, at most `connections_max` in total.
    fn open_doors(&mut self, bound: Vec<(R::Listener, SocketAddr)>, side: Side, connections_max: u32) {
        let listeners = bound.into_iter().map(|(listener, _)| listener);
        self.doors.push(Doors::open(&self.rt, listeners, side, connections_max, &self.context, &self.cut));
    }

    /// The address of the first listener.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Waits until a log directory failure stops the broker.
    pub async fn stopped(&self) -> Stopped {
        let why = self.fences.fenced().await;
        self.distrusted().await;
        Stopped::Fenced(why)
    }

    /// Waits until the next start will treat the replicas as possibly incomplete, since a failed fsync may
    /// have lost data. The wait has a timeout because the disk may hang.
    async fn distrusted(&self) {
        tokio::select! { biased;
            () = self.checkpoints.distrusted() => {}
            () = self.rt.sleep_until(self.rt.now() + DISTRUST_MAX) => {}
        }
    }

    /// Shuts down cleanly: stops accepting requests, responds to those that took effect, then fsyncs and
    /// closes all logs.
    pub async fn stop(self) -> Stopped {
        self.leave().await;
        self.doors.iter().for_each(Doors::close);
        self.context.close();
        let doors = &self.doors;
        let gone = async {
            for door in doors {
                door.all_gone().await;
            }
        };
        tokio::select! { biased;
            () = gone => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_MAX) => {
                warn!("connections cut off");
                let _ = self.cut.set(());
                // Each connection ends at its next poll. After that no requests can arrive.
                for door in doors {
                    door.all_gone().await;
                }
            }
        }
        let mut closed = self.context.metadata.stop().await;
        tokio::select! { biased;
            () = self.context.metadata.stop_applying() => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_MAX) => {}
        }
        for shard in 0..self.context.shards.count() {
            let (done, stopped) = oneshot::channel();
            if self.context.shards.send(shard, Message::Stop(done)).await {
                // An error means that the shard has ended, which happens only after a log directory failure.
                closed &= stopped.await.unwrap_or(false);
            }
        }
        let closed = closed && !self.fences.is_fenced() && self.checkpoints.close(*self.epoch.load()).await;
        if self.fences.is_fenced() {
            self.distrusted().await;
            return Stopped::Fenced(self.fences.fenced().await);
        }
        if !closed {
            return Stopped::Unclean;
        }
        self.rt.observe(Event::Stopped { broker: self.context.settings.node_id });
        Stopped::Clean
    }

    /// Requests a controlled shutdown, which moves this broker's leaderships to other replicas.
    async fn leave(&self) {
        let Some(leaving) = &self.leaving else { return };
        let (leave, left) = oneshot::channel();
        let left = async { leaving.send(leave).await.is_ok() && left.await.is_ok() };
        tokio::select! { biased;
            _ = left => {}
            () = self.rt.sleep_until(self.rt.now() + LEAVE_MAX) => {
                warn!("the controller has not let this broker go: it stops all the same");
            }
        }
    }
}

/// A node's bound listeners: for clients on a broker, and for other nodes on a controller.
struct Listeners<L> {
    /// In the order of `listeners`.
    clients: Vec<(L, SocketAddr)>,
    /// One at most.
    controllers: Vec<(L, SocketAddr)>,
}

impl<L: Listener> Listeners<L> {
    fn none() -> Listeners<L> {
        Listeners { clients: Vec::new(), controllers: Vec::new() }
    }

    async fn bind<R: Runtime<Listener = L>>(
        rt: &R,
        settings: &BrokerSettings,
    ) -> Result<Listeners<L>, StartError> {
        if let Some(listener) = settings.roles.broker.then(|| listeners::hidden(settings)).flatten() {
            warn!(
                "other machines can't connect to {listener}: set advertised.listeners if there are brokers on any"
            );
        }
        let mut bound = Listeners::none();
        for listener in settings.listeners.iter().filter(|_| settings.roles.broker) {
            bound.clients.push(bind(rt, &listener.endpoint).await?);
        }
        for listener in settings.controller_listeners.iter().take(1).filter(|_| settings.roles.controller) {
            bound.controllers.push(bind(rt, &listener.endpoint).await?);
        }
        Ok(bound)
    }
}

async fn bind<R: Runtime>(rt: &R, endpoint: &Endpoint) -> Result<(R::Listener, SocketAddr), StartError> {
    let mut failed = StartError::Settings(format!("listeners: {endpoint} stands for no address"));
    for addr in listeners::to_bind(rt, endpoint).await.map_err(StartError::Settings)? {
        let listening = async {
            let listener = rt.listen(addr).await?;
            let addr = listener.local_addr()?;
            Ok((listener, addr))
        };
        match listening.await {
            Ok(bound) => return Ok(bound),
            Err(error) => failed = StartError::Listen { addr, error },
        }
    }
    Err(failed)
}

fn share_out(settings: &BrokerSettings, descriptors_max: u64) -> Descriptors {
    let has_quorum = settings.roles.controller && !settings.controller_listeners.is_empty();
    let descriptors = Descriptors::of(descriptors_max, settings.connections_max, has_quorum);
    if let Some(warning) = descriptors.warning(settings.connections_max) {
        warn!("{warning}");
    }
    descriptors
}

fn start_shards<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    checkpoints: &Checkpoints,
    fences: &Fences,
    others: &Others,
) -> Shards {
    let budget = Arc::new(Budget::new(settings.tail_cache_bytes));
    let start = |_| {
        let (sender, inbox) = mpsc::channel(INBOX_MAX);
        let tail = TailCache::new(budget.clone());
        let shard =
            Shard::new(rt.clone(), settings, tail, checkpoints.clone(), fences.clone(), others.clone());
        rt.spawn_detached("shard", shard.run(inbox));
        sender
    };
    Shards::new((0..settings.shards).map(start).collect())
}
