//! The order in which a node starts: checks, storage, metadata, coordinators, replication, and then clients.

use super::Broker;
use super::bound_listeners::{Listeners, with_ports};
use super::directories::open_all;
use super::metadata_tasks::MetadataTasks;
use super::request_tasks::RequestTasks;
use super::storage_tasks::{StorageTasks, shard_count};
use crate::cluster::auto_join::AutoJoin;
use crate::cluster::broker_lifecycle::Lifecycle;
use crate::cluster::controller_registration::ControllerRegistrar;
use crate::cluster::log_dirs::mover::MoversStop;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::handlers::ListenerType;
use crate::network::acceptor::{Acceptors, ConnectionPermits};
use crate::network::connection::Port;
use crate::network::http::HttpServer;
use crate::remote_log_manager;
use crate::remote_tier::RemoteTier;
use crate::security::logins::{LoginTasks, Logins};
use crate::startup_checks;
use crate::support::fd_budget::FdBudget;
use formatter::StartError;
use formatter::dir_survey::Surveyed;
use http::Frontend;
use kraft::Inspection;
use kraft::node_security::NodeSecurity;
use model::BrokerEpoch;
use model::config::BrokerSettings;
use model::time::Duration;
use runtime::{Event, Runtime};
use shard::remote_reads::RemoteReads;
use std::net::SocketAddr;
use std::sync::Arc;
use storage::log_dirs::DirHandles;
use sync::Snapshot;
use tokio::sync::{SetOnce, mpsc};
use tracing::{info, warn};

/// Interval between checks of whether a starting broker lacks a controller.
const CONTROLLER_CHECK_INTERVAL: Duration = Duration::from_millis(500);

/// What a broker gets from the program that runs it.
pub struct Host {
    /// The process's limit of file descriptors.
    pub descriptors_max: u64,
    /// Called if the start has to wait for other nodes, because there has been no active controller for
    /// longer than an election takes.
    pub lacks_controller: fn(),
    /// The web console. The broker serves it unless its settings disable it.
    pub console: Option<Arc<dyn Frontend>>,
}

impl<R: Runtime> Broker<R> {
    /// Starts a broker without the web console. It serves clients when this returns.
    ///
    /// The caller resolves `settings.shards`, which must not be 0, and supplies the process's file descriptor
    /// limit as `descriptors_max`.
    pub async fn start(
        rt: R,
        settings: BrokerSettings,
        descriptors_max: u64,
    ) -> Result<Broker<R>, StartError> {
        Broker::start_in(rt, settings, Host { descriptors_max, lacks_controller: || (), console: None }).await
    }

