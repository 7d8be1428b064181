//! Tests the probes: `/caught-up` across restarts, and every probe at each connection limit.

use super::retention::{Fixture, METADATA, run};
use ::client::single;
use ::runtime::{Runtime, Stream};
use model::time::Duration;
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

const THROTTLED: &[(&str, &str)] = &[("follower.replication.throttled.replicas", "*")];

impl Fixture {
    /// The status of a GET request, or `None` if the node sends none within a second.
    async fn status(&self, node: usize, path: &str) -> Option<u16> {
        let exchange = async {
            let stream = self.client.connect(SocketAddr::new(self.nodes[node].ip(), 9092)).await.ok()?;
            let (mut reader, mut writer) = stream.into_split();
            writer.write_all(format!("GET {path} HTTP/1.1\r\n\r\n").as_bytes()).await.ok()?;
            let mut response = String::new();
            reader.read_to_string(&mut response).await.ok()?;
            response.split(' ').nth(1)?.parse().ok()
        };
        tokio::select! { biased;
            status = exchange => status,
            () = self.seconds(1) => None,
        }
    }

    async fn wait_for_probe(&self, node: usize, path: &str) {
        let deadline = self.client.now() + Duration::from_secs(120);
        while self.status(node, path).await != Some(200) {
            assert!(self.client.now() < deadline, "{path} of node {node} did not pass");
            self.world.sleep(Duration::from_millis(20)).await;
        }
    }
}

#[test]
fn restarted_broker_is_ready_before_it_has_caught_up() {
    run(130, THROTTLED, |fixture| async move {
        fixture.configure(&[("follower.replication.throttled.rate", "100000")]).await;
        for node in [1, 2] {
            fixture.in_sync(3).await;
            fixture.nodes[node].kill();
            fixture.in_sync(2).await;
            fixture.produce(40, 100).await;
            fixture.boot(node);
            fixture.wait_for_probe(node, "/ready").await;
            assert_eq!(fixture.status(node, "/caught-up").await, Some(503));
            assert_eq!(fixture.status(3 - node, "/caught-up").await, Some(200));
            fixture.wait_for_probe(node, "/caught-up").await;
            assert_eq!(fixture.leader().await.1, 3, "the next node may stop only now");
        }
    });
}

#[test]
fn all_brokers_catch_up_after_a_cold_start() {
    run(131, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(4, 10).await;
        fixture.nodes.iter().for_each(|node| node.kill());
        // Each node passes before the next one starts.
        for node in 0..3 {
            fixture.boot(node);
            fixture.wait_for_probe(node, "/caught-up").await;
        }
        fixture.in_sync(3).await;
    });
}

#[test]
fn probes_respond_at_each_connection_limit() {
    for (seed, limit) in (132..).zip([
        ("max.connections", "3"),
        ("listener.name.plaintext.max.connections", "3"),
        ("max.connections.per.ip", "3"),
        ("max.connection.creation.rate", "0"),
        ("listener.name.plaintext.max.connection.creation.rate", "0"),
    ]) {
        run(seed, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            let node = if fixture.leader().await.0 == 2 { 1 } else { 2 };
            fixture.configure(&[limit]).await;
            // More clients than the listener has places for.
            let (mut held, mut served) = (Vec::new(), 0);
            for _ in 0..40 {
                let mut connection = fixture.connect(node).await;
                let soon = fixture.client.now() + Duration::from_millis(100);
                served += usize::from(connection.call(METADATA, &single::one_topic("t"), soon).await.is_ok());
                let address = SocketAddr::new(fixture.nodes[node].ip(), 9092);
                let mut waiting = fixture.client.connect(address).await.unwrap();
                let _ = waiting.write_all(&[0, 0, 0, 10]).await;
                held.push((connection, waiting));
            }
            assert!(served <= 3, "{limit:?} admitted {served}");
            fixture.seconds(1).await;
            for path in ["/health", "/ready", "/caught-up"] {
                assert_eq!(fixture.status(node, path).await, Some(200), "{path} with {limit:?}");
            }
            assert_eq!(fixture.status(node, "/metrics").await, None, "only probes pass {limit:?}");
            drop(held);
            fixture.seconds(30).await;
            let mut connection = fixture.connect(node).await;
            connection.call(METADATA, &single::one_topic("t"), fixture.soon()).await.unwrap();
        });
    }
}
