//! The state that all connections share: settings, the published metadata image, and handles to the tasks
//! that own state.
//!
//! Handlers cannot modify any of it. The image is a snapshot; the rest are channel senders and limits.

use crate::cluster::forwarding::Forwarder;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::cluster::remote_offsets::EndOffsetLookup;
use crate::diagnostics::Diagnostics;
use crate::groups::Coordinators;
use crate::quotas::Quotas;
use crate::registry::{Caller, SchemaRegistry};
use crate::replication::suspect_leaders::SuspectLeaders;
use crate::security::logins::Logins;
use crate::security::{Access, Audit, Authorizer};
use crate::share::Shares;
use crate::support::client_pools::Pools;
use crate::support::decompression::DecompressionPool;
use crate::support::frame_pool::FrameMemory;
use crate::support::incidents::Incidents;
use crate::support::request_memory::{REQUEST_BYTES_MAX, RequestMemory};
use crate::telemetry::ClientTelemetry;
use crate::transactions::{AddPartitionsClient, TransactionCoordinators};
use controller::ClusterImage;
use http::BoxFuture;
use inspection::ClusterQuery;
use kraft::QuorumMembers;
use model::config::{BrokerSettings, RequestSettings};
use model::time::Duration;
use model::{Instant, PartitionKey, Timestamp};
use runtime::{DiskMetrics, Event, Loggers, Process, Runtime};
use shard::handle::Shards;
use shard::remote_reads::RemoteReads;
use std::collections::BTreeMap;
use std::future::Future;
use std::pin::Pin;
use std::sync::{Arc, Weak};
use storage::log_dirs::LogDirs;
use sync::{Locked, Snapshot};
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, SetOnce};

/// Maximum concurrent segment reads: a quarter of the reserved file descriptors.
const COLD_READS_MAX: usize = 64;

/// Timeout for confirming that this broker's metadata is current. Its next fetch from the controllers may
/// have to wait for the previous one, and each fetch is a long poll of 500 ms. The rest is for five round
/// trips between regions: one for each fetch, and three for a SASL reauthentication.
const METADATA_CURRENT_TIMEOUT: Duration = Duration::from_secs(2);
/// Interval between checks of whether the metadata is current.
const POLL_INTERVAL: Duration = Duration::from_millis(25);

/// Maximum time a request waits for this broker to apply metadata that it has already fetched. Opening a new
/// log takes several fsyncs.
const METADATA_CATCH_UP_TIMEOUT: Duration = Duration::from_millis(300);

/// The state that all connections share.
pub struct Context {
    /// The configuration.
    pub settings: BrokerSettings,
    /// The shards, which own the partitions.
    pub shards: Shards,
    /// The log directories.
    pub dirs: Arc<LogDirs>,
    /// The handle for metadata queries and changes.
    pub metadata: kraft::Handle,
    /// Memory for frames that are still arriving.
    pub frames: FrameMemory,
    /// This node's replica of the metadata log, and the voters.
    pub replicas: QuorumMembers,
    /// Forwards requests to the active controller when that is another node.
    pub forwarder: Forwarder,
    /// The source of producer IDs.
    pub producer_ids: ProducerIds,
    /// The group coordinators on this broker.
    pub coordinators: Coordinators,
    /// The transaction coordinators on this broker.
    pub transactions: TransactionCoordinators,
    /// Asks the transaction coordinator on any broker to verify or add partitions.
    pub add_partitions: AddPartitionsClient,
    /// Leaders that are suspected to have failed.
    pub suspect_leaders: SuspectLeaders,
    /// The clients' quota balances.
    pub quotas: Quotas,
    /// The high watermarks of partitions on other brokers.
    pub remote_offsets: EndOffsetLookup,
    /// The schema registry.
    pub registry: SchemaRegistry,
    /// Share sessions, share-partitions and share coordinators.
    pub shares: Shares,
    /// What this node records for the console.
    pub diagnostics: Diagnostics,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn RemoteReads>>,
    /// The metrics that clients push.
    pub telemetry: ClientTelemetry,
    /// Set before the listeners accept connections. The HTTP server owns it.
    pub cluster_queries: SetOnce<Weak<dyn ClusterQueries>>,
    image: Arc<Snapshot<ClusterImage>>,
    request_settings: Arc<Snapshot<RequestSettings>>,
    /// The secured listeners, and what their logins share.
    pub logins: Logins,
    /// Decides what clients may do.
    pub authorizer: Authorizer,
    /// The log of denials and logins.
    pub audit: Arc<Audit>,
    runtime: Arc<dyn DynRuntime>,
    /// The time at which the broker began to serve clients.
    opened: SetOnce<Instant>,
    /// Memory that requests hold until they have been applied.
    pub request_memory: RequestMemory,
    /// Memory whose release depends on clients.
    pub pools: Pools,
    /// Stalled and evicted connections.
    pub incidents: Incidents,
    /// Permits for segment reads.
    pub cold_reads: ColdReads,
    /// Slots for decompressing large batches, and for recompressing any.
    pub decompression: DecompressionPool,
    /// Fetch session slots.
    fetch_sessions: Arc<Semaphore>,
    /// A single permit that rate-limits the log message about invalid requests, because such clients
    /// reconnect immediately.
    pub invalid_request_log_permit: Arc<Semaphore>,
    /// When to warn again that an internal topic cannot be created. Size limit: the internal topics.
    pub creation_warnings: Locked<BTreeMap<String, Instant>>,
    /// Has no permits, and is closed when connections must end. A `watch` channel would not be deterministic:
    /// it wakes its receivers in an order that tokio's own random generator chooses.
    closing: Semaphore,
}

