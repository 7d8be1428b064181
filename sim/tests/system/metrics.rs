//! Tests Prometheus metrics: the lag of groups across brokers, per-topic traffic, errors and elections.

use super::retention::{CREATE, Fixture, run};
use ::client::single;
use ::runtime::{Runtime, Stream};
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_share_group_offsets as alter;
use protocol::messages::create_topics::CreatableReplicaAssignment;
use protocol::messages::offset_commit::{
    OffsetCommitRequest, OffsetCommitRequestPartition, OffsetCommitRequestTopic,
};
use std::net::SocketAddr;
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// A version that identifies topics by name.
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
    pub(super) async fn traffic(&self, node: usize) -> [u64; 5] {
        let page = self.page(node).await;
        let names = ["messages_in", "bytes_in", "bytes_out", "replication_bytes_in", "replication_bytes_out"];
        names.map(|name| {
            let sample = format!("tidemark_topic_{name}_total{{topic=\"t\"}} ");
            let value = page.lines().find_map(|line| line.strip_prefix(sample.as_str()));
            value.expect("the metric is present").parse().expect("a number")
        })
    }

    /// The sum of a series over some nodes, or `None` if none of them reports it.
    pub(super) async fn sum(&self, nodes: &[usize], series: &str) -> Option<u64> {
        let mut sum = None;
        for node in nodes {
            let page = self.page(*node).await;
            if let Some(value) = page.lines().find_map(|line| line.strip_prefix(series)?.strip_prefix(' ')) {
                *sum.get_or_insert(0) += value.parse::<u64>().expect("a number");
            }
        }
        sum
    }

    /// Creates a share group without members, at offset 2 of the topic.
    async fn start_share_group(&self) {
        let partitions =
            vec![alter::AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 2 }];
        let topics =
            vec![alter::AlterShareGroupOffsetsRequestTopic { topic_name: "t".to_owned(), partitions }];
        let request = alter::AlterShareGroupOffsetsRequest { group_id: "queue".to_owned(), topics };
        for node in (0..3).cycle().take(600) {
            let response = self.call(node, 0, &request).await;
            if response.error_code == 0 && response.responses[0].partitions[0].error_code == 0 {
                return;
            }
            self.world.sleep(Duration::from_millis(100)).await;
        }
        panic!("no node set the start offset");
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
            let response = self.call(node, COMMIT, &request).await;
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

#[test]
fn share_group_backlog_is_reported_once_after_leaders_and_coordinators_move() {
    const BACKLOG: &str = r#"tidemark_share_group_lag{group="queue",topic="t"}"#;
    // The seeds place the leader and the coordinators on different nodes. Node 0 is the only controller.
    for seed in 82..85 {
        run(seed, &[], |fixture| async move {
            fixture.in_sync(3).await;
            fixture.create("__consumer_offsets", 1, &[]).await;
            fixture.create("__share_group_state", 1, &[]).await;
            fixture.produce(4, 3).await;
            // A follower learns the last high watermark when its fetch's wait ends.
            fixture.seconds(1).await;
            fixture.start_share_group().await;
            assert_eq!(fixture.sum(&[0, 1, 2], BACKLOG).await, Some(10));
            for (victim, other) in [(1, 2), (2, 1)] {
                fixture.nodes[victim].power_loss();
                let during = fixture.sum(&[0, other], BACKLOG).await;
                assert!(matches!(during, None | Some(10)), "{during:?}");
                fixture.seconds(15).await;
                assert_eq!(fixture.sum(&[0, other], BACKLOG).await, Some(10));
                fixture.boot(victim);
                fixture.seconds(15).await;
                assert_eq!(fixture.sum(&[0, 1, 2], BACKLOG).await, Some(10));
            }
        });
    }
}

#[test]
fn requests_and_errors_are_counted_once_also_when_forwarded() {
    run(85, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let (all, leader) = (&[0, 1, 2], fixture.leader().await.0);
        fixture.produce(4, 3).await;
        assert_eq!(fixture.fetch_at(leader, 99).await, ErrorCode::OffsetOutOfRange);
        // The active controller serves one request itself, and gets the other two in envelopes.
        for node in 0..3 {
            let request = single::create_topic("t", 1, &[], 10_000);
            fixture.call(node, CREATE, &request).await;
        }
        let errors = "kafka_network_requestmetrics_errors_total";
        for (series, expected) in [
            (format!(r#"{errors}{{request="Fetch",error="OFFSET_OUT_OF_RANGE"}}"#), 1),
            (format!(r#"{errors}{{request="CreateTopics",error="TOPIC_ALREADY_EXISTS"}}"#), 3),
            (r#"kafka_server_brokertopicmetrics_totalproducerequests_total{topic="t"}"#.to_owned(), 4),
            (r#"kafka_server_brokertopicmetrics_failedfetchrequests_total{topic="t"}"#.to_owned(), 0),
            ("kafka_controller_kafkacontroller_activecontrollercount".to_owned(), 1),
            (r#"kafka_server_raftmetrics_current_state{current_state="observer"}"#.to_owned(), 2),
        ] {
            assert_eq!(fixture.sum(all, &series).await, Some(expected), "{series}");
        }
        fixture.seconds(1).await;
        let connections = r#"kafka_server_socket_server_metrics_connection_count{listener="PLAINTEXT"}"#;
        let before = fixture.sum(&[0], connections).await.unwrap();
        let extra = fixture.connect(0).await;
        assert_eq!(fixture.sum(&[0], connections).await, Some(before + 1));
        drop(extra);
        fixture.seconds(1).await;
        assert_eq!(fixture.sum(&[0], connections).await, Some(before));
        let fetches = r#"kafka_server_brokertopicmetrics_totalfetchrequests_total{topic="t"}"#;
        assert!(fixture.sum(all, fetches).await > Some(4));
    });
}

#[test]
fn only_an_unclean_election_is_counted_as_one() {
    const UNCLEAN: &str = "kafka_controller_controllerstats_uncleanleaderelections_total";
    run(86, &[], |fixture| async move {
        let unclean = ("unclean.leader.election.enable".to_owned(), "true".to_owned());
        let mut request = single::create_topic("risky", -1, &[unclean], 10_000);
        request.topics[0].assignments =
            vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![2, 3] }];
        request.topics[0].replication_factor = -1;
        let response = fixture.call(0, CREATE, &request).await;
        assert_eq!(single::created(&response).unwrap().error_code, 0);
        for node in [1, 2] {
            fixture.nodes[node].power_loss();
            fixture.seconds(15).await;
        }
        assert_eq!(fixture.sum(&[0], UNCLEAN).await, Some(0));
        fixture.boot(1);
        fixture.seconds(600).await;
        assert_eq!(fixture.sum(&[0], UNCLEAN).await, Some(1));
    });
}
