//! Tests Prometheus metrics: consumer lag for partitions on other brokers, and per-topic traffic.

use super::retention::{Fixture, run};
use ::client::single;
use ::runtime::{Runtime, Stream};
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// Versions that identify topics by name.
const CREATE: i16 = 2;
const COMMIT: i16 = 7;
/// Each partition has one replica, so none of the three brokers has them all.
const PARTITIONS: i32 = 6;

impl Fixture {
    /// A node's metrics page.
    async fn page(&self, node: usize) -> String {
        let stream = self.client.connect(SocketAddr::new(self.nodes[node].ip(), 9092)).await.unwrap();
        let (mut reader, mut writer) = stream.into_split();
        writer.write_all(b"GET /metrics HTTP/1.1\r\n\r\n").await.unwrap();
        let mut page = Vec::new();
        reader.read_to_end(&mut page).await.unwrap();
        String::from_utf8(page).unwrap()
    }

    /// The number of partitions for which a node reports consumer lag.
    async fn lags(&self, node: usize) -> usize {
        let page = self.page(node).await;
        page.lines().filter(|line| line.starts_with("kafka_consumergroup_lag{")).count()
    }

    /// A node's counters for the topic: records in, bytes in, bytes out, replication bytes in and replication
    /// bytes out.
    async fn traffic(&self, node: usize) -> [u64; 5] {
        let page = self.page(node).await;
        let names = ["messages_in", "bytes_in", "bytes_out", "replication_bytes_in", "replication_bytes_out"];
        names.map(|name| {
            let sample = format!("tidemark_topic_{name}_total{{topic=\"t\"}} ");
            let value = page.lines().find_map(|line| line.strip_prefix(sample.as_str()));
            value.expect("the metric is present").parse().expect("a number")
        })
    }

    /// Commits an offset for each partition of a topic. Returns the coordinator's node.
    async fn commit_all(&self, name: &str) -> usize {
        let partition = |index| OffsetCommitRequestPartition {
            partition_index: index,
            committed_offset: 0,
            committed_metadata: Some(String::new()),
            ..Default::default()
        };
        let partitions = (0..PARTITIONS).map(partition).collect();
        let request_topic =
            OffsetCommitRequestTopic { name: name.to_owned(), partitions, ..Default::default() };
        let request = OffsetCommitRequest {
            group_id: "g".to_owned(),
            topics: vec![request_topic],
            ..Default::default()
        };
        for node in (0..3).cycle().take(600) {
            let soon = self.client.now() + Duration::from_secs(60);
            let response = self.connect(node).await.call(COMMIT, &request, soon).await.unwrap();
            if response.topics[0].partitions.iter().all(|partition| partition.error_code == 0) {
                return node;
            }
            self.world.sleep(Duration::from_millis(100)).await;
        }
        panic!("no node accepted the offset commit");
    }
}

#[test]
fn coordinator_reports_lag_of_partitions_on_other_brokers() {
    run(80, &[], |fixture| async move {
        fixture.in_sync(3).await;
        for (topic, partitions) in [("one", PARTITIONS), ("__consumer_offsets", 1)] {
            let soon = fixture.client.now() + Duration::from_secs(60);
            let request = single::create_topic(topic, partitions, &[], 10_000);
            let response = fixture.connect(0).await.call(CREATE, &request, soon).await.unwrap();
            let code = single::created(&response).unwrap().error_code;
            assert_eq!(ErrorCode::from_code(code), ErrorCode::None, "{topic}");
        }
        let coordinator = fixture.commit_all("one").await;
        assert_eq!(fixture.lags(coordinator).await, PARTITIONS as usize);
        // An unresponsive leader does not prevent reporting the lag of the other partitions.
        fixture.nodes[if coordinator == 2 { 1 } else { 2 }].pause();
        let lags = fixture.lags(coordinator).await;
        assert!((1..PARTITIONS as usize).contains(&lags), "{lags} of {PARTITIONS}");
    });
}

#[test]
fn topic_traffic_is_counted_on_leader_and_followers() {
    run(81, &[], |fixture| async move {
        fixture.in_sync(3).await;
        // With acks=all, the followers have the records when the response arrives.
        fixture.produce(4, 3).await;
        let leader = fixture.leader().await.0;
        assert_eq!(fixture.fetch_at(leader, 0).await, ErrorCode::None);
        let [messages, bytes, out, copied, sent] = fixture.traffic(leader).await;
        assert_eq!((messages, out, copied), (12, bytes / 4, 0), "one of four batches was read");
        assert!(sent >= 2 * bytes, "{sent} bytes sent to two followers for {bytes} bytes produced");
        for follower in (0..3).filter(|node| *node != leader) {
            assert_eq!(fixture.traffic(follower).await, [0, 0, 0, bytes, 0]);
        }
    });
}
