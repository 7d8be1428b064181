//! What every connection shares: settings, the published metadata, and the ways to the tasks that own state.
//!
//! Nothing here can be changed by a handler. The image is a snapshot, the rest are senders and bounds.

use crate::cluster::forwarding::Forwarder;
use crate::cluster::producer_id_manager::ProducerIds;
use crate::cluster::remote_offsets::Ends;
use crate::groups::Coordinators;
use crate::kraft;
use crate::kraft::Replicas;
use crate::quotas::Quotas;
use crate::replication::suspect_leaders::Doubts;
use crate::shard::handle::Shards;
use crate::support::client_pools::Pools;
use crate::support::decompression::DecompressionPool;
use crate::support::frame_pool::FrameMemory;
use crate::support::incidents::Incidents;
use crate::support::request_memory::{REQUEST_BYTES_MAX, RequestMemory};
use controller::ClusterImage;
use model::config::{BrokerSettings, RequestSettings};
use model::time::Duration;
use model::{Instant, Timestamp};
use runtime::{Disk, Loggers, Runtime};
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::{OwnedSemaphorePermit, Semaphore, SemaphorePermit, SetOnce};

/// Reads of segments at once: a fourth of the descriptors that are kept back.
const COLD_READS_MAX: usize = 64;

/// So long it may take to find out that this broker knows what was decided by now: its next question to the controllers may have to
/// wait for the one before, and each waits for news.
const CURRENT_WITHIN: Duration = Duration::from_millis(1500);
/// How often it is looked.
const LOOK_EVERY: Duration = Duration::from_millis(25);

/// So long a request may wait for what this broker has heard of and is not yet. A log takes some syncs to be opened.
const CATCH_UP_WITHIN: Duration = Duration::from_millis(300);

/// What every connection shares.
pub struct Context {
    /// The configuration.
    pub settings: BrokerSettings,
    /// Where partitions live.
    pub shards: Shards,
    /// Where metadata changes are asked for.
    pub metadata: kraft::Handle,
    /// Memory for frames that are still arriving.
    pub frames: FrameMemory,
    /// This replica of the metadata, and the voters.
    pub replicas: Replicas,
    /// The way to the active controller where that is another node.
    pub forwarder: Forwarder,
    /// Where ids for producers are asked for.
    pub producer_ids: ProducerIds,
    /// The coordinators of groups that are here.
    pub coordinators: Coordinators,
    /// Leaders that may be dead.
    pub doubts: Doubts,
    /// What clients have left of their quotas.
    pub quotas: Quotas,
    /// Where partitions end that are elsewhere.
    pub ends: Ends,
    image: Arc<Snapshot<ClusterImage>>,
    request_settings: Arc<Snapshot<RequestSettings>>,
    world: Box<dyn World>,
    /// When clients were let in.
    opened: SetOnce<Instant>,
    /// What requests hold until they have taken effect.
    pub request_memory: RequestMemory,
    /// Memory whose release depends on clients.
    pub pools: Pools,
    /// Stalled and evicted connections.
    pub incidents: Incidents,
    /// Places for reads of segments.
    pub cold_reads: ColdReads,
    /// Slots for decompressing large batches, and for recompressing any.
    pub decompression: DecompressionPool,
    /// Places for fetch sessions.
    fetch_sessions: Arc<Semaphore>,
    /// One turn, to tell of a client that does not speak Kafka's protocol: such clients come back at once.
    pub strangers: Arc<Semaphore>,
    /// Has no permits; closed when connections are to end. Not a `watch`: that wakes its waiters in an order drawn from
    /// a generator of tokio's own, which differs from process to process.
    closing: Semaphore,
}

/// The ways to the tasks that own state.
pub struct Ways {
    /// To partitions.
    pub shards: Shards,
    /// To the metadata.
    pub metadata: kraft::Handle,
    /// To the active controller where that is another node.
    pub forwarder: Forwarder,
    /// To ids for producers.
    pub producer_ids: ProducerIds,
    /// To the coordinators of groups.
    pub coordinators: Coordinators,
    /// From the fetchers: leaders that may be dead.
    pub doubts: Doubts,
    /// To the accounts of clients that have quotas.
    pub quotas: Quotas,
    /// To the ends of partitions that are elsewhere.
    pub ends: Ends,
}

impl Context {
    /// A context around the tasks that have been started.
    pub fn new(
        settings: BrokerSettings,
        ways: Ways,
        replicas: Replicas,
        image: Arc<Snapshot<ClusterImage>>,
        request_settings: Arc<Snapshot<RequestSettings>>,
        world: impl World,
    ) -> Context {
        let Ways { shards, metadata, forwarder, producer_ids, coordinators, doubts, quotas, ends } = ways;
        let bytes = settings.requests_bytes_max.unwrap_or(REQUEST_BYTES_MAX);
        let pools = Pools::new(&settings, bytes as usize);
        let frames = FrameMemory::new(pools.arriving.clone(), pools.arriving_large.clone());
        let world = Box::new(world);
        let fetch_sessions = Arc::new(Semaphore::new(settings.fetch_sessions_max as usize));
        Context {
            settings,
            shards,
            metadata,
            frames,
            replicas,
            forwarder,
            producer_ids,
            coordinators,
            doubts,
            quotas,
            ends,
            image,
            request_settings,
            opened: SetOnce::new(),
            world,
            request_memory: RequestMemory::new(bytes),
            pools,
            incidents: Incidents::default(),
            cold_reads: ColdReads::default(),
            decompression: DecompressionPool::default(),
            fetch_sessions,
            strangers: Arc::new(Semaphore::new(1)),
            closing: Semaphore::new(0),
        }
    }

