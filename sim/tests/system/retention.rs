//! Tests retention and DeleteRecords on a replicated partition, checking every replica's disk.

use super::*;
use crate::admin_requests;
use crate::runtime::{NodeHandle, World};
use ::client::Connection;
use ::client::single::{self, FetchLimits, Topic};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Instant, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::messages::delete_records::{DeleteRecordsPartition, DeleteRecordsRequest, DeleteRecordsTopic};
use protocol::{ErrorCode, Request};
use records::batch::BatchBuilder;

/// Versions that identify topics by name.
pub(super) const CREATE: i16 = 2;
const DELETE_RECORDS: i16 = 2;
pub(super) const FETCH: i16 = 11;
pub(super) const LIST: i16 = 6;
pub(super) const METADATA: i16 = 9;
pub(super) const PRODUCE: i16 = 9;

const NAME: &str = "t";
pub(super) const PARTITION: PartitionIndex = PartitionIndex(0);
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };
const EARLIEST: i64 = -2;
pub(super) const LATEST: i64 = -1;
/// Bytes of a record's value.
const VALUE: usize = 900;
const MONTH_MS: i64 = 30 * 24 * 3_600_000;

/// A controller that is a broker too, two other brokers, and a topic with a replica on each.
pub(super) struct Fixture {
    pub(super) world: World,
    pub(super) nodes: Vec<NodeHandle>,
    pub(super) client: SimRuntime,
    /// Further settings of each broker.
    pub(super) settings: &'static [(&'static str, &'static str)],
}

pub(super) fn run<Fut: Future<Output = ()>>(
    seed: u64,
    configs: &'static [(&str, &str)],
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) {
    run_with(seed, &[], configs, main);
}

/// Like `run`, with further settings of each broker.
pub(super) fn run_with<F, Fut>(
    seed: u64,
    settings: &'static [(&str, &str)],
    configs: &'static [(&str, &str)],
    main: F,
) where
    F: FnOnce(Fixture) -> Fut + Send + 'static,
    Fut: Future<Output = ()>,
{
    cluster::simulate(seed, move |world| async move {
        let nodes: Vec<NodeHandle> = (1..=3).map(|id| world.node(&format!("b{id}"))).collect();
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { world, nodes, client, settings };
        (0..3).for_each(|node| fixture.boot(node));
        fixture.wait_for_brokers().await;
        fixture.create(NAME, 1, configs).await;
        main(fixture).await
    });
}

impl Fixture {
    pub(super) fn boot(&self, node: usize) {
        self.boot_for(node, None);
    }

    /// Boots a broker that shuts down cleanly after `seconds`, if given.
    pub(super) fn boot_for(&self, node: usize, seconds: Option<u64>) {
        let own = [
            ("log.retention.check.interval.ms", "1000"),
            ("log.cleaner.backoff.ms", "1000"),
            ("log.segment.delete.delay.ms", "2000"),
            ("replica.selector.class", "org.apache.kafka.common.replica.RackAwareReplicaSelector"),
            ("max.incremental.fetch.session.cache.slots", "2"),
        ];
        let settings = cluster::settings(&self.nodes, node, 1, &[&own, self.settings].concat());
        self.nodes[node].boot(move |runtime| async move {
            let broker = start_broker(runtime.clone(), settings, 1024).await.unwrap();
            let Some(seconds) = seconds else {
                broker.stopped().await;
                return;
            };
            runtime.sleep_until(runtime.now() + Duration::from_secs(seconds)).await;
            broker.stop().await;
        });
    }

    pub(super) fn soon(&self) -> Instant {
        self.client.now() + Duration::from_secs(60)
    }

    pub(super) async fn seconds(&self, seconds: u64) {
        self.world.sleep(Duration::from_secs(seconds)).await;
    }

    /// Sends a request on a new connection.
    pub(super) async fn call<Q: Request>(&self, node: usize, version: i16, request: &Q) -> Q::Response {
        self.connect(node).await.call(version, request, self.soon()).await.unwrap()
    }

    pub(super) async fn connect(&self, node: usize) -> Connection {
        cluster::connect(&self.world, &self.client, (self.nodes[node].ip(), 9092).into()).await
    }

    /// Creates a topic with a replica of each partition on every node.
    pub(super) async fn create(&self, name: &str, partitions: i32, configs: &[(&str, &str)]) {
        let request = admin_requests::create(name, partitions, 3, configs);
        let response = self.call(0, CREATE, &request).await;
        assert_eq!(ErrorCode::from_code(response.topics[0].error_code), ErrorCode::None);
    }

