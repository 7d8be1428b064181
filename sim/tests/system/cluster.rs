//! What the fixtures share: a world, the settings of its nodes, and a client.

use crate::runtime::{NodeHandle, SimRuntime, World, WorldParams, run_seed};
use crate::{BrokerSettings, CONTROLLER_PORT, start_broker};
use ::client::Connection;
use ::runtime::Runtime;
use model::time::Duration;
use std::collections::BTreeMap;
use std::net::SocketAddr;

pub const CLUSTER_ID: &str = "c2ltdWxhdGVkY2x1c3RlcQ";

/// Runs `main` in a new world. Panics if a node or `main` panics.
pub fn simulate<T: Send + 'static, Fut: Future<Output = T>>(
    seed: u64,
    main: impl FnOnce(World) -> Fut + Send + 'static,
) -> T {
    run_seed(seed, WorldParams::default(), main)
        .unwrap_or_else(|failure| panic!("seed {seed}: {failure}"))
        .value
}

/// The settings of the broker at index `at`. The first `controllers` nodes are also controllers. The
/// replication factor and the minimum ISR have Kafka's defaults.
pub fn settings(
    nodes: &[NodeHandle],
    at: usize,
    controllers: usize,
    overrides: &[(&str, &str)],
) -> BrokerSettings {
    let kafka = [("default.replication.factor", "1"), ("min.insync.replicas", "1")];
    settings_without_defaults(nodes, at, controllers, &[&kafka, overrides].concat())
}

/// Like [`settings`], with no setting for replication.
pub fn settings_without_defaults(
    nodes: &[NodeHandle],
    at: usize,
    controllers: usize,
    overrides: &[(&str, &str)],
) -> BrokerSettings {
    let voters =
        Vec::from_iter((0..controllers).map(|at| format!("{}@{}:{CONTROLLER_PORT}", at + 1, nodes[at].ip())));
    let (mut listeners, mut roles) = (format!("PLAINTEXT://{}:9092", nodes[at].ip()), "broker");
    if at < controllers {
        listeners += &format!(",CONTROLLER://{}:{CONTROLLER_PORT}", nodes[at].ip());
        roles = "broker,controller";
    }
    let own = [
        ("node.id", &*(at + 1).to_string()),
        ("tidemark.shards", "1"),
        ("tidemark.cluster.id", CLUSTER_ID),
        ("controller.listener.names", "CONTROLLER"),
        ("controller.quorum.voters", &voters.join(",")),
        ("listeners", &listeners),
        ("process.roles", roles),
    ];
    let pairs = own.iter().chain(overrides).map(|(key, value)| (key.to_string(), value.to_string()));
    BrokerSettings::from_pairs(BTreeMap::from_iter(pairs)).unwrap().0
}

pub fn boot_broker(node: &NodeHandle, settings: BrokerSettings) {
    node.boot(move |runtime| async move {
        start_broker(runtime, settings, 1024).await.unwrap().stopped().await;
    });
}

/// Boots a process that does nothing, and returns its runtime.
pub fn boot_client(node: &NodeHandle) -> SimRuntime {
    let mut client = None;
    node.boot(|runtime| {
        client = Some(runtime);
        std::future::pending()
    });
    client.unwrap()
}

/// Connects to a listener as soon as it is open.
pub async fn connect(world: &World, client: &SimRuntime, addr: SocketAddr) -> Connection {
    loop {
        let soon = client.now() + Duration::from_secs(10);
        match Connection::open(client, addr, "test", soon).await {
            Ok(connection) => return connection,
            Err(_) => world.sleep(Duration::from_millis(10)).await,
        }
    }
}