/// Collects the results of clients' queries from all nodes.
pub trait ClusterQueries: Send + Sync {
    /// The result as JSON. The caller has Describe on the cluster.
    fn run(&self, caller: Caller, access: Access, query: ClusterQuery) -> BoxFuture<'_, Vec<u8>>;
}

/// Handles to the tasks that own state.
pub struct TaskHandles {
    /// The shards, which own the partitions.
    pub shards: Shards,
    /// The log directories.
    pub dirs: Arc<LogDirs>,
    /// The metadata task.
    pub metadata: kraft::Handle,
    /// Forwards requests to the active controller when that is another node.
    pub forwarder: Forwarder,
    /// The source of producer IDs.
    pub producer_ids: ProducerIds,
    /// The group coordinators.
    pub coordinators: Coordinators,
    /// The transaction coordinators on this broker.
    pub transactions: TransactionCoordinators,
    /// Asks the transaction coordinator on any broker to verify or add partitions.
    pub add_partitions: AddPartitionsClient,
    /// Leaders that the replica fetchers suspect to have failed.
    pub suspect_leaders: SuspectLeaders,
    /// The clients' quota balances.
    pub quotas: Quotas,
    /// The high watermarks of partitions on other brokers.
    pub remote_offsets: EndOffsetLookup,
    /// The schema registry.
    pub registry: SchemaRegistry,
    /// Share sessions, share-partitions and share coordinators.
    pub shares: Shares,
    /// What this node records for the console.
    pub diagnostics: Diagnostics,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn RemoteReads>>,
}

/// The number of replicas without an open log, by role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnopenedCounts {
    pub leaders: usize,
    pub followers: usize,
}

impl Context {
    /// Counts the replicas without an open log. The shards open a new partition before it is published, so
    /// only those of the image count.
    pub fn unopened(&self) -> UnopenedCounts {
        let (image, mut counts) = (self.image(), UnopenedCounts::default());
        for partition in self.dirs.unopened().filter_map(|key| image.partition(key)) {
            let leads = partition.leader == Some(self.settings.node_id);
            *if leads { &mut counts.leaders } else { &mut counts.followers } += 1;
        }
        counts
    }

