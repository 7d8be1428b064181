//! Tests a broker's limits on connections, fetch sessions, batches and the data to recover at startup.

use super::retention::{FETCH, Fixture, METADATA, PARTITION, PRODUCE, run, topic};
use ::client::Connection;
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Offset, Timestamp};
use protocol::ErrorCode;
use protocol::messages::create_topics::{CreatableTopic, CreateTopicsRequest};
use protocol::messages::fetch::FetchRequest;
use protocol::messages::produce::PartitionProduceResponse;
use records::batch::{BatchBuilder, BatchHeader, Compression};

/// Fetches only the first batch, without waiting.
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };

fn first_batch() -> FetchRequest {
    single::fetch(&topic(), PARTITION, Offset::ZERO, LIMITS)
}

impl Fixture {
    /// Whether a connection gets a response within a second.
    async fn is_served(&self, connection: &mut Connection) -> bool {
        let soon = self.client.now() + Duration::from_secs(1);
        connection.call(METADATA, &single::one_topic("t"), soon).await.is_ok()
    }

    /// Opens `count` connections to a node and returns those that are served.
    async fn open_connections(&self, node: usize, count: usize) -> Vec<Connection> {
        let mut served = Vec::new();
        for _ in 0..count {
            let mut connection = self.connect(node).await;
            if self.is_served(&mut connection).await {
                served.push(connection);
            }
        }
        served
    }

    /// A node to which no follower is connected.
    async fn follower_node(&self) -> usize {
        self.in_sync(3).await;
        if self.leader().await.0 == 2 { 1 } else { 2 }
    }

    /// Produces one record of `bytes` bytes, with a timestamp one hour old.
    async fn produce_one(
        &self,
        version: i16,
        bytes: usize,
        compression: Compression,
    ) -> PartitionProduceResponse {
        let mut batch = BatchBuilder::produced().compression(compression);
        batch.push(Timestamp(self.client.wall_ms() - 3_600_000), None, Some(&vec![b'x'; bytes]));
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let result = self
            .call_leader(version, &request, |response| single::produced(response).unwrap().error_code)
            .await;
        single::produced(&result.0).unwrap().clone()
    }
}

#[test]
fn connection_beyond_max_connections_waits_for_free_slot() {
    run(120, &[], |fixture| async move {
        let node = fixture.follower_node().await;
        fixture.configure(&[("max.connections", "6")]).await;
        let mut served = fixture.open_connections(node, 8).await;
        assert_eq!(served.len(), 6);
        served.truncate(4);
        fixture.seconds(1).await;
        assert_eq!(fixture.open_connections(node, 3).await.len(), 2);
        drop(served);
        fixture.configure(&[("max.connections", "0")]).await;
        assert_eq!(
            fixture.open_connections(node, 2).await.len(),
            1,
            "one connection must be allowed, so that the limit can be raised again"
        );
    });
}

#[test]
fn per_ip_connection_limit_applies_unless_overridden() {
    run(121, &[], |fixture| async move {
        let node = fixture.follower_node().await;
        fixture.configure(&[("max.connections.per.ip", "3")]).await;
        assert_eq!(fixture.open_connections(node, 8).await.len(), 3);
        // The client's address follows those of the nodes.
        let std::net::IpAddr::V4(last) = fixture.nodes[2].ip() else { panic!("the simulator uses IPv4") };
        let client = std::net::Ipv4Addr::from_bits(last.to_bits() + 1);
        fixture.configure(&[("max.connections.per.ip.overrides", &format!("nowhere:1,{client}:5"))]).await;
        fixture.open_connections(node, 1).await;
        fixture.seconds(6).await;
        assert_eq!(fixture.open_connections(node, 8).await.len(), 5);
    });
}

#[test]
fn connections_are_accepted_at_max_creation_rate() {
    run(122, &[], |fixture| async move {
        let node = fixture.follower_node().await;
        fixture.configure(&[("max.connection.creation.rate", "2")]).await;
        let began = fixture.client.now();
        assert_eq!(fixture.open_connections(node, 40).await.len(), 40);
        // The quota allows a burst of ten seconds.
        let took = fixture.client.now().since(began);
        assert!((9..=10).contains(&took.as_secs()), "{took:?}");
    });
}

