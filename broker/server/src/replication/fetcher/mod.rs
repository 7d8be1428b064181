//! Replica fetcher manager of one log directory: up to `num.replica.fetchers` fetchers for each broker that
//! leads a partition followed there. Each is a task with one connection.
//!
//! ```text
//! shards ──assignment──▶ manager ──▶ fetcher for broker 1 ──Fetch──▶ broker 1
//!  ▲                        └──────▶ fetcher for broker 2 ──Fetch──▶ broker 2
//!  └──────fetched data──────────────────┘
//! ```
//!
//! A shard sends a partition's position once each time the partition is ready to fetch. The queued
//! assignments are therefore bounded by the number of partitions, and a shard never waits for a fetcher.

pub mod copy_space;
mod hand_over;
mod replica_fetcher;
mod routes;
mod session;
mod throttle;

use super::suspect_leaders::SuspectLeaders;
use crate::quotas::Quotas;
use controller::ClusterImage;
use kraft::node_client::NodeClient;
use kraft::node_security::NodeSecurity;
use model::config::{BrokerSettings, RequestSettings};
use model::limits::limits;
use model::{BrokerEpoch, BrokerId, DirectoryId, PartitionKey};
use replica_fetcher::{PositionUpdate, ReplicaFetcher};
use routes::{FetcherId, Routes};
use runtime::Runtime;
use shard::handle::Shards;
use shard::messages::Message;
use shard::messages::replica::{FetchAssignment, FetchPosition};
use shard::outbox::AssignmentReceiver;
use std::collections::BTreeMap;
use std::sync::Arc;
use storage::disk_space::DiskSpaceMonitor;
use storage::journal::Journal;
use sync::Snapshot;
use tokio::sync::{Notify, mpsc};

/// This broker's identity and its view of the cluster.
#[derive(Clone)]
pub struct Cluster {
    /// This broker's settings.
    pub settings: Arc<BrokerSettings>,
    /// The settings for connections to other brokers.
    pub security: NodeSecurity,
    /// This broker's epoch; -1 before it is registered.
    pub epoch: Arc<Snapshot<BrokerEpoch>>,
    /// This broker's metadata image.
    pub image: Arc<Snapshot<ClusterImage>>,
    /// The dynamic settings derived from the image.
    pub request_settings: Arc<Snapshot<RequestSettings>>,
    /// The space of the log directory that the task serves.
    pub space: DiskSpaceMonitor,
    /// The journal of that directory.
    pub journal: Journal,
    /// The id of that directory.
    pub directory: Option<DirectoryId>,
    /// The object store, if the broker has one.
    pub remote: Option<Arc<dyn shard::remote_reads::RemoteReads>>,
}

impl Cluster {
    /// Whether the metadata lists the directory as offline. Its replicas must not join an ISR.
    fn is_directory_offline(&self) -> bool {
        let image = self.image.load();
        let registered = image.broker(self.settings.node_id).filter(|it| it.epoch == *self.epoch.load());
        self.directory.is_some() && registered.is_some_and(|broker| !broker.has_online(self.directory))
    }
}

/// The task that routes assignments to the fetchers.
struct FetcherManager<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    suspect_leaders: SuspectLeaders,
    quotas: Quotas,
    senders: BTreeMap<FetcherId, mpsc::UnboundedSender<PositionUpdate>>,
    routes: Routes,
    /// Whether the directory was offline at the fetchers' start.
    is_offline: bool,
}

/// Starts the manager, which runs until all senders are dropped. `image_changed` wakes it after each new
/// image.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    suspect_leaders: SuspectLeaders,
    quotas: Quotas,
    receiver: AssignmentReceiver,
    image_changed: Arc<Notify>,
) {
    let (senders, routes) = (BTreeMap::new(), Routes::new(cluster.request_settings.load().fetchers()));
    let manager = FetcherManager {
        rt: rt.clone(),
        cluster,
        shards,
        suspect_leaders,
        quotas,
        senders,
        routes,
        is_offline: false,
    };
    rt.spawn_detached("fetchers", rt.inline(manager.run(receiver, image_changed)));
}

impl<R: Runtime> FetcherManager<R> {
    async fn run(mut self, mut receiver: AssignmentReceiver, image_changed: Arc<Notify>) {
        let mut assignments = Vec::new();
        let mut changed = std::pin::pin!(image_changed.notified());
        loop {
            tokio::select! { biased;
                () = &mut changed => {
                    changed.set(image_changed.notified());
                    self.resize().await;
                }
                received = receiver.assignments.recv_many(&mut assignments, limits().inbox_messages) => {
                    if received == 0 {
                        return;
                    }
                    assignments.drain(..).for_each(|assignment| self.route(assignment));
                }
            }
        }
    }

    /// Replaces all fetchers if `num.replica.fetchers` or the directory's state has changed, which gives
    /// them new sessions. Only the shards know the current positions.
    async fn resize(&mut self) {
        let fetchers = self.cluster.request_settings.load().fetchers();
        let is_offline = self.cluster.is_directory_offline();
        if fetchers == self.routes.fetchers() && is_offline == self.is_offline {
            return;
        }
        self.is_offline = is_offline;
        self.routes = Routes::new(fetchers);
        self.senders.clear();
        for shard in 0..self.shards.count() {
            self.shards.send(shard, Message::UpdateFetchers).await;
        }
    }

    fn route(&mut self, FetchAssignment { partition, from }: FetchAssignment) {
        let (leader, position) = from.unzip();
        let (left, current) = self.routes.update(partition, leader);
        if let Some(left) = left {
            self.forward(left, partition, None);
        }
        if let Some(current) = current {
            self.forward(current, partition, position);
        }
    }

    fn forward(&mut self, to: FetcherId, partition: PartitionKey, position: Option<FetchPosition>) {
        let fetcher = self.senders.entry(to).or_insert_with(|| {
            let (sender, updates) = mpsc::unbounded_channel();
            let (lost, quotas) = (self.suspect_leaders.register(to.leader), self.quotas.clone());
            let fetcher = ReplicaFetcher::new(
                self.rt.clone(),
                to.leader,
                self.cluster.clone(),
                self.shards.clone(),
                lost,
                quotas,
            );
            self.rt.spawn_detached("fetcher", self.rt.inline(fetcher.run(updates)));
            sender
        });
        // A fetcher ends only when its sender is dropped.
        let _ = fetcher.send((partition, position));
    }
}

/// A client for the broker's inter-broker listener, with its current epoch. `None` if it has no such
/// endpoint.
fn link<R: Runtime>(rt: &R, cluster: &Cluster, to: BrokerId) -> Option<(BrokerEpoch, NodeClient)> {
    let image = cluster.image.load();
    let broker = image.broker(to)?;
    let listener = &cluster.settings.inter_broker_listener;
    let at = broker.endpoints.iter().find(|endpoint| endpoint.name == *listener)?;
    let client_id = format!("broker-{}-fetcher", cluster.settings.node_id);
    let client = NodeClient::for_broker(rt.clone(), &cluster.security, at.clone(), client_id);
    Some((broker.epoch, client.with_receive_buffer(cluster.settings.socket_buffers().replica_receive)))
}
