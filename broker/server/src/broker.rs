//! Startup and shutdown of one broker process.

use crate::cluster::broker_lifecycle::{Identity, Leave, Lifecycle};
use crate::cluster::controller_channel::ControllerChannel;
use crate::cluster::controller_registration::ControllerRegistrar;
use crate::cluster::forwarding::Forwarder;
use crate::cluster::local_replicas::LocalReplicas;
use crate::cluster::metadata_publisher::MetadataPublisher;
use crate::cluster::producer_id_manager;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::cluster::remote_offsets::EndOffsetLookup;
use crate::context::{Context, RuntimeAdapter, TaskHandles};
use crate::diagnostics::Diagnostics;
use crate::error::StartError;
use crate::handlers::ListenerType;
use crate::handlers::write_markers;
use crate::kraft::committed_image;
use crate::network::acceptor::{Acceptors, ConnectionPermits};
use crate::network::connection::Port;
use crate::network::http::HttpServer;
use crate::network::listeners;
use crate::quotas::{Quotas, Windows};
use crate::registry::SchemaRegistry;
use crate::replication::fetcher::Cluster;
use crate::replication::suspect_leaders::SuspectLeaders;
use crate::replication::{alter_partition, fetcher, replica_repair};
use crate::security::logins::Logins;
use crate::shard::cleanup::log_cleaner;
use crate::shard::corruption::CorruptionReporter;
use crate::shard::fetch::tail_cache::TailCache;
use crate::shard::handle::Shards;
use crate::shard::messages::Message;
use crate::shard::outbox::{AssignmentSender, ProposalSender};
use crate::shard::{INBOX_MAX, Shard, ShardHandles};
use crate::share::Shares;
use crate::storage::checkpoints::Checkpoints;
use crate::storage::dir_failure::LogDirFailure;
use crate::storage::disk_space::DiskSpaceMonitor;
use crate::storage::disk_stall::{DiskStall, StallWatch};
use crate::storage::format::identify;
use crate::storage::journal::{DiskHealth, Journal};
use crate::support::fd_budget::FdBudget;
use crate::support::file_records::FileRangeLimit;
use crate::support::node_security::NodeSecurity;
use crate::transactions::{LocalMarkerWriter, TransactionManager};
use controller::ClusterImage;
use log::Directory;
use model::config::{BrokerSettings, Endpoint};
use model::time::Duration;
use model::{BrokerEpoch, Uuid};
use runtime::{Event, Listener, OfflineReason, Runtime};
use std::net::SocketAddr;
use std::sync::Arc;
use sync::{Budget, Snapshot};
use tokio::sync::{Notify, SetOnce, mpsc, oneshot};
use tracing::{info, warn};

/// Maximum wait, after a log directory failure, for the replicas to be marked as possibly incomplete.
const MARK_UNCLEAN_TIMEOUT: Duration = Duration::from_secs(2);
/// Maximum wait at shutdown for connections to send their pending responses.
const DRAIN_TIMEOUT: Duration = Duration::from_secs(5);

/// Maximum wait for the controller to approve a controlled shutdown, which moves this broker's leaderships.
const CONTROLLED_SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(10);