    /// The cluster as of the last committed metadata record that this broker has applied.
    pub fn image(&self) -> Arc<ClusterImage> {
        self.image.load()
    }

    /// What requests go by of what that cluster says.
    pub fn request_settings(&self) -> RequestSettings {
        *self.request_settings.load()
    }

    /// Waits until this broker is what the controllers had decided at `since` that it is. False when that does not come soon: others
    /// may lead what it takes itself to lead.
    pub async fn is_current(&self, since: Instant) -> bool {
        let found_out = async {
            loop {
                let seen = self.metadata.look(|seen| {
                    let at = seen.quorum.current_at(seen.now);
                    (at, seen.controller.committed().end())
                });
                match seen.await {
                    Some((Some(at), end)) if at >= since => return self.metadata.applied(end).await,
                    Some(_) => self.sleep_until(self.now() + LOOK_EVERY).await,
                    None => return false,
                }
            }
        };
        // Nobody answers while there is no space to follow what is decided.
        tokio::select! { biased;
            is_current = found_out => is_current,
            () = self.sleep_until(self.now() + CURRENT_WITHIN) => false,
        }
    }

    /// Waits until this broker shows what its copy of the metadata log has by now, but not for long. Whoever has heard of a new topic
    /// from another broker may be here before it.
    pub async fn catch_up(&self) {
        let shown = async {
            let end = self.metadata.look(|seen| seen.quorum.log().end().0).await;
            if let Some(end) = end {
                self.metadata.applied(end).await;
            }
        };
        tokio::select! { biased;
            () = shown => {}
            () = self.sleep_until(self.now() + CATCH_UP_WITHIN) => {}
        }
    }

    /// The monotonic clock, for handlers that wait more than once.
    pub fn now(&self) -> Instant {
        self.world.now()
    }

    /// The wall clock, by which records are judged.
    pub fn wall(&self) -> Timestamp {
        self.world.wall()
    }

    /// Clients are let in from now on.
    pub fn open(&self) {
        let first = self.opened.set(self.now()).is_ok();
        assert!(first, "a broker opens once");
    }

    /// Whether clients are let in.
    pub fn is_open(&self) -> bool {
        self.opened.initialized()
    }

    /// Waits until clients are let in.
    pub async fn opened(&self) {
        self.opened.wait().await;
    }

    /// How long clients have been let in.
    pub fn uptime(&self) -> Duration {
        self.opened.get().map_or(Duration::ZERO, |opened| self.now().since(*opened))
    }

    /// Waits until `deadline`.
    pub async fn sleep_until(&self, deadline: Instant) {
        self.world.sleep_until(deadline).await;
    }

    /// How many bytes the disk has on which the data directory is, and how many of them are free; `u64::MAX` where that
    /// can't be told.
    pub async fn disk_bytes(&self) -> (u64, u64) {
        self.world.disk_bytes().await
    }

    /// The process's loggers, if it has any.
    pub fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        self.world.loggers()
    }

    /// Tells every connection to take no further request.
    pub fn close(&self) {
        self.closing.close();
    }

    /// Completes when connections are told to take no further request.
    pub async fn closing(&self) {
        let refused = self.closing.acquire().await.is_err();
        assert!(refused, "a semaphore without permits gave one");
    }

    /// A place for a fetch session, if there is one.
    pub fn fetch_session(&self) -> Option<OwnedSemaphorePermit> {
        self.fetch_sessions.clone().try_acquire_owned().ok()
    }
}

/// Segments that may be open at once to be read: each takes descriptors of the reserve.
pub struct ColdReads(Semaphore);

impl Default for ColdReads {
    fn default() -> ColdReads {
        ColdReads(Semaphore::new(COLD_READS_MAX))
    }
}

impl ColdReads {
    /// Waits until one more may be opened.
    pub async fn place(&self) -> SemaphorePermit<'_> {
        self.0.acquire().await.expect("nobody closes this semaphore")
    }
}

/// What handlers, which don't know the runtime, ask of it.
pub trait World: Send + Sync + 'static {
    /// The monotonic clock.
    fn now(&self) -> Instant;
    /// The wall clock.
    fn wall(&self) -> Timestamp;
    /// Completes at `deadline`.
    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Future<Output = ()> + Send + '_>>;
    /// As [`Context::disk_bytes`].
    fn disk_bytes(&self) -> Pin<Box<dyn Future<Output = (u64, u64)> + Send + '_>>;
    /// The process's loggers, if it has any.
    fn loggers(&self) -> Option<Arc<dyn Loggers>>;
}

/// The world of a runtime.
pub struct WorldOf<R>(pub R);

impl<R: Runtime> World for WorldOf<R> {
    fn now(&self) -> Instant {
        self.0.now()
    }

    fn wall(&self) -> Timestamp {
        Timestamp(self.0.wall_ms())
    }

    fn sleep_until(&self, deadline: Instant) -> Pin<Box<dyn Future<Output = ()> + Send + '_>> {
        Box::pin(self.0.sleep_until(deadline))
    }

    fn disk_bytes(&self) -> Pin<Box<dyn Future<Output = (u64, u64)> + Send + '_>> {
        Box::pin(async {
            let disk = self.0.disk();
            (disk.size().await.unwrap_or(u64::MAX), disk.free().await.unwrap_or(u64::MAX))
        })
    }

    fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        self.0.loggers()
    }
}