    /// Sets cluster-wide broker configs and waits for them to propagate.
    pub(super) async fn configure(&self, configs: &[(&str, &str)]) {
        let request = admin_requests::set_configs((4, ""), configs);
        let response = self.call(0, 1, &request).await;
        assert_eq!(response.responses[0].error_code, 0, "{response:?}");
        self.seconds(1).await;
    }

    /// Waits until all brokers are available. Otherwise the first broker to join would always become the
    /// leader.
    pub(super) async fn wait_for_brokers(&self) {
        let request = single::one_topic(NAME);
        while self.call(0, METADATA, &request).await.brokers.len() < 3 {
            self.seconds(1).await;
        }
    }

    /// The leader's node and the size of the ISR.
    pub(super) async fn leader(&self) -> (usize, usize) {
        loop {
            let request = single::one_topic(NAME);
            let response = self.call(0, METADATA, &request).await;
            let partition = &response.topics[0].partitions[0];
            if partition.leader_id > 0 {
                return (partition.leader_id as usize - 1, partition.isr_nodes.len());
            }
            self.seconds(1).await;
        }
    }

    pub(super) async fn in_sync(&self, wanted: usize) {
        for _ in 0..60 {
            if self.leader().await.1 == wanted {
                return;
            }
            self.seconds(1).await;
        }
        panic!("the ISR did not reach size {wanted} within a minute");
    }

    /// Sends a request to the leader, retrying on leadership errors. Returns the response and its error code.
    pub(super) async fn call_leader<Q: protocol::Request>(
        &self,
        version: i16,
        request: &Q,
        code: impl Fn(&Q::Response) -> i16,
    ) -> (Q::Response, ErrorCode) {
        for _ in 0..1000 {
            let mut connection = self.connect(self.leader().await.0).await;
            if let Ok(response) = connection.call(version, request, self.soon()).await {
                match ErrorCode::from_code(code(&response)) {
                    ErrorCode::NotLeaderOrFollower
                    | ErrorCode::UnknownTopicOrPartition
                    | ErrorCode::OffsetNotAvailable => {}
                    code => return (response, code),
                }
            }
            self.world.sleep(Duration::from_millis(100)).await;
        }
        panic!("no leader responded");
    }

    /// Produces a batch of `records` records with acks=all.
    pub(super) async fn append(&self, records: usize, timeout_ms: i32) -> ErrorCode {
        let mut batch = BatchBuilder::produced();
        for _ in 0..records {
            batch.push(Timestamp(self.client.wall_ms()), None, Some(&[b'x'; VALUE]));
        }
        let request = single::produce(&topic(), PARTITION, -1, timeout_ms, batch.build());
        self.call_leader(PRODUCE, &request, |response| single::produced(response).unwrap().error_code).await.1
    }

    pub(super) async fn produce(&self, batches: usize, records: usize) {
        for _ in 0..batches {
            assert_eq!(self.append(records, 30_000).await, ErrorCode::None);
        }
    }

    pub(super) async fn offset(&self, name: i64) -> i64 {
        let request = single::list_offsets(&topic(), PARTITION, name);
        let (response, code) =
            self.call_leader(LIST, &request, |response| single::listed(response).unwrap().error_code).await;
        assert_eq!(code, ErrorCode::None);
        single::listed(&response).unwrap().offset
    }

    async fn fetch(&self, from: i64) -> ErrorCode {
        let request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
        let (response, code) =
            self.call_leader(FETCH, &request, |response| single::fetched(response).unwrap().error_code).await;
        let data = single::fetched(&response).unwrap();
        assert!(code != ErrorCode::None || data.high_watermark == from || !data.records.is_empty());
        code
    }

    /// Fetches from `node` at offset `from`, and returns the error code.
    pub(super) async fn fetch_at(&self, node: usize, from: i64) -> ErrorCode {
        let request = single::fetch(&topic(), PARTITION, Offset(from), LIMITS);
        let response = self.call(node, FETCH, &request).await;
        ErrorCode::from_code(single::fetched(&response).unwrap().error_code)
    }

    /// Sends DeleteRecords to `node`. Returns the low watermark or the error.
    pub(super) async fn delete(&self, node: usize, to: i64) -> Result<i64, ErrorCode> {
        let partitions = vec![DeleteRecordsPartition { partition_index: 0, offset: to }];
        let topics = vec![DeleteRecordsTopic { name: NAME.to_owned(), partitions }];
        let request = DeleteRecordsRequest { topics, timeout_ms: 5000 };
        let response = self.call(node, DELETE_RECORDS, &request).await;
        let result = &response.topics[0].partitions[0];
        match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => Ok(result.low_watermark),
            code => Err(code),
        }
    }

    /// Bytes of batches on each node's disk, and how many segments they are in.
    pub(super) fn stored(&self) -> Vec<(u64, usize)> {
        let stored_on = |node: &NodeHandle| {
            let live = node.disk().live();
            let logs = live
                .files()
                .filter(|(path, _)| path.starts_with("t-0") && path.extension() == Some("log".as_ref()));
            logs.fold((0, 0), |(bytes, count), (_, len)| (bytes + len, count + 1))
        };
        self.nodes.iter().map(stored_on).collect()
    }
}

