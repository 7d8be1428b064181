//! Tests a broker that is unregistered while it runs: it keeps serving, and shuts down immediately on
//! request.

use super::*;
use crate::runtime::NodeHandle;
use ::client::single;
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::unregister_broker::UnregisterBrokerRequest;
use tokio::sync::watch;

/// Time limit for a shutdown that needs no controller approval, in nanoseconds.
const STOPS_WITHIN: u64 = 1_500_000_000;

fn boot(nodes: &[NodeHandle], at: usize) -> watch::Sender<bool> {
    let settings = cluster::settings(nodes, at, 1, &[]);
    let (stop, mut stop_requested) = watch::channel(false);
    nodes[at].boot(move |runtime| async move {
        let broker = start_broker(runtime, settings, 1024).await.unwrap();
        tokio::select! { biased;
            why = broker.stopped() => panic!("the broker stopped unexpectedly: {why:?}"),
            _ = stop_requested.wait_for(|stop_requested| *stop_requested) => {}
        }
        assert_eq!(broker.stop().await, Stopped::Clean);
    });
    stop
}

#[test]
fn unregistered_broker_keeps_serving_and_stops_immediately() {
    for seed in 0..4 {
        cluster::simulate(seed, move |world| async move {
            let nodes: Vec<NodeHandle> = (1..=2).map(|id| world.node(&format!("b{id}"))).collect();
            let client = cluster::boot_client(&world.node("client"));
            let _controller = boot(&nodes, 0);
            let stop = boot(&nodes, 1);
            let mut other = cluster::connect(&world, &client, (nodes[1].ip(), 9092).into()).await;
            let mut admin = cluster::connect(&world, &client, (nodes[0].ip(), 9092).into()).await;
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
    }
}
