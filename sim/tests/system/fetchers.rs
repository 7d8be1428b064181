//! Tests the number of replica fetchers, and the bytes and writes that replication takes.

use super::retention::{Fixture, PARTITION, PRODUCE, run, topic};
use crate::net::{Latency, LinkParams, Transfer};
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use bytes::Bytes;
use model::time::Duration;
use model::{PartitionIndex, Timestamp};
use records::batch::BatchBuilder;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};

impl Fixture {
    fn batch(&self, bytes: usize) -> Bytes {
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(self.client.wall_ms()), None, Some(&vec![b'x'; bytes]));
        batch.build()
    }

    /// Produces a batch with acks=all, trying each node in turn.
    pub(super) async fn produce_to(&self, name: &str, index: i32, batch: Bytes) {
        let topic = Topic { name: name.to_owned(), ..topic() };
        let request = single::produce(&topic, PartitionIndex(index), -1, 5000, batch);
        for node in (0..3).cycle().take(30) {
            let response = self.call(node, PRODUCE, &request).await;
            if single::produced(&response).unwrap().error_code == 0 {
                return;
            }
            self.world.sleep(Duration::from_millis(10)).await;
        }
        panic!("no node accepted a batch for {name}-{index}");
    }

    /// Delays all packets between the brokers.
    fn set_latency(&self, one_way_us: u64) {
        let net = self.world.net();
        let slow = LinkParams { latency: Latency::fixed(one_way_us), ..net.params().link };
        for from in &self.nodes {
            self.nodes.iter().for_each(|to| net.set_link(from.id(), to.id(), Some(slow)));
        }
    }
}

#[test]
fn number_of_fetchers_changes_at_run_time() {
    const PAGE_CACHE: &[(&str, &str)] = &[("flush.messages", "9223372036854775807")];
    for configs in [&[], PAGE_CACHE] {
        run(70, &[], move |fixture| async move {
            fixture.create("u", 12, configs).await;
            let mut connections = Vec::new();
            for fetchers in ["1", "3", "2"] {
                fixture.configure(&[("num.replica.fetchers", fetchers)]).await;
                for index in 0..12 {
                    fixture.produce_to("u", index, fixture.batch(10)).await;
                }
                fixture.seconds(2).await;
                connections.push(fixture.world.net().connections());
            }
            // Each of three brokers follows two leaders.
            assert_eq!(connections[1..], [connections[0] + 12, connections[0] + 6]);
        });
    }
}

/// The follower reports the fsync of one partition while the other's records are on their way.
#[test]
fn overlapping_fetches_send_each_batch_once() {
    run(71, &[], |fixture| async move {
        fixture.create("u", 12, &[]).await;
        fixture.in_sync(3).await;
        fixture.set_latency(20_000);
        let (leader, _) = fixture.leader().await;
        let mut connection = fixture.connect(leader).await;
        let other = Topic { name: "u".to_owned(), ..topic() };
        for index in 0..24 {
            let large = single::produce(&other, PartitionIndex(index % 12), 1, 5000, fixture.batch(300_000));
            let small = single::produce(&topic(), PARTITION, 1, 5000, fixture.batch(1000));
            for request in [large, small] {
                connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
                fixture.world.sleep(Duration::from_millis(15)).await;
            }
        }
        fixture.seconds(5).await;
        let [messages, bytes_in, _, _, sent] = fixture.traffic(leader).await;
        assert_eq!((messages, sent), (24, 2 * bytes_in));
    });
}

#[test]
fn produce_responses_that_are_ready_together_share_a_write() {
    const REQUESTS: i64 = 20;
    run(72, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 1).await;
        fixture.set_latency(50_000);
        let (leader, _) = fixture.leader().await;
        let mut connection = fixture.connect(leader).await;
        let writes = Arc::new(AtomicUsize::new(0));
        let (counted, brokers) = (writes.clone(), [0, 1, 2].map(|node| fixture.nodes[node].id()));
        fixture.world.tap_sockets(move |call| {
            if matches!(call.transfer, Transfer::Written { to, .. } if !brokers.contains(&to)) {
                counted.fetch_add(1, Ordering::Relaxed);
            }
        });
        let request = single::produce(&topic(), PARTITION, -1, 5000, fixture.batch(10));
        let pending: Vec<_> = (0..REQUESTS).map(|_| connection.post(PRODUCE, &request).unwrap()).collect();
        for (pending, offset) in pending.into_iter().zip(1..) {
            let response = pending.response(fixture.soon()).await.unwrap();
            assert_eq!(single::produced(&response).unwrap().base_offset, offset);
        }
        let writes = writes.load(Ordering::Relaxed);
        assert!(writes <= 5, "{writes} writes");
    });
}
