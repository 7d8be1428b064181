//! Replica fetcher manager: one fetcher task and one connection for each broker that leads a partition
//! followed here.
//!
//! ```text
//! shards ──assignment──▶ manager ──▶ fetcher for broker 1 ──Fetch──▶ broker 1
//!  ▲                        └──────▶ fetcher for broker 2 ──Fetch──▶ broker 2
//!  └──────fetched data──────────────────┘
//! ```
//!
//! A shard sends a partition's position once each time the partition is ready to fetch. The queued
//! assignments are therefore bounded by the number of partitions, and a shard never waits for a fetcher.

mod replica_fetcher;
mod session;
mod throttle;

use super::suspect_leaders::SuspectLeaders;
use crate::quotas::Quotas;
use crate::shard::handle::Shards;
use crate::shard::outbox::AssignmentReceiver;
use crate::shard::replica::messages::{FetchAssignment, FetchPosition};
use crate::support::node_client::NodeClient;
use crate::support::node_security::NodeSecurity;
use controller::ClusterImage;
use model::config::{BrokerSettings, RequestSettings};
use model::{BrokerEpoch, BrokerId, PartitionKey};
use replica_fetcher::{PositionUpdate, ReplicaFetcher};
use runtime::Runtime;
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Snapshot;
use tokio::sync::mpsc;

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
}

/// The task that routes assignments to the fetchers.
struct FetcherManager<R: Runtime> {
    rt: R,
    cluster: Cluster,
    shards: Shards,
    suspect_leaders: SuspectLeaders,
    quotas: Quotas,
    senders: BTreeMap<BrokerId, mpsc::UnboundedSender<PositionUpdate>>,
    /// The leader that each partition is fetched from. Size limit: the followed partitions.
    routes: BTreeMap<PartitionKey, BrokerId>,
}

/// Starts the manager, which runs until all senders are dropped.
pub fn start<R: Runtime>(
    rt: &R,
    cluster: Cluster,
    shards: Shards,
    suspect_leaders: SuspectLeaders,
    quotas: Quotas,
    receiver: AssignmentReceiver,
) {
    let (senders, routes) = (BTreeMap::new(), BTreeMap::new());
    let manager =
        FetcherManager { rt: rt.clone(), cluster, shards, suspect_leaders, quotas, senders, routes };
    rt.spawn_detached("fetchers", manager.run(receiver));
}

impl<R: Runtime> FetcherManager<R> {
    async fn run(mut self, mut receiver: AssignmentReceiver) {
        while let Some(FetchAssignment { partition, from }) = receiver.assignments.recv().await {
            let leader = from.map(|(leader, _)| leader);
            if let Some(before) = self.routes.get(&partition).copied()
                && leader != Some(before)
            {
                self.routes.remove(&partition);
                self.forward(before, partition, None);
            }
            if let Some((leader, position)) = from {
                self.routes.insert(partition, leader);
                self.forward(leader, partition, Some(position));
            }
        }
    }

    fn forward(&mut self, leader: BrokerId, partition: PartitionKey, position: Option<FetchPosition>) {
        let fetcher = self.senders.entry(leader).or_insert_with(|| {
            let (sender, updates) = mpsc::unbounded_channel();
            let (lost, quotas) = (self.suspect_leaders.register(leader), self.quotas.clone());
            let fetcher = ReplicaFetcher::new(
                self.rt.clone(),
                leader,
                self.cluster.clone(),
                self.shards.clone(),
                lost,
                quotas,
            );
            self.rt.spawn_detached("fetcher", fetcher.run(updates));
            sender
        });
        // A fetcher ends only when this task does.
        let _ = fetcher.send((partition, position));
    }
}

/// A client for the broker's inter-broker listener, with its current epoch. `None` if it has no such
/// endpoint.
fn link<R: Runtime>(rt: &R, cluster: &Cluster, to: BrokerId) -> Option<(BrokerEpoch, NodeClient<R>)> {
    let image = cluster.image.load();
    let broker = image.broker(to)?;
    let listener = &cluster.settings.inter_broker_listener;
    let at = broker.endpoints.iter().find(|endpoint| endpoint.name == *listener)?;
    let client_id = format!("broker-{}-fetcher", cluster.settings.node_id);
    Some((broker.epoch, NodeClient::for_broker(rt.clone(), &cluster.security, at.clone(), client_id)))
}