    /// Like [`Broker::start`], with all that a program can supply.
    pub async fn start_in(rt: R, settings: BrokerSettings, host: Host) -> Result<Broker<R>, StartError> {
        let Host { descriptors_max, lacks_controller, console } = host;
        let Checked { listeners, logins, login_tasks, security, inspection, others } =
            check(&rt, &settings).await?;
        let (directories, incarnation) = open_all(&rt, &settings, others).await?;
        let descriptors = allocate_descriptors(&settings, descriptors_max);
        let store = settings.store().expect("the settings were checked").filter(|_| settings.roles.broker);
        let tier = store.map(|store| Arc::new(RemoteTier::new(rt.clone(), store)));
        let reads = tier.clone().map(|tier| tier as Arc<dyn RemoteReads>);
        let (storage, from_shards) = StorageTasks::start(&rt, &settings, directories, &descriptors, reads);
        storage.complete_moves().await?;

        let (meta, DirHandles { checkpoints, space, boot, .. }) = (&incarnation.meta, &storage.dirs.metadata);
        let quorum = kraft::open(&rt, &settings, meta, &inspection, &security, checkpoints, space).await;
        let quorum = quorum.map_err(|error| StartError::Metadata(error.0))?;
        let (metadata, diagnostics, movers) =
            MetadataTasks::start(&rt, &settings, &incarnation, quorum, &storage);
        if let Some(boot) = boot.clone().filter(|_| !settings.roles.broker) {
            checkpoints.record_boot(boot, incarnation.id).await;
        }

        let startup = Startup { rt, settings, security, storage, metadata };
        let (producer_ids, id_requests) = ProducerIds::new();
        let tasks = startup.start_request_tasks(diagnostics, producer_ids, logins, login_tasks);
        startup.start_controller_registration();

        let Listeners { clients, http_only, controllers } = listeners;
        let (_, addr) = clients.iter().chain(&controllers).next().expect("every node has a listener");
        let over_limit =
            descriptors.over_limit_per_listener(clients.len() + http_only.len() + controllers.len());
        let permits = ConnectionPermits::new(descriptors.connections_max);
        let mut broker = startup.broker(*addr, tasks, permits.clone(), movers, console);
        if let Some((_, addr)) = controllers.first() {
            info!(%addr, "listening for controllers and brokers");
            let permits = ConnectionPermits::new(descriptors.controllers_max);
            broker.start_acceptors(
                with_ports(controllers, ListenerType::Controller).collect(),
                permits,
                over_limit,
            );
        }
        if !clients.is_empty() {
            let bound: Vec<SocketAddr> = clients.iter().map(|(_, addr)| *addr).collect();
            let lifecycle = startup.lifecycle(incarnation, &bound);
            startup.start_replication_tasks(&broker.context, lifecycle.epoch(), from_shards, id_requests);
            // Health requests are served from here on; clients are served once the broker has joined the
            // cluster.
            let ports = with_ports(clients, ListenerType::Broker).chain(http_only);
            broker.start_acceptors(ports.collect(), permits, over_limit);
            broker.join(lifecycle, lacks_controller).await?;
            broker.context.open();
            crate::inspection::sampler::start(&broker.rt, &broker.context);
            if let Some(tier) = tier {
                remote_log_manager::start(&broker.rt, broker.context.clone(), startup.security.clone(), tier);
            }
        }
        broker.rt.report(Event::Started { broker: startup.settings.node_id, epoch: *broker.epoch.load() });
        Ok(broker)
    }

    /// Registers with the controller and waits to be unfenced.
    async fn join(&mut self, mut lifecycle: Lifecycle<R>, lacks_controller: fn()) -> Result<(), StartError> {
        let has_other_nodes = self.context.may_have_other_controllers();
        let (rt, metadata) = (&self.rt, &self.context.metadata);
        let report = async {
            while !metadata.lacks_controller(rt.now()) {
                rt.sleep_until(rt.now() + CONTROLLER_CHECK_INTERVAL).await;
            }
            lacks_controller();
            std::future::pending().await
        };
        tokio::select! { biased;
            why = self.context.dirs.metadata.failure.wait() => {
                self.wait_marked_unclean().await;
                let refusal = self.context.dirs.refusal.get().map(|why| format!("cannot start: {why}"));
                let failed = || format!("the data directory has failed: {why:?}");
                return Err(StartError::Metadata(refusal.unwrap_or_else(failed)));
            }
            joined = lifecycle.join() => joined.map_err(|error| StartError::Metadata(error.to_string()))?,
            () = report => {}
        }
        self.epoch = lifecycle.epoch();
        let (leaving, leave) = mpsc::channel(1);
        self.leaving = has_other_nodes.then(|| leaving.clone());
        self.rt.spawn_detached("lifecycle", async move {
            // Keeps the channel open, so that the lifecycle task runs even if no controlled shutdown can be
            // requested.
            let _leaving = leaving;
            lifecycle.run(leave).await;
        });
        Ok(())
    }

