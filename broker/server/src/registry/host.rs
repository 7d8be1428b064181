//! The parts of the registry that need the runtime: its tasks, and its connections to other brokers.
//!
//! A broker responds to the requests of one connection in order. So each request in progress has its own
//! connection, and a slow one delays no other.

use super::coordinator::{Command, RegistryCoordinator, Reply};
use crate::coordinator_runtime::{CoordinatorHandles, CoordinatorLog, EventLoop, Router};
use controller::ClusterImage;
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::config::BrokerSettings;
use model::time::Duration;
use model::{BrokerId, Instant, Uuid};
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use records::batch::Compression;
use runtime::Runtime;
use shard::handle::Shards;
use std::collections::VecDeque;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use sync::{Locked, Snapshot};
use tokio::sync::{Notify, Semaphore};

/// Maximum time for which a reply waits for a commit. The request is then retried.
const COMMIT_TIMEOUT: Duration = Duration::from_secs(5);
/// Maximum requests in progress in one [`Lane`]. Further requests wait.
const LANE_REQUESTS_MAX: usize = 32;
/// Maximum idle connections. At the limit, the one that has been idle longest is closed.
const IDLE_CONNECTIONS_MAX: usize = 64;
/// The only version of Envelope.
const ENVELOPE_VERSION: i16 = 0;

type BoxFuture<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// A kind of request to another broker. Each has its own limit, so it never waits for another kind.
#[derive(Clone, Copy)]
pub enum Lane {
    /// Asks for a broker's view of the topic.
    View,
    /// Reads one entry.
    PointRead,
    /// Any other request.
    Other,
}

/// Why another broker gave no response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum PeerFailure {
    /// The request was not sent, or not opened.
    NotConnected,
    /// The request may have arrived.
    NoResponse,
    /// The other broker rejected the envelope.
    Denied,
}

/// Hides the runtime's type from the handlers.
pub(super) trait Host: Send + Sync {
    /// Starts the task that runs a coordinator whenever this broker leads the topic.
    fn start_coordinators(&self, router: Arc<Router<Command, Reply>>);

    fn call(
        &self,
        to: BrokerId,
        lane: Lane,
        request: EnvelopeRequest,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<EnvelopeResponse, PeerFailure>>;

    /// The incarnation ID in a broker's registration.
    fn incarnation(&self, of: BrokerId) -> Option<Uuid>;

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()>;
}

pub(super) struct RuntimeHost<R: Runtime> {
    rt: R,
    me: BrokerId,
    /// The listener by which brokers reach each other.
    listener: String,
    shards: Shards,
    security: NodeSecurity,
    image: Arc<Snapshot<ClusterImage>>,
    image_changed: Arc<Notify>,
    lanes: [Semaphore; 3],
    /// The most recently used connection is last.
    idle: Locked<VecDeque<NodeClient>>,
}

impl<R: Runtime> RuntimeHost<R> {
    pub(super) fn new(rt: R, settings: &BrokerSettings, handles: CoordinatorHandles) -> RuntimeHost<R> {
        let CoordinatorHandles { shards, security, image, image_changed } = handles;
        RuntimeHost {
            rt,
            me: settings.node_id,
            listener: settings.inter_broker_listener.clone(),
            shards,
            security,
            image,
            image_changed,
            lanes: std::array::from_fn(|_| Semaphore::new(LANE_REQUESTS_MAX)),
            idle: Locked::new(VecDeque::new()),
        }
    }

    /// An idle client for the broker, or else a new one.
    fn client(&self, to: BrokerId) -> Option<NodeClient> {
        let image = self.image.load();
        let endpoint = image.broker(to)?.endpoint(&self.listener)?;
        let idle = self.idle.with(|idle| idle.remove(idle.iter().rposition(|it| it.to() == endpoint)?));
        idle.or_else(|| {
            let client_id = format!("broker-{}-registry", self.me);
            Some(NodeClient::for_broker(self.rt.clone(), &self.security, endpoint.clone(), client_id))
        })
    }
}

impl<R: Runtime> Host for RuntimeHost<R> {
    fn start_coordinators(&self, router: Arc<Router<Command, Reply>>) {
        let (rt, me, shards, image) = (self.rt.clone(), self.me, self.shards.clone(), self.image.clone());
        let reconcile = move || {
            router.reconcile(&image.load(), me, |partition, epoch, inbox| {
                // The topic may get more partitions, which `check_topic` reports.
                if partition.index.0 != 0 {
                    return;
                }
                let log = CoordinatorLog::new(shards.clone(), partition, epoch, Compression::None);
                let random = rt.clone();
                let coordinator = RegistryCoordinator { draw: Box::new(move || random.draw()) };
                let event_loop = EventLoop::new(rt.clone(), coordinator, log, COMMIT_TIMEOUT);
                rt.spawn_detached("registry-coordinator", event_loop.run(inbox));
            });
        };
        reconcile();
        let image_changed = self.image_changed.clone();
        self.rt.spawn_detached("registry", async move {
            loop {
                image_changed.notified().await;
                reconcile();
            }
        });
    }

    fn call(
        &self,
        to: BrokerId,
        lane: Lane,
        request: EnvelopeRequest,
        deadline: Instant,
    ) -> BoxFuture<'_, Result<EnvelopeResponse, PeerFailure>> {
        Box::pin(async move {
            let _permit = self.lanes[lane as usize].acquire().await;
            let mut client = self.client(to).ok_or(PeerFailure::NotConnected)?;
            client.ready(deadline).await.map_err(|_| PeerFailure::NotConnected)?;
            let response = client.call_unadvertised(ENVELOPE_VERSION, &request, deadline).await;
            let response = response.map_err(|_| PeerFailure::NoResponse)?;
            let _closed = self.idle.with(|idle| {
                idle.push_back(client);
                (idle.len() > IDLE_CONNECTIONS_MAX).then(|| idle.pop_front())
            });
            Ok(response)
        })
    }

    fn incarnation(&self, of: BrokerId) -> Option<Uuid> {
        Some(self.image.load().broker(of)?.incarnation)
    }

    fn compute(&self, work: Box<dyn FnOnce() + Send>) -> BoxFuture<'_, ()> {
        Box::pin(self.rt.compute(work))
    }
}