#[test]
fn idle_fetch_session_is_evicted_for_new_one() {
    run(123, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let leader = fixture.leader().await.0;
        let fetch = async |connection: &mut Connection, session_id, session_epoch| {
            let request = FetchRequest { session_id, session_epoch, ..first_batch() };
            let response = connection.call(FETCH, &request, fixture.soon()).await.unwrap();
            (response.session_id, ErrorCode::from_code(response.error_code))
        };
        let [mut idle, mut busy, mut late] =
            fixture.open_connections(leader, 3).await.try_into().ok().unwrap();
        let (idle_id, busy_id) = (fetch(&mut idle, 0, 0).await.0, fetch(&mut busy, 0, 0).await.0);
        assert!(idle_id != 0 && busy_id != 0);
        for epoch in 1..=4 {
            assert_eq!(fetch(&mut late, 0, 0).await, (0, ErrorCode::None), "the session cache has two slots");
            fixture.seconds(31).await;
            assert_eq!(fetch(&mut busy, busy_id, epoch).await, (busy_id, ErrorCode::None));
        }
        assert_ne!(fetch(&mut late, 0, 0).await.0, 0);
        assert_eq!(fetch(&mut idle, idle_id, 1).await.1, ErrorCode::FetchSessionIdNotFound);
    });
}

#[test]
fn batch_larger_than_segment_is_rejected() {
    run(125, &[("segment.bytes", "1048576"), ("max.message.bytes", "3000000")], |fixture| async move {
        for (bytes, code) in [
            (1_000_000, ErrorCode::None),
            (2_000_000, ErrorCode::RecordListTooLarge),
            (3_000_000, ErrorCode::MessageTooLarge),
        ] {
            assert_eq!(fixture.produce_one(PRODUCE, bytes, Compression::None).await.error_code, code as i16);
        }
    });
}

#[test]
fn zstd_is_accepted_from_produce_version_7() {
    run(126, &[], |fixture| async move {
        for (version, code) in [(6, ErrorCode::UnsupportedCompressionType), (7, ErrorCode::None)] {
            assert_eq!(fixture.produce_one(version, 100, Compression::Zstd).await.error_code, code as i16);
        }
    });
}

#[test]
fn log_append_time_overrides_record_timestamps() {
    run(127, &[("message.timestamp.type", "LogAppendTime")], |fixture| async move {
        for compression in [Compression::None, Compression::Gzip] {
            let result = fixture.produce_one(PRODUCE, 100, compression).await;
            assert!(result.log_append_time_ms.abs_diff(fixture.client.wall_ms()) < 60_000, "{result:?}");
            let request = single::fetch(&topic(), PARTITION, Offset(result.base_offset), LIMITS);
            let read = fixture
                .call_leader(FETCH, &request, |response| single::fetched(response).unwrap().error_code)
                .await;
            let batch = single::fetched(&read.0).unwrap().records.clone().into_bytes();
            records::batch::check_crc(&batch).unwrap();
            assert_eq!(BatchHeader::parse(&batch).unwrap().base_offset.0, result.base_offset);
            let record = records::batch::records(&batch).next().unwrap().unwrap();
            assert_eq!(record.timestamp.0, result.log_append_time_ms);
        }
    });
}

#[test]
fn error_message_quoting_longest_name_fits_in_response() {
    run(128, &[], |fixture| async move {
        let topic = CreatableTopic { name: "é".repeat(16_383), num_partitions: 1, ..Default::default() };
        let request = CreateTopicsRequest { topics: vec![topic], timeout_ms: 10_000, ..Default::default() };
        let response = fixture.call(0, 2, &request).await;
        assert_eq!(response.topics[0].error_code, ErrorCode::InvalidTopicException as i16);
        assert!(response.topics[0].error_message.as_ref().unwrap().len() > 32_760);
    });
}

/// Recovery points must follow the bytes written, not only a timer, because recovery after a kill checks and
/// copies everything after them.
#[test]
fn recovery_points_keep_up_with_a_fast_producer() {
    run(129, &[], |fixture| async move {
        fixture.in_sync(3).await;
        for _ in 0..70 {
            assert_eq!(fixture.produce_one(PRODUCE, 1_000_000, Compression::None).await.error_code, 0);
        }
        // After half a second, an idle shard would advance the recovery point to the log end.
        fixture.world.sleep(model::time::Duration::from_millis(400)).await;
        for node in &fixture.nodes {
            let file = node.disk().live().read("recovery-point-offset-checkpoint".as_ref());
            let text = String::from_utf8(file.unwrap_or_default().to_vec()).unwrap();
            assert!(text.lines().any(|line| line == "t 0 68"), "64 MiB is 68 records: {text}");
        }
    });
}