    /// Creates the context from the handles of the started tasks.
    pub fn new(
        settings: BrokerSettings,
        handles: TaskHandles,
        replicas: QuorumMembers,
        image: Arc<Snapshot<ClusterImage>>,
        request_settings: Arc<Snapshot<RequestSettings>>,
        logins: Logins,
        runtime: impl DynRuntime,
    ) -> Context {
        let bytes = settings.requests_bytes_max.unwrap_or(REQUEST_BYTES_MAX);
        let pools = Pools::new(&settings, bytes as usize);
        let frames = FrameMemory::new(pools.arriving.clone(), pools.arriving_large.clone());
        let runtime = Arc::new(runtime);
        let (clock, observer) = (runtime.clone(), runtime.clone());
        let audit = Arc::new(Audit::new(move || clock.now(), move |event| observer.report(event)));
        let security_image = handles.metadata.security_image().clone();
        let authorizer = Authorizer::of_node(&settings, security_image, audit.clone());
        let fetch_sessions = Arc::new(Semaphore::new(settings.fetch_sessions_max as usize));
        Context {
            telemetry: ClientTelemetry::new(settings.telemetry_bytes_max()),
            cluster_queries: SetOnce::new(),
            settings,
            shards: handles.shards,
            dirs: handles.dirs,
            metadata: handles.metadata,
            frames,
            replicas,
            forwarder: handles.forwarder,
            producer_ids: handles.producer_ids,
            coordinators: handles.coordinators,
            transactions: handles.transactions,
            add_partitions: handles.add_partitions,
            suspect_leaders: handles.suspect_leaders,
            quotas: handles.quotas,
            remote_offsets: handles.remote_offsets,
            registry: handles.registry,
            shares: handles.shares,
            diagnostics: handles.diagnostics,
            remote: handles.remote,
            image,
            request_settings,
            logins,
            authorizer,
            audit,
            opened: SetOnce::new(),
            runtime,
            request_memory: RequestMemory::new(bytes),
            pools,
            incidents: Incidents::default(),
            cold_reads: ColdReads::default(),
            decompression: DecompressionPool::default(),
            fetch_sessions,
            invalid_request_log_permit: Arc::new(Semaphore::new(1)),
            creation_warnings: Locked::new(BTreeMap::new()),
            closing: Semaphore::new(0),
        }
    }

    /// The cluster as of the last committed metadata record that this broker has applied.
    pub fn image(&self) -> Arc<ClusterImage> {
        self.image.load()
    }

    /// The dynamic settings that request handlers use, resolved from the current image.
    pub fn request_settings(&self) -> RequestSettings {
        *self.request_settings.load()
    }

    /// Waits until this broker has applied all metadata that the controllers had committed at `since`.
    /// Returns false on timeout: other brokers may then lead partitions that this broker believes it leads.
    pub async fn is_current(&self, since: Instant) -> bool {
        let confirmed = async {
            loop {
                let seen = self.metadata.read(|seen| {
                    let at = seen.quorum.current_at(seen.now);
                    (at, seen.controller.committed().end())
                });
                match seen.await {
                    Some((Some(at), end)) if at >= since => return self.metadata.applied(end).await,
                    Some(_) => self.sleep_until(self.now() + POLL_INTERVAL).await,
                    None => return false,
                }
            }
        };
        // The metadata task does not respond while the disk is too full to replicate the metadata log.
        tokio::select! { biased;
            is_current = confirmed => is_current,
            () = self.sleep_until(self.now() + METADATA_CURRENT_TIMEOUT) => false,
        }
    }

    /// Whether another node is a controller, or can become one.
    pub fn may_have_other_controllers(&self) -> bool {
        self.settings.other_controllers().next().is_some() || self.replicas.controllers.load().are_dynamic()
    }

    /// A time at which the controllers had all replicas of a partition in its ISR. Returns `None` if this
    /// broker's metadata has a replica outside the ISR, or if its age is unknown.
    pub async fn all_in_sync_at(self: Arc<Self>, key: PartitionKey) -> Option<Instant> {
        let replicas_if_in_sync = move |image: &ClusterImage| {
            let partition = image.topic(key.topic)?.partitions.get(&key.index)?;
            (partition.isr.len() == partition.replicas.len()).then_some(partition.replicas.len())
        };
        if replicas_if_in_sync(&self.image())? == 1 {
            return Some(self.now());
        }
        let at = self.metadata.read(move |seen| {
            replicas_if_in_sync(seen.controller.committed()).and(seen.quorum.current_at(seen.now))
        });
        // The metadata task does not respond while the disk is full, which is when compaction must go on.
        tokio::select! { biased;
            at = at => at.flatten(),
            () = self.sleep_until(self.now() + METADATA_CURRENT_TIMEOUT) => None,
        }
    }

    /// Waits briefly until this broker has applied everything in its copy of the metadata log. A client may
    /// learn of a new topic from another broker before this broker has applied it.
    pub async fn catch_up(&self) {
        let applied = async {
            let end = self.metadata.read(|seen| seen.quorum.log().end().0).await;
            if let Some(end) = end {
                self.metadata.applied(end).await;
            }
        };
        tokio::select! { biased;
            () = applied => {}
            () = self.sleep_until(self.now() + METADATA_CATCH_UP_TIMEOUT) => {}
        }
    }

