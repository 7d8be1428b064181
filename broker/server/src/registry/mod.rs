//! The schema registry of one node: the coordinator of `_schemas`, the connections to other nodes, and the
//! cache. `handlers::registry` routes requests between them.
//!
//! The `registry` crate is the state machine, and `coordinator_runtime` runs it on the leader of the topic's
//! only partition. A node starts no task and reads no record before the first request, or a client's
//! first batch for the topic.

mod acls;
mod cache;
mod coordinator;
mod host;
mod messages;
mod topic;

pub use acls::{Caller, Rights};
pub use cache::{Cache, CacheKey, Cached, CachedSchema, Lookup};
pub use coordinator::{Command, Reply, Summary};
pub use host::{Lane, PeerFailure};
pub use messages::{Failure, Generation, PeerRequest, PeerResponse, Query, Served};
pub use topic::{TopicView, check_topic};

use crate::coordinator_runtime::{CoordinatorHandles, Router};
use host::{Host, RuntimeHost};
use model::config::BrokerSettings;
use model::{BrokerId, Instant};
use protocol::ErrorCode;
use runtime::Runtime;
use std::sync::Arc;
use sync::{Counter, Locked};
use tokio::sync::{OnceCell, Semaphore, SemaphorePermit, oneshot};

/// A kind of CPU-bound work. Each kind has its own slots, so it never waits for another kind.
#[derive(Clone, Copy)]
pub enum Work {
    /// Parses a client's schema and checks its compatibility.
    Check,
    /// Builds a list, or parses a stored schema.
    Read,
    /// Decodes the records of a produced batch.
    Decode,
}

/// Maximum threads for each kind of [`Work`]. Further work waits.
const WORK_SLOTS: usize = 4;

/// The counters of the registry's metrics.
#[derive(Default)]
pub struct RegistryStats {
    /// Requests that this node has sent to the leader on another node.
    pub forwarded: Counter,
    /// Requests that got no result from a leader.
    pub failed: Counter,
    /// Lookups that the cache has served.
    pub cache_hits: Counter,
    /// Lookups that the cache could not serve.
    pub cache_misses: Counter,
    /// Batches that schema validation has rejected with INVALID_RECORD.
    pub invalid_batches: Counter,
    /// Batches whose schema validation could not be completed.
    pub unchecked_batches: Counter,
}

/// The schema registry of this node.
pub struct SchemaRegistry {
    /// `tidemark.schema.registry.enable`.
    pub is_enabled: bool,
    /// The counters of the metrics.
    pub stats: RegistryStats,
    /// Schemas by id.
    pub cache: Locked<Cache>,
    /// Has one permit, for the request that asks the leader whether the cache is still valid.
    pub cache_refresh: Semaphore,
    write_turn: Semaphore,
    router: Arc<Router<Command, Reply>>,
    host: Box<dyn Host>,
    started: OnceCell<()>,
    work_slots: [Arc<Semaphore>; 3],
}

impl SchemaRegistry {
    /// Creates the registry without starting it.
    pub fn new<R: Runtime>(rt: &R, settings: &BrokerSettings, handles: CoordinatorHandles) -> SchemaRegistry {
        SchemaRegistry {
            is_enabled: settings.serves_schema_registry(),
            stats: RegistryStats::default(),
            cache: Locked::new(Cache::default()),
            cache_refresh: Semaphore::new(1),
            write_turn: Semaphore::new(1),
            router: Arc::new(Router::new(model::SCHEMAS_TOPIC)),
            host: Box::new(RuntimeHost::new(rt.clone(), settings, handles)),
            started: OnceCell::new(),
            work_slots: std::array::from_fn(|_| Arc::new(Semaphore::new(WORK_SLOTS))),
        }
    }

    /// Sends a command to this node's coordinator. From the first call on, the node loads the topic whenever
    /// it becomes its leader.
    pub async fn send(&self, command: Command) -> Result<Reply, ErrorCode> {
        self.started.get_or_init(|| async { self.host.start_coordinators(self.router.clone()) }).await;
        let writes = matches!(command, Command::Write(..) | Command::Finish(_));
        let turn = if writes { Some(self.write_turn().await) } else { None };
        let pending = self.router.send(|_| 0, command).await;
        drop(turn);
        pending.response().await
    }

    /// Waits for the exclusive right to write to the topic. A snapshot that the holder takes shows all
    /// earlier writes, and stays current until it drops the permit.
    pub async fn write_turn(&self) -> SemaphorePermit<'_> {
        self.write_turn.acquire().await.expect("the semaphore is never closed")
    }

    /// The size of the registry, if this node has loaded it.
    pub async fn summary(&self) -> Option<Summary> {
        match self.router.send(|_| 0, Command::Summary).await.response().await {
            Ok(Reply::Summary(summary)) => Some(summary),
            _ => None,
        }
    }

    /// Sends a request to another broker. Without a `caller`, this node makes it on its own behalf.
    pub async fn call(
        &self,
        to: BrokerId,
        lane: Lane,
        caller: Option<&Caller>,
        request: &PeerRequest,
        deadline: Instant,
    ) -> Result<PeerResponse, PeerFailure> {
        let incarnation = self.host.incarnation(to).ok_or(PeerFailure::NotConnected)?;
        let response = self.host.call(to, lane, request.envelope(incarnation, caller), deadline).await?;
        match ErrorCode::from_code(response.error_code) {
            ErrorCode::None => PeerResponse::decode(&response).ok_or(PeerFailure::NoResponse),
            // The broker has restarted, and one of the two has not seen its new registration yet.
            ErrorCode::StaleBrokerEpoch => Err(PeerFailure::NotConnected),
            _ => Err(PeerFailure::Denied),
        }
    }

    /// Runs `work` on a thread that serves no connections.
    pub async fn compute<T: Send + 'static>(
        &self,
        kind: Work,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> T {
        let slot = self.work_slots[kind as usize].clone().acquire_owned().await;
        let (done, result) = oneshot::channel();
        // The work keeps its slot even if the client disconnects.
        let work = move || drop((done.send(work()), slot));
        self.host.compute(Box::new(work)).await;
        // The end of the process can drop the work before it has run.
        let Ok(result) = result.await else { return std::future::pending().await };
        result
    }
}