    /// Starts accepting connections on the listeners, which share `permits`.
    fn start_acceptors(
        &mut self,
        listeners: Vec<(R::Listener, Port)>,
        permits: ConnectionPermits,
        over_limit: usize,
    ) {
        let Broker { rt, context, http, force_close, acceptors, .. } = self;
        acceptors.push(Acceptors::open(rt, listeners, permits, over_limit, context, http, force_close));
    }
}

/// What [`check`] has loaded and bound.
struct Checked<R: Runtime> {
    listeners: Listeners<R::Listener>,
    logins: Logins,
    login_tasks: LoginTasks,
    security: NodeSecurity,
    inspection: Inspection,
    /// The directories other than the metadata directory.
    others: Vec<Surveyed<R::Disk>>,
}

/// Runs every step that can reject the start, without a write to a log directory.
async fn check<R: Runtime>(rt: &R, settings: &BrokerSettings) -> Result<Checked<R>, StartError> {
    let mut rejected = startup_checks::invalid_settings(settings);
    rejected.extend(remote_log_manager::invalid_settings(rt, settings).await);
    let logins = Logins::load(rt, settings).await.map_err(|errors| rejected.extend(errors));
    let security =
        NodeSecurity::load(rt, settings).await.map_err(|why| rejected.push(why)).unwrap_or_default();
    let listeners = match rejected.is_empty() {
        true => Listeners::bind(rt, settings).await?,
        false => Listeners::none(),
    };
    let (inspection, others) = startup_checks::check(rt, settings, &security, rejected).await?;
    let (mut logins, login_tasks) = logins.expect("the check fails if a listener was rejected");
    logins.stored_credentials = inspection.credentials.clone();
    logins.node_users.extend(security.scram_users().map(str::to_owned));
    Ok(Checked { listeners, logins, login_tasks, security, inspection, others })
}

fn allocate_descriptors(settings: &BrokerSettings, descriptors_max: u64) -> FdBudget {
    let has_quorum = settings.roles.controller && !settings.controller_listeners.is_empty();
    let descriptors = FdBudget::new(descriptors_max, settings.connections_max, has_quorum)
        .with_shards(shard_count(settings));
    if let Some(warning) = descriptors.warning(settings.connections_max) {
        warn!("{warning}");
    }
    descriptors
}

/// A node whose storage and metadata tasks run. Its methods start the tasks that use them.
pub(super) struct Startup<R: Runtime> {
    pub rt: R,
    pub settings: BrokerSettings,
    pub security: NodeSecurity,
    pub storage: StorageTasks<R::Disk>,
    pub metadata: MetadataTasks,
}

impl<R: Runtime> Startup<R> {
    fn start_controller_registration(&self) {
        let MetadataTasks { handle, image, members, .. } = &self.metadata;
        let registrar =
            ControllerRegistrar::of(self.rt.clone(), &self.settings, handle.clone(), image.clone(), members);
        if let Some(registrar) = registrar {
            self.rt.spawn_detached("membership", registrar.run());
        }
        if let Some(auto_join) = AutoJoin::of(self.rt.clone(), &self.settings, handle.clone(), members) {
            self.rt.spawn_detached("auto-join", auto_join.run());
        }
    }

    /// The node before it accepts connections and registers.
    fn broker(
        &self,
        addr: SocketAddr,
        tasks: RequestTasks,
        permits: ConnectionPermits,
        movers: MoversStop,
        console: Option<Arc<dyn Frontend>>,
    ) -> Broker<R> {
        let RequestTasks { context, stop_transactions } = tasks;
        let force_close = Arc::new(SetOnce::new());
        let http =
            HttpServer::new(&self.rt, &context, self.security.clone(), permits, force_close.clone(), console);
        Broker {
            rt: self.rt.clone(),
            addr,
            epoch: Arc::new(Snapshot::new(BrokerEpoch(-1))),
            leaving: None,
            context,
            acceptors: Vec::new(),
            http: Arc::new(http),
            force_close,
            stop_transactions,
            movers,
        }
    }
}