/// A running node: a broker, a controller, or both.
pub struct Broker<R: Runtime> {
    rt: R,
    addr: SocketAddr,
    /// Broker epoch of this incarnation; -1 on a controller-only node.
    epoch: Arc<Snapshot<BrokerEpoch>>,
    /// Sender of the controlled shutdown request. Set only on a broker whose cluster has other nodes.
    leaving: Option<mpsc::Sender<Leave>>,
    context: Arc<Context>,
    acceptors: Vec<Acceptors<R>>,
    http: Arc<HttpServer>,
    /// Set to close all connections at once.
    force_close: Arc<SetOnce<()>>,
    /// Stops the transaction coordinators.
    stop_transactions: Arc<Notify>,
    checkpoints: Checkpoints,
    journal: Journal,
    dir_failure: LogDirFailure,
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
    Fenced(OfflineReason),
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
        let mut rejected = crate::startup_checks::invalid_settings(&settings);
        let logins = Logins::load(&rt, &settings).await.map_err(|errors| rejected.extend(errors));
        let node_security =
            NodeSecurity::load(&rt, &settings).await.map_err(|why| rejected.push(why)).unwrap_or_default();
        let listeners = match rejected.is_empty() {
            true => Listeners::bind(&rt, &settings).await?,
            false => Listeners::none(),
        };
        let inspection = crate::startup_checks::check(&rt, &settings, &node_security, rejected).await?;
        let Listeners { clients, http_only, controllers } = listeners;
        let (mut logins, login_tasks) = logins.expect("the check fails if a listener was rejected");
        logins.stored_credentials = inspection.credentials.clone();
        let mut directory = Directory::open(rt.disk().clone()).await.map_err(StartError::Directory)?;
        let meta = identify(&rt, &mut directory, &settings).await?;
        let (incarnation, boot) = (Uuid::from_random_bits(rt.draw(), rt.draw()), rt.boot());
        let predecessor = directory.predecessor(boot.as_deref());
        let begun = directory.begin(boot.as_deref(), incarnation).await;
        begun.map_err(|error| StartError::Directory(error.into()))?;
        let descriptors = allocate_descriptors(&settings, descriptors_max);
        let dir_failure = LogDirFailure::new();
        let every = Duration::from_millis(settings.replication.high_watermark_every_ms);
        let first_journal_file = directory.journal().next_number();
        let checkpoints = Checkpoints::start(&rt, directory, dir_failure.clone(), every);
        let (assignment_sender, assignment_receiver) = AssignmentSender::new();
        let (proposals, proposed) = ProposalSender::new();
        let (space, stall) = (DiskSpaceMonitor::start(&rt), DiskStall::default());
        let (corruption, corruption_receiver) = CorruptionReporter::new();
        // An fsync is overdue when it takes longer than an in-sync follower may lag.
        let stall_watch =
            StallWatch::new(stall.clone(), Duration::from_millis(settings.replication.lag_ms_max));
        let health =
            DiskHealth { failure: dir_failure.clone(), space: space.clone(), stall: stall_watch.clone() };
        let journal = Journal::start(&rt, first_journal_file, settings.journal_bytes, health);
        let others = ShardHandles {
            assignments: assignment_sender,
            proposals,
            space: space.clone(),
            stall: stall_watch,
            journal: journal.clone(),
            file_ranges: FileRangeLimit::default(),
            open_files_max: descriptors.segment_files_per_shard(settings.shards),
            corruption: corruption.clone(),
        };
        let shards = start_shards(&rt, &settings, &checkpoints, &dir_failure, &others);
        let recovered =
            crate::kraft::open(&rt, &settings, &meta, &inspection, &node_security, &checkpoints).await;
        let recovered = recovered.map_err(|error| StartError::Metadata(error.0))?;
        let replicas = recovered.replicas.clone();
        let local_replicas = LocalReplicas::start(&rt, &settings, &shards, &checkpoints, &dir_failure);
        let diagnostics = Diagnostics::new(rt.clone(), local_replicas.traffic.totals.clone());
        let timeline = diagnostics.timeline.clone();
        let (committed, images) =
            committed_image::channel(ClusterImage::new(meta.cluster.clone()), timeline.clone());
        let mut publisher = MetadataPublisher::new(settings.node_id, local_replicas, images);
        let (published, request_settings) = (publisher.published(), publisher.request_settings());
        let (news, transaction_news) = (publisher.image_changed(), publisher.image_changed());
        let images = (published.clone(), publisher.image_changed());
        let registry = SchemaRegistry::new(&rt, &settings, (shards.clone(), node_security.clone()), images);
        let images = (published.clone(), publisher.image_changed());
        let shares = Shares::new(&rt, (shards.clone(), node_security.clone()), images);
        let (handle, controller_tasks) =
            recovered.start(&rt, &settings, committed, &checkpoints, &dir_failure);
        rt.spawn_detached("applier", publisher.run());
        controller_tasks.start(&rt, &settings);
        if !settings.roles.broker
            && let Some(boot) = boot
        {
            checkpoints.record_registration(boot, incarnation, None).await;
        }
        let (ids, id_requests) = ProducerIds::new();
        let (calendar, image) = (checkpoints.retention_clock(), published.clone());
        let coordinators =
            crate::groups::start(&rt, &settings, calendar, shards.clone(), image, news, timeline);
        let transactions =
            TransactionManager::new(published.clone(), transaction_news, ids.clone(), node_security.clone());
        let windows = Windows {
            clients: Duration::from_secs(settings.quota_window_seconds),
            replicas: Duration::from_secs(settings.throttle_window_seconds),
        };
        let ways = TaskHandles {
            shards,
            coordinators,
            transactions: transactions.coordinators(),
            add_partitions: transactions.start_client(&rt, &settings),
            metadata: handle.clone(),
            forwarder: Forwarder::start(&rt, &replicas, &handle),
            producer_ids: ids,
            registry,
            shares,
            diagnostics,
            suspect_leaders: SuspectLeaders::default(),
            quotas: Quotas::start(&rt, windows),
            remote_offsets: EndOffsetLookup::start(&rt, &settings, node_security.clone(), published.clone()),
        };
        let context = Arc::new(Context::new(
            settings.clone(),
            ways,
            replicas.clone(),
            published.clone(),
            request_settings.clone(),
            logins,
            RuntimeAdapter(rt.clone()),
        ));
        login_tasks.start(&rt, published.clone(), node_security.clone());
        let stop_transactions = transactions.start(
            &rt,
            &settings,
            calendar,
            context.shards.clone(),
            local_marker_writer(&context),
        );
        let membership =
            ControllerRegistrar::of(rt.clone(), &settings, handle.clone(), published.clone(), &replicas);
        if let Some(membership) = membership {
            rt.spawn_detached("membership", membership.run());
        }
        let (permits, force_close) =
            (ConnectionPermits::new(descriptors.connections_max), Arc::new(SetOnce::new()));
        let http =
            HttpServer::new(&rt, &context, node_security.clone(), permits.clone(), force_close.clone());
        let mut broker = Broker {
            rt,
            addr: clients.iter().chain(&controllers).next().expect("every node has at least one listener").1,
            epoch: Arc::new(Snapshot::new(BrokerEpoch(-1))),
            leaving: None,
            context,
            acceptors: Vec::new(),
            http: Arc::new(http),
            force_close,
            stop_transactions,
            checkpoints,
            journal,
            dir_failure,
        };
        if !controllers.is_empty() {
            info!(addr = %controllers[0].1, "listening for controllers and brokers");
            let permits = ConnectionPermits::new(descriptors.controllers_max);
            broker.start_acceptors(with_ports(controllers, ListenerType::Controller).collect(), permits);
        }
        if !clients.is_empty() {
            let bound: Vec<SocketAddr> = clients.iter().map(|(_, addr)| *addr).collect();
            let endpoints = listeners::advertised_endpoints(&settings, &bound);
            let identity = Identity { meta, incarnation, endpoints, predecessor };
            let (rt, dir_failure) = (broker.rt.clone(), broker.dir_failure.clone());
            let (image, for_fetches) = (published.clone(), request_settings.clone());
            let checkpoints = broker.checkpoints.clone();
            let disk = (dir_failure, space, stall);
            let lifecycle =
                Lifecycle::new(rt, &settings, identity, (handle, published, &replicas), disk, checkpoints);
            let cluster = Cluster {
                settings: Arc::new(settings.clone()),
                security: node_security.clone(),
                epoch: lifecycle.epoch(),
                image,
                request_settings: for_fetches,
            };
            let (me, shards) = (settings.node_id, broker.context.shards.clone());
            let channel = |purpose: &str| {
                let metadata = broker.context.metadata.clone();
                ControllerChannel::new(
                    broker.rt.clone(),
                    me,
                    metadata,
                    &replicas,
                    format!("broker-{me}-{purpose}"),
                )
            };
            let (to_alter, for_ids, for_repair) =
                (channel("alterations"), channel("producer-ids"), channel("damage"));
            alter_partition::start(&broker.rt, me, lifecycle.epoch(), to_alter, shards.clone(), proposed);
            producer_id_manager::start(&broker.rt, me, lifecycle.epoch(), for_ids, id_requests);
            let context = broker.context.clone();
            let all_in_sync_at: log_cleaner::AllInSyncAt =
                Box::new(move |key| Box::pin(context.clone().all_in_sync_at(key)));
            log_cleaner::start(
                &broker.rt,
                &settings,
                cluster.image.clone(),
                shards.clone(),
                corruption,
                all_in_sync_at,
            );
            let dir_failure = broker.dir_failure.clone();
            replica_repair::start(
                &broker.rt,
                cluster.clone(),
                shards.clone(),
                dir_failure,
                for_repair,
                corruption_receiver,
            );
            let (suspect_leaders, quotas) =
                (broker.context.suspect_leaders.clone(), broker.context.quotas.clone());
            fetcher::start(&broker.rt, cluster, shards, suspect_leaders, quotas, assignment_receiver);
            let others =
                settings.other_controllers().next().is_some() || replicas.controllers.load().are_dynamic();
            // Health requests are served from here on; clients are served once the broker has joined the
            // cluster.
            broker.start_acceptors(
                with_ports(clients, ListenerType::Broker).chain(http_only).collect(),
                permits,
            );
            broker.join(lifecycle, others).await?;
            broker.context.open();
            crate::inspection::sampler::start(&broker.rt, &broker.context);
        }
        let epoch = *broker.epoch.load();
        broker.rt.observe(Event::Started { broker: settings.node_id, epoch });
        Ok(broker)
    }

    /// Registers with the controller and waits to be unfenced. `others` is whether the cluster has other
    /// nodes, so that a stop needs a controlled shutdown.
    async fn join(&mut self, mut lifecycle: Lifecycle<R>, others: bool) -> Result<(), StartError> {
        tokio::select! { biased;
            why = self.dir_failure.wait() => {
                self.wait_marked_unclean().await;
                return Err(StartError::Metadata(format!("the data directory has failed: {why:?}")));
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

    /// Starts accepting connections on the listeners, which share `permits`.
    fn start_acceptors(&mut self, listeners: Vec<(R::Listener, Port)>, permits: ConnectionPermits) {
        let shared = (&self.context, &self.http);
        self.acceptors.push(Acceptors::open(&self.rt, listeners, permits, shared, &self.force_close));
    }

    /// The address of the first listener.
    pub fn addr(&self) -> SocketAddr {
        self.addr
    }

    /// Waits until a log directory failure stops the broker.
    pub async fn stopped(&self) -> Stopped {
        let why = self.dir_failure.wait().await;
        self.wait_marked_unclean().await;
        Stopped::Fenced(why)
    }

    /// Waits until the next start will treat the replicas as possibly incomplete, since a failed fsync may
    /// have lost data. The wait has a timeout because the disk may hang.
    async fn wait_marked_unclean(&self) {
        tokio::select! { biased;
            () = self.checkpoints.marked_unclean() => {}
            () = self.rt.sleep_until(self.rt.now() + MARK_UNCLEAN_TIMEOUT) => {}
        }
    }

    /// Shuts down cleanly: stops accepting requests, responds to those that took effect, then fsyncs and
    /// closes all logs.
    pub async fn stop(self) -> Stopped {
        self.controlled_shutdown().await;
        self.acceptors.iter().for_each(Acceptors::close);
        self.http.stop().await;
        self.context.close();
        let acceptors = &self.acceptors;
        let drained = async {
            for acceptor in acceptors {
                acceptor.wait_until_drained().await;
            }
        };
        tokio::select! { biased;
            () = drained => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_TIMEOUT) => {
                warn!("closing the remaining connections: they did not drain in time");
                let _ = self.force_close.set(());
                // Each connection ends at its next poll. After that no requests can arrive.
                for acceptor in acceptors {
                    acceptor.wait_until_drained().await;
                }
            }
        }
        // The next coordinator writes the markers that are still missing.
        self.stop_transactions.notify_one();
        self.context.shares.stop();
        let mut closed = self.context.metadata.stop().await;
        tokio::select! { biased;
            () = self.context.metadata.stop_applying() => {}
            () = self.rt.sleep_until(self.rt.now() + DRAIN_TIMEOUT) => {}
        }
        for shard in 0..self.context.shards.count() {
            let (done, stopped) = oneshot::channel();
            if self.context.shards.send(shard, Message::Stop(done)).await {
                // An error means that the shard has ended, which happens only after a log directory failure.
                closed &= stopped.await.unwrap_or(false);
            }
        }
        let closed = closed && self.journal.close().await && self.checkpoints.close(*self.epoch.load()).await;
        if self.dir_failure.has_failed() {
            self.wait_marked_unclean().await;
            return Stopped::Fenced(self.dir_failure.wait().await);
        }
        if !closed {
            return Stopped::Unclean;
        }
        self.rt.observe(Event::Stopped { broker: self.context.settings.node_id });
        Stopped::Clean
    }

    /// Requests a controlled shutdown, which moves this broker's leaderships to other replicas.
    async fn controlled_shutdown(&self) {
        let Some(leaving) = &self.leaving else { return };
        let (leave, left) = oneshot::channel();
        let left = async { leaving.send(leave).await.is_ok() && left.await.is_ok() };
        tokio::select! { biased;
            _ = left => {}
            () = self.rt.sleep_until(self.rt.now() + CONTROLLED_SHUTDOWN_TIMEOUT) => {
                warn!("controlled shutdown timed out; stopping anyway");
            }
        }
    }
}

/// A node's bound listeners: for clients on a broker, and for other nodes on a controller.
struct Listeners<L> {
    /// In the order of `listeners`.
    clients: Vec<(L, SocketAddr)>,
    /// The ports of `tidemark.http.listeners`.
    http_only: Vec<(L, Port)>,
    /// One at most.
    controllers: Vec<(L, SocketAddr)>,
}

impl<L: Listener> Listeners<L> {
    fn none() -> Listeners<L> {
        Listeners { clients: Vec::new(), http_only: Vec::new(), controllers: Vec::new() }
    }

    async fn bind<R: Runtime<Listener = L>>(
        rt: &R,
        settings: &BrokerSettings,
    ) -> Result<Listeners<L>, StartError> {
        if let Some(listener) =
            settings.roles.broker.then(|| listeners::unreachable_loopback_listener(settings)).flatten()
        {
            warn!(
                "other machines can't connect to {listener}: set advertised.listeners if there are brokers on any"
            );
        }
        let mut bound = Listeners::none();
        for listener in settings.listeners.iter().filter(|_| settings.roles.broker) {
            bound.clients.push(bind(rt, &listener.endpoint).await?);
        }
        for extra in settings.http().listeners {
            let listener = settings.listeners.iter().position(|listener| listener.name == extra.name);
            let listener = listener.expect("the settings name a broker listener");
            let (socket, addr) = bind(rt, &extra.endpoint).await?;
            info!(%addr, listener = extra.name, "listening for HTTP");
            bound
                .http_only
                .push((socket, Port { listener_type: ListenerType::Broker, listener, is_http_only: true }));
        }
        for listener in settings.controller_listeners.iter().take(1).filter(|_| settings.roles.controller) {
            bound.controllers.push(bind(rt, &listener.endpoint).await?);
        }
        Ok(bound)
    }
}

/// The Kafka listeners of one type, in the order of their settings.
fn with_ports<L>(
    bound: Vec<(L, SocketAddr)>,
    listener_type: ListenerType,
) -> impl Iterator<Item = (L, Port)> {
    let port = move |listener| Port { listener_type, listener, is_http_only: false };
    bound.into_iter().enumerate().map(move |(at, (socket, _))| (socket, port(at)))
}

async fn bind<R: Runtime>(rt: &R, endpoint: &Endpoint) -> Result<(R::Listener, SocketAddr), StartError> {
    let mut failed = StartError::Settings(format!("listeners: {endpoint} resolves to no address"));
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

/// Lets the transaction coordinators call this broker's WriteTxnMarkers handler.
fn local_marker_writer(context: &Arc<Context>) -> LocalMarkerWriter {
    let context = context.clone();
    Box::new(move |request| {
        let context = context.clone();
        Box::pin(async move { write_markers(&context, request).await })
    })
}

fn allocate_descriptors(settings: &BrokerSettings, descriptors_max: u64) -> FdBudget {
    let has_quorum = settings.roles.controller && !settings.controller_listeners.is_empty();
    let descriptors = FdBudget::new(descriptors_max, settings.connections_max, has_quorum);
    if let Some(warning) = descriptors.warning(settings.connections_max) {
        warn!("{warning}");
    }
    descriptors
}

fn start_shards<R: Runtime>(
    rt: &R,
    settings: &BrokerSettings,
    checkpoints: &Checkpoints,
    dir_failure: &LogDirFailure,
    others: &ShardHandles,
) -> Shards {
    let budget = Arc::new(Budget::new(settings.tail_cache_bytes));
    let start = |_| {
        let (sender, inbox) = mpsc::channel(INBOX_MAX);
        let tail = TailCache::new(budget.clone());
        let shard =
            Shard::new(rt.clone(), settings, tail, checkpoints.clone(), dir_failure.clone(), others.clone());
        rt.spawn_detached("shard", shard.run(inbox));
        sender
    };
    Shards::new((0..settings.shards).map(start).collect())
}
