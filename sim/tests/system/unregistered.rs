//! Tests a broker that is unregistered while it runs: it keeps serving, and shuts down immediately on
//! request.

use super::*;
use crate::runtime::{NodeHandle, World, WorldParams, run_seed};
use ::client::{Connection, single};
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use std::net::SocketAddr;
use tokio::sync::watch;

/// Time limit for a shutdown that needs no controller approval, in nanoseconds.
const STOPS_WITHIN: u64 = 1_500_000_000;
/// An early CreateTopics version.
const CREATE: i16 = 2;

fn boot(nodes: &[NodeHandle], at: usize) -> watch::Sender<bool> {
    let ip = nodes[at].ip();
    let mut pairs = vec![
        ("node.id", (at + 1).to_string()),
        ("tidemark.shards", "1".to_string()),
        ("tidemark.cluster.id", "c2ltdWxhdGVkY2x1c3RlcQ".to_string()),
        ("controller.listener.names", "CONTROLLER".to_string()),
        ("controller.quorum.voters", format!("1@{}:{CONTROLLER_PORT}", nodes[0].ip())),
    ];
    if at == 0 {
        pairs.push(("listeners", format!("PLAINTEXT://{ip}:9092,CONTROLLER://{ip}:{CONTROLLER_PORT}")));
    } else {
        pairs.push(("listeners", format!("PLAINTEXT://{ip}:9092")));
        pairs.push(("process.roles", "broker".to_string()));
    }
    let (stop, mut stop_requested) = watch::channel(false);
    nodes[at].boot(move |runtime| async move {
        let pairs = pairs.into_iter().map(|(key, value)| (key.to_string(), value));
        let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
        let broker = start_broker(runtime, settings, 1024).await.unwrap();
        tokio::select! { biased;
            why = broker.stopped() => panic!("the broker stopped unexpectedly: {why:?}"),
            _ = stop_requested.wait_for(|stop_requested| *stop_requested) => {}
        }
        assert_eq!(broker.stop().await, Stopped::Clean);
    });
    stop
}

async fn connect(world: &World, client: &SimRuntime, to: &NodeHandle) -> Connection<SimRuntime> {
    loop {
        let soon = client.now() + Duration::from_secs(10);
        match Connection::open(client, SocketAddr::new(to.ip(), 9092), "test", soon).await {
            Ok(connection) => return connection,
            Err(_) => world.sleep(Duration::from_millis(10)).await,
        }
    }
}

#[test]
fn unregistered_broker_keeps_serving_and_stops_immediately() {
    for seed in 0..4 {
        let finished = run_seed(seed, WorldParams::default(), move |world| async move {
            let nodes: Vec<NodeHandle> = (1..=2).map(|id| world.node(&format!("b{id}"))).collect();
            let mut client = None;
            world.node("client").boot(|runtime| {
                client = Some(runtime);
                std::future::pending()
            });
            let client: SimRuntime = client.unwrap();
            let _controller = boot(&nodes, 0);
            let stop = boot(&nodes, 1);
            let mut other = connect(&world, &client, &nodes[1]).await;
            let mut admin = connect(&world, &client, &nodes[0]).await;
            // A response shows that the broker has registered.
            let soon = client.now() + Duration::from_secs(10);
            let created = other.call(CREATE, &single::create_topic("s", 1, &[], 5_000), soon).await.unwrap();
            assert_eq!(single::created(&created).unwrap().error_code, ErrorCode::None as i16, "seed {seed}");
            let request = UnregisterBrokerRequest { broker_id: 2 };
            let response = admin.call(0, &request, soon).await.unwrap();
            assert_eq!(response.error_code, 0, "seed {seed}: {:?}", response.error_message);
            world.sleep(Duration::from_secs(5)).await;

            // The broker does not register again, but still forwards requests.
            let soon = client.now() + Duration::from_secs(10);
            let created = other.call(CREATE, &single::create_topic("t", 2, &[], 5_000), soon).await.unwrap();
            assert_eq!(single::created(&created).unwrap().error_code, ErrorCode::None as i16, "seed {seed}");
            let again = admin.call(0, &request, soon).await.unwrap();
            assert_eq!(again.error_code, ErrorCode::BrokerIdNotRegistered as i16, "seed {seed}");

            let requested_at = world.now_nanos();
            stop.send(true).unwrap();
            nodes[1].ended().await;
            let after = world.now_nanos() - requested_at;
            assert!(after < STOPS_WITHIN, "seed {seed}: the broker stopped after {} ms", after / 1_000_000);
        });
        finished.unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
    }
}