pub(super) fn topic() -> Topic {
    Topic { name: NAME.to_owned(), id: TopicId(Uuid::ZERO) }
}

pub(super) const SMALL: (&str, &str) = ("internal.segment.bytes", "5000");

#[test]
fn size_retention_deletes_segments_on_every_replica() {
    run(1, &[SMALL, ("retention.bytes", "20000")], |fixture| async move {
        fixture.produce(60, 1).await;
        assert!(
            fixture.stored().iter().all(|(bytes, _)| *bytes > 55_000),
            "files are deleted only after a delay"
        );
        fixture.seconds(2).await;
        let start = fixture.offset(EARLIEST).await;
        assert!((30..=40).contains(&start) && start % 5 == 0, "the log start offset is {start}");
        assert_eq!(fixture.fetch(start - 1).await, ErrorCode::OffsetOutOfRange);
        assert_eq!(fixture.fetch(start).await, ErrorCode::None);
        fixture.seconds(4).await;
        let stored = fixture.stored();
        assert!(stored.iter().all(|(bytes, _)| (20_000..26_000).contains(bytes)), "{stored:?}");
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (start, 60));
    });
}

#[test]
fn time_retention_deletes_active_segment_durably() {
    run(2, &[SMALL, ("retention.ms", "10000")], |fixture| async move {
        fixture.produce(12, 1).await;
        fixture.seconds(5).await;
        assert_eq!(fixture.offset(EARLIEST).await, 0);
        fixture.seconds(12).await;
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (12, 12));
        assert_eq!(fixture.stored(), [(0, 1); 3]);
        fixture.nodes.iter().for_each(NodeHandle::power_loss);
        (0..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (12, 12));
        fixture.produce(1, 1).await;
        assert_eq!(
            (fixture.fetch(12).await, fixture.fetch(11).await),
            (ErrorCode::None, ErrorCode::OffsetOutOfRange)
        );
    });
}

#[test]
fn temporary_clock_jump_deletes_no_records() {
    run(7, &[SMALL, ("retention.ms", "3600000")], |fixture| async move {
        fixture.produce(12, 1).await;
        fixture.seconds(5).await;
        let clock = fixture.nodes[fixture.leader().await.0].clock();
        clock.jump_wall_ms(MONTH_MS);
        fixture.seconds(60).await;
        clock.jump_wall_ms(-MONTH_MS);
        fixture.seconds(5).await;
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (0, 12));
    });
}

#[test]
fn wrong_clock_at_startup_deletes_no_records() {
    run(8, &[SMALL, ("retention.ms", "3600000")], |fixture| async move {
        fixture.produce(12, 1).await;
        // The brokers are in their first minute, and have written no periodic checkpoint.
        for node in &fixture.nodes {
            node.power_loss();
            node.clock().jump_wall_ms(MONTH_MS);
        }
        (0..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        fixture.seconds(60).await;
        fixture.nodes.iter().for_each(|node| node.clock().jump_wall_ms(-MONTH_MS));
        fixture.seconds(5).await;
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (0, 12));
    });
}

#[test]
fn records_expire_on_brokers_that_are_killed_every_minute() {
    run(9, &[SMALL, ("retention.ms", "120000")], |fixture| async move {
        fixture.produce(12, 1).await;
        for _ in 0..6 {
            fixture.nodes.iter().for_each(NodeHandle::kill);
            fixture.seconds(20).await;
            (0..3).for_each(|node| fixture.boot(node));
            fixture.seconds(45).await;
        }
        assert_eq!(fixture.offset(EARLIEST).await, 12);
    });
}

#[test]
fn follower_below_leader_log_start_restarts_from_there() {
    run(3, &[SMALL, ("retention.bytes", "10000")], |fixture| async move {
        fixture.produce(5, 1).await;
        let stopped = (fixture.leader().await.0 + 1) % 3;
        // The controller must stay up.
        let stopped = if stopped == 0 { 1 } else { stopped };
        fixture.nodes[stopped].kill();
        fixture.in_sync(2).await;
        fixture.produce(60, 1).await;
        fixture.seconds(5).await;
        assert!(fixture.offset(EARLIEST).await > 40);
        fixture.boot(stopped);
        fixture.in_sync(3).await;
        fixture.seconds(5).await;
        let stored = fixture.stored();
        assert!(stored.iter().all(|(bytes, _)| (10_000..16_000).contains(bytes)), "{stored:?}");
    });
}

