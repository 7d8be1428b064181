//! Tests how many writes of a slow disk an acknowledgement waits for.

use super::retention::{Fixture, PRODUCE, run};
use crate::net::{Latency, LinkParams};
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use futures_util::future::join_all;
use model::time::Duration;
use model::{PartitionIndex, Timestamp, TopicId, Uuid};
use records::batch::BatchBuilder;

const FSYNC_MS: u64 = 20;

impl Fixture {
    /// The time that one acks=all record takes on a new connection, or `None` if it gets an error.
    async fn timed_append(&self, node: usize, topic: &str) -> Option<Duration> {
        let (topic, mut batch) =
            (Topic { name: topic.to_owned(), id: TopicId(Uuid::ZERO) }, BatchBuilder::produced());
        batch.push(Timestamp(1), None, Some(b"x"));
        let request = single::produce(&topic, PartitionIndex(0), -1, 10_000, batch.build());
        let (mut connection, began) = (self.connect(node).await, self.client.now());
        let response = connection.call(PRODUCE, &request, self.soon()).await.unwrap();
        (single::produced(&response).unwrap().error_code == 0).then(|| self.client.now().since(began))
    }
}

/// Without the overlap of the journal's writes or of a follower's fetches, it would wait for one and a half.
#[test]
fn record_of_a_steady_stream_waits_for_little_more_than_one_write() {
    run(0, &[], |fixture| async move {
        // A running broker would take the longer writes for a queue in the device.
        for (at, node) in fixture.nodes.iter().enumerate() {
            node.kill();
            node.disk().adjust(|disk| disk.sync = Latency::fixed(FSYNC_MS * 1000));
            fixture.boot(at);
        }
        fixture.seconds(30).await;
        fixture.in_sync(3).await;
        let (fixture, (leader, _)) = (&fixture, fixture.leader().await);
        let append = |number: u64| async move {
            fixture.world.sleep(Duration::from_millis(number * (FSYNC_MS - 3))).await;
            fixture.timed_append(leader, "t").await.unwrap()
        };
        let mut times = join_all((0..200).map(append)).await.split_off(100);
        times.sort_unstable();
        assert!(times[50] < Duration::from_millis(FSYNC_MS * 27 / 20), "{times:?}");
    });
}

#[test]
fn first_record_of_a_topic_does_not_wait_for_a_fetch_that_came_before_the_leader_knew_it() {
    run(0, &[], |fixture| async move {
        // Node 3 follows node 2 for the first topic, and then learns of the second topic before node 2 does.
        for name in ["first", "second"] {
            let request = crate::admin_requests::create_on(name, vec![2, 3]);
            assert_eq!(fixture.call(0, super::retention::CREATE, &request).await.topics[0].error_code, 0);
            let took = loop {
                if let Some(took) = fixture.timed_append(1, name).await {
                    break took;
                }
            };
            assert!(took < Duration::from_millis(200), "{name}: {took:?}");
            let net = fixture.world.net();
            let slow = LinkParams { latency: Latency::fixed(10_000), ..net.params().link };
            net.set_link(fixture.nodes[0].id(), fixture.nodes[1].id(), Some(slow));
            fixture.seconds(2).await;
        }
    });
}