    /// The monotonic clock, for handlers that wait more than once.
    pub fn now(&self) -> Instant {
        self.runtime.now()
    }

    /// The wall clock, against which record timestamps are validated.
    pub fn wall(&self) -> Timestamp {
        self.runtime.wall()
    }

    /// Starts serving clients.
    pub fn open(&self) {
        let first = self.opened.set(self.now()).is_ok();
        assert!(first, "a broker opens once");
    }

    /// Whether the broker serves clients.
    pub fn is_open(&self) -> bool {
        self.opened.initialized()
    }

    /// Waits until the broker serves clients.
    pub async fn opened(&self) {
        self.opened.wait().await;
    }

    /// How long the broker has been serving clients.
    pub fn uptime(&self) -> Duration {
        self.opened.get().map_or(Duration::ZERO, |opened| self.now().since(*opened))
    }

    /// Waits until `deadline`.
    pub async fn sleep_until(&self, deadline: Instant) {
        self.runtime.sleep_until(deadline).await;
    }

    /// The process's disk I/O, if the runtime measures it.
    pub fn disk_metrics(&self) -> Option<DiskMetrics> {
        self.runtime.disk_metrics()
    }

    /// The process's resource usage, if the runtime measures it.
    pub fn process(&self) -> Option<Process> {
        self.runtime.process()
    }

    /// A random value.
    pub fn draw(&self) -> u64 {
        self.runtime.draw()
    }

    /// The process's loggers, if it has any.
    pub fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        self.runtime.loggers()
    }

    /// Makes every connection stop reading requests.
    pub fn close(&self) {
        self.closing.close();
    }

    /// Completes when connections must stop reading requests.
    pub async fn closing(&self) {
        let is_closed = self.closing.acquire().await.is_err();
        assert!(is_closed, "a semaphore without permits gave one");
    }

    /// Takes a fetch session slot, if one is free.
    pub fn fetch_session(&self) -> Option<OwnedSemaphorePermit> {
        self.fetch_sessions.clone().try_acquire_owned().ok()
    }
}

/// Limits the segments that are open for reading at once, since each uses reserved file descriptors.
pub struct ColdReads(Semaphore);

impl Default for ColdReads {
    fn default() -> ColdReads {
        ColdReads(Semaphore::new(COLD_READS_MAX))
    }
}

impl ColdReads {
    /// Waits for a permit to open one more segment.
    pub async fn acquire(&self) -> SemaphorePermit<'_> {
        self.0.acquire().await.expect("the semaphore is never closed")
    }
}

/// An object-safe subset of the runtime, for handlers, which are not generic over it.
pub trait DynRuntime: Send + Sync + 'static {
    /// The monotonic clock.
    fn now(&self) -> Instant;
    /// The wall clock.
    fn wall(&self) -> Timestamp;
    /// Reports an event.
    fn report(&self, event: Event);
    /// Completes at `deadline`.
    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;
    /// As [`Context::disk_metrics`].
    fn disk_metrics(&self) -> Option<DiskMetrics>;
    /// As [`Context::process`].
    fn process(&self) -> Option<Process>;
    /// A random value.
    fn draw(&self) -> u64;
    /// The process's loggers, if it has any.
    fn loggers(&self) -> Option<Arc<dyn Loggers>>;
}

/// Implements [`DynRuntime`] for a runtime.
pub struct RuntimeAdapter<R>(pub R);

impl<R: Runtime> DynRuntime for RuntimeAdapter<R> {
    fn now(&self) -> Instant {
        self.0.now()
    }

    fn wall(&self) -> Timestamp {
        Timestamp(self.0.wall_ms())
    }

    fn report(&self, event: Event) {
        self.0.report(event);
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.0.sleep_until(deadline))
    }

    fn disk_metrics(&self) -> Option<DiskMetrics> {
        self.0.disk_metrics()
    }

    fn process(&self) -> Option<Process> {
        self.0.figures().process
    }

    fn draw(&self) -> u64 {
        self.0.draw()
    }

    fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        self.0.loggers()
    }
}