#[test]
fn delete_records_applies_on_all_replicas_before_response() {
    run(4, &[SMALL], |fixture| async move {
        fixture.produce(6, 10).await;
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.delete((leader + 1) % 3, 25).await, Err(ErrorCode::NotLeaderOrFollower));
        assert_eq!(fixture.delete(leader, 61).await, Err(ErrorCode::OffsetOutOfRange));
        assert_eq!(fixture.delete(leader, -2).await, Err(ErrorCode::OffsetOutOfRange));
        assert_eq!(fixture.delete(leader, 25).await, Ok(25));
        assert_eq!(fixture.delete(leader, 7).await, Ok(25), "the records are already deleted");
        assert_eq!(
            (fixture.fetch(24).await, fixture.fetch(25).await),
            (ErrorCode::OffsetOutOfRange, ErrorCode::None)
        );
        fixture.nodes.iter().for_each(NodeHandle::power_loss);
        (0..3).for_each(|node| fixture.boot(node));
        fixture.in_sync(3).await;
        assert_eq!(fixture.offset(EARLIEST).await, 25, "an acknowledged deletion is durable");
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.delete(leader, -1).await, Ok(60));
        fixture.seconds(3).await;
        assert_eq!((fixture.offset(EARLIEST).await, fixture.offset(LATEST).await), (60, 60));
        // The request does not wait for a dead broker.
        fixture.produce(1, 10).await;
        let stopped = if leader == 2 { 1 } else { 2 };
        fixture.nodes[stopped].kill();
        assert_eq!(fixture.delete(leader, 65).await, Ok(65));
    });
}

#[test]
fn wiped_replica_re_replicates_from_log_start_inside_batch() {
    run(5, &[SMALL, ("flush.messages", "1000000")], |fixture| async move {
        fixture.produce(6, 10).await;
        let (leader, _) = fixture.leader().await;
        assert_eq!(fixture.delete(leader, 25).await, Ok(25));
        let stopped = if leader == 2 { 1 } else { 2 };
        fixture.nodes[stopped].kill();
        fixture.in_sync(2).await;
        fixture.nodes[stopped].disk().wipe();
        fixture.boot(stopped);
        fixture.in_sync(3).await;
        assert_eq!(fixture.delete(leader, 26).await, Ok(26), "the new replica has the same log start offset");
        let stored = fixture.stored();
        assert!(
            stored[stopped].0 < 45_000 && stored[stopped].0 > 30_000,
            "the batch that holds the start, and what follows: {stored:?}"
        );
    });
}

#[test]
fn delete_records_is_rejected_for_compacted_topic() {
    run(6, &[SMALL, ("cleanup.policy", "compact"), ("retention.ms", "1000")], |fixture| async move {
        let (leader, _) = fixture.leader().await;
        // The leader may learn of the topic later than the broker that returned the metadata.
        fixture.seconds(1).await;
        assert_eq!(fixture.delete(leader, 0).await, Err(ErrorCode::PolicyViolation));
    });
}

#[test]
fn retention_frees_space_on_completely_full_disk() {
    for seed in 0..5 {
        run(seed, &[SMALL, ("retention.bytes", "20000")], |fixture| async move {
            fixture.produce(60, 1).await;
            for node in &fixture.nodes {
                let disk = node.disk();
                disk.adjust(|params| params.capacity_bytes = disk.used_bytes());
            }
            fixture.seconds(10).await;
            let stored = fixture.stored();
            assert!(stored.iter().all(|(bytes, _)| (20_000..26_000).contains(bytes)), "{stored:?}");
            fixture.produce(10, 1).await;
            assert!(fixture.offset(EARLIEST).await >= 30);
        });
    }
}

#[test]
fn segment_that_rolls_below_the_log_start_is_deleted_without_a_retention_check() {
    const NO_CHECKS: &[(&str, &str)] =
        &[("log.retention.check.interval.ms", "3600000"), ("log.initial.task.delay.ms", "3600000")];
    run_with(1, NO_CHECKS, &[SMALL], |fixture| async move {
        fixture.produce(5, 1).await;
        assert_eq!(fixture.delete(fixture.leader().await.0, 5).await, Ok(5));
        // The deletion that DeleteRecords has scheduled finds the segment still active.
        fixture.seconds(5).await;
        fixture.produce(1, 1).await;
        fixture.seconds(5).await;
        let stored = fixture.stored();
        assert!(stored.iter().all(|(bytes, segments)| *bytes < 2000 && *segments == 1), "{stored:?}");
    });
}
