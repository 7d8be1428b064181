//! Tests a single broker: listeners, new partitions on a full or slow disk, a failed checkpoint fsync, and
//! corruption of the only replica.

use super::*;
use crate::disk::{DiskOp, NextFailure};
use crate::runtime::{NodeHandle, World, WorldParams, run_seed};
use ::client::Connection;
use ::client::single::{self, Topic};
use ::runtime::{Disk, File, OpenMode, Runtime};
use bytes::Bytes;
use model::time::Duration;
use model::{Instant, PartitionIndex, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::MetadataRequest;
use records::batch::BatchBuilder;
use std::net::SocketAddr;
use std::path::Path;

/// A Produce version that identifies topics by name.
const PRODUCE: i16 = 9;

/// A FindCoordinator version that takes one group.
const FIND: i16 = 3;
/// The port of a second listener.
const OUTSIDE: u16 = 9099;

/// A broker with one shard, and a client connected to it.
#[derive(Clone)]
pub(super) struct Fixture {
    pub(super) world: World,
    pub(super) broker: NodeHandle,
    client: SimRuntime,
    addr: SocketAddr,
}

pub(super) fn run<T: Send + 'static, Fut: Future<Output = T>>(
    seed: u64,
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) -> T {
    run_with(seed, |addr| vec![("listeners", format!("PLAINTEXT://{addr}"))], main)
}

/// Like `run`, with the configs that `listen` returns for the broker's address.
fn run_with<T: Send + 'static, Fut: Future<Output = T>>(
    seed: u64,
    listen: fn(SocketAddr) -> Vec<(&'static str, String)>,
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) -> T {
    cluster::simulate(seed, move |world| async move {
        let (broker, node) = (world.node("b1"), world.node("client"));
        let addr = SocketAddr::new(broker.ip(), 9092);
        cluster::boot_broker(&broker, settings(listen(addr)));
        let client = cluster::boot_client(&node);
        main(Fixture { world, broker, client, addr }).await
    })
}

fn settings(listen: Vec<(&'static str, String)>) -> BrokerSettings {
    let pairs = [("node.id", "1".to_string()), ("tidemark.shards", "1".to_string())];
    let pairs = pairs.into_iter().chain(listen).map(|(key, value)| (key.to_string(), value));
    BrokerSettings::from_pairs(pairs).unwrap().0
}

impl Fixture {
    /// Restarts the broker. Returns whether it is still running ten seconds later.
    pub(super) async fn starts(&self) -> bool {
        let listen = vec![("listeners", format!("PLAINTEXT://{}", self.addr))];
        self.broker.boot(move |runtime| async move {
            if let Ok(broker) = start_broker(runtime, settings(listen), 1024).await {
                broker.stopped().await;
            }
        });
        tokio::select! { biased;
            () = self.broker.ended() => false,
            () = self.world.sleep(Duration::from_secs(10)) => true,
        }
    }

    /// Starts the broker and kills it again. Returns whether it has accepted a record for the topic.
    async fn serves(&self, topic: &str) -> bool {
        assert!(self.starts().await);
        let code = self.produce(&mut self.connect().await, topic).await;
        self.broker.kill();
        code == ErrorCode::None
    }

    /// Inverts one byte of a file while the broker is stopped. A second call restores it.
    async fn invert(&self, path: &'static Path, at: u64) {
        self.broker.boot(move |runtime| async move {
            let file = runtime.disk().open(path, OpenMode::Write).await.unwrap();
            let byte = file.read_at(at, 1).await.unwrap()[0];
            file.write_at(at, vec![Bytes::from(vec![!byte])]).await.unwrap();
        });
        self.broker.ended().await;
    }

    fn soon(&self) -> Instant {
        self.client.now() + Duration::from_secs(60)
    }

    pub(super) async fn connect(&self) -> Connection {
        cluster::connect(&self.world, &self.client, self.addr).await
    }

    pub(super) async fn create(&self, connection: &mut Connection, name: &str, partitions: i32) -> ErrorCode {
        let request = single::create_topic(name, partitions, &[], 60_000);
        let response = connection.call(CREATE, &request, self.soon()).await.unwrap();
        ErrorCode::from_code(single::created(&response).unwrap().error_code)
    }

    pub(super) async fn produce(&self, connection: &mut Connection, name: &str) -> ErrorCode {
        let topic = Topic { name: name.to_string(), id: TopicId(Uuid::ZERO) };
        let mut batch = BatchBuilder::produced();
        batch.push(model::Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let request = single::produce(&topic, PartitionIndex(0), -1, 30_000, batch.build());
        let response = connection.call(PRODUCE, &request, self.soon()).await.unwrap();
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

#[test]
fn responses_advertise_address_of_clients_listener() {
    let listen = |addr: SocketAddr| {
        let outside = SocketAddr::new(addr.ip(), OUTSIDE);
        vec![
            ("listeners", format!("INSIDE://{addr},OUTSIDE://{outside}")),
            ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT".to_owned()),
            ("inter.broker.listener.name", "INSIDE".to_owned()),
            ("advertised.listeners", "INSIDE://broker:9092,OUTSIDE://tide.example:80".to_owned()),
        ]
    };
    run_with(5, listen, |fixture| async move {
        let outside = SocketAddr::new(fixture.addr.ip(), OUTSIDE);
        for (addr, host, port) in [(fixture.addr, "broker", 9092), (outside, "tide.example", 80)] {
            let mut connection = Fixture { addr, ..fixture.clone() }.connect().await;
            let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
            let result = connection.call(METADATA, &metadata, fixture.soon()).await.unwrap();
            assert_eq!((result.brokers[0].host.as_str(), result.brokers[0].port), (host, port));
            let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
            let result = connection.call(FIND, &find, fixture.soon()).await.unwrap();
            assert_eq!((result.error_code, result.host.as_str(), result.port), (0, host, port));
        }
    });
}

#[test]
fn idle_connection_is_closed() {
    let listen = |addr: SocketAddr| {
        vec![("listeners", format!("PLAINTEXT://{addr}")), ("connections.max.idle.ms", "10000".to_owned())]
    };
    run_with(6, listen, |fixture| async move {
        let (mut used, idle) = (fixture.connect().await, fixture.connect().await);
        for _ in 0..6 {
            fixture.world.sleep(Duration::from_secs(4)).await;
            let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
            used.call(METADATA, &metadata, fixture.soon()).await.unwrap();
        }
        assert!(!idle.is_open());
        fixture.world.sleep(Duration::from_secs(9)).await;
        assert!(used.is_open());
        fixture.world.sleep(Duration::from_secs(2)).await;
        assert!(!used.is_open());
    });
}

#[test]
fn topic_created_on_full_disk_works_once_space_is_free() {
    let mut waited = 0;
    for left_bytes in (0..800).step_by(20) {
        waited += u32::from(run(left_bytes, move |fixture| async move {
            let mut connection = fixture.connect().await;
            assert_eq!(fixture.create(&mut connection, "before", 1).await, ErrorCode::None);
            let disk = fixture.broker.disk();
            disk.adjust(|params| params.capacity_bytes = disk.used_bytes() + left_bytes);
            let created = fixture.create(&mut connection, "topic", 1).await;
            let produced = fixture.produce(&mut connection, "topic").await;
            fixture.world.sleep(Duration::from_secs(5)).await;
            disk.adjust(|params| params.capacity_bytes = 0);
            fixture.world.sleep(Duration::from_secs(3)).await;
            match created {
                ErrorCode::KafkaStorageError => {
                    assert_eq!(produced, ErrorCode::UnknownTopicOrPartition);
                    assert_eq!(fixture.create(&mut connection, "topic", 1).await, ErrorCode::None);
                }
                created => assert_eq!(created, ErrorCode::None, "{left_bytes} bytes left"),
            }
            assert_eq!(fixture.produce(&mut connection, "topic").await, ErrorCode::None);
            assert_eq!(fixture.produce(&mut connection, "before").await, ErrorCode::None);
            assert_eq!((fixture.broker.is_up(), fixture.broker.incarnation()), (true, 1));
            created == ErrorCode::None && produced == ErrorCode::NotLeaderOrFollower
        }));
    }
    assert!(waited > 0, "no disk size had space for the topic's metadata but not for its partition's files");
}

#[test]
fn failed_checkpoint_fsync_stops_broker() {
    for checkpoint in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
        run(1, move |fixture| async move {
            let mut connection = fixture.connect().await;
            assert_eq!(fixture.create(&mut connection, "topic", 1).await, ErrorCode::None);
            assert_eq!(fixture.produce(&mut connection, "topic").await, ErrorCode::None);
            let next = NextFailure { op: DiskOp::Sync, path_contains: checkpoint.to_owned() };
            fixture.broker.disk().fail_next(next);
            // The checkpoints are written once a minute.
            fixture.world.sleep(Duration::from_secs(70)).await;
            assert!(!fixture.broker.is_up(), "{checkpoint}");
        });
    }
}

#[test]
fn corrupt_only_replica_is_never_truncated() {
    run(1, |fixture| async move {
        let mut connection = fixture.connect().await;
        assert_eq!(fixture.create(&mut connection, "topic", 1).await, ErrorCode::None);
        for _ in 0..3 {
            assert_eq!(fixture.produce(&mut connection, "topic").await, ErrorCode::None);
        }
        fixture.broker.kill();
        let path = Path::new("topic-0/00000000000000000000.log");
        let stored = || fixture.broker.disk().live().read(path).unwrap();
        // In the second batch.
        let at = stored().len() as u64 / 2;
        fixture.invert(path, at).await;
        let corrupt = stored();
        for start in ["first", "second"] {
            assert!(!fixture.serves("topic").await, "the {start} time");
            assert!(stored() == corrupt, "the {start} time");
        }
        fixture.invert(path, at).await;
        assert!(fixture.serves("topic").await);
    });
}

#[test]
fn corrupt_log_neither_stops_other_logs_nor_hides_their_later_corruption() {
    run(1, |fixture| async move {
        let mut connection = fixture.connect().await;
        for topic in ["one", "other"] {
            assert_eq!(fixture.create(&mut connection, topic, 1).await, ErrorCode::None);
            for _ in 0..3 {
                assert_eq!(fixture.produce(&mut connection, topic).await, ErrorCode::None);
            }
        }
        fixture.broker.kill();
        let one = Path::new("one-0/00000000000000000000.log");
        let other = Path::new("other-0/00000000000000000000.log");
        let stored = |path| fixture.broker.disk().live().read(path).unwrap();
        // In the second batch.
        let at = stored(one).len() as u64 / 2;
        fixture.invert(one, at).await;
        assert!(fixture.serves("other").await);
        // Corrupt the record that the broker has just written.
        let corrupted_at = stored(other).len() as u64 - 1;
        fixture.invert(other, corrupted_at).await;
        let corrupt = stored(other);
        assert!(!fixture.serves("other").await);
        assert!(stored(other) == corrupt);
    });
}

#[test]
fn partitions_beyond_descriptor_limit_are_written() {
    run(1, |fixture| async move {
        let mut connection = fixture.connect().await;
        assert_eq!(fixture.create(&mut connection, "large", 1100).await, ErrorCode::None);
        let topic = Topic { name: "large".to_string(), id: TopicId(Uuid::ZERO) };
        for round in 0..2 {
            for index in 0..1100 {
                let mut batch = BatchBuilder::produced();
                batch.push(model::Timestamp(fixture.client.wall_ms()), None, Some(b"value"));
                let request = single::produce(&topic, PartitionIndex(index), -1, 30_000, batch.build());
                let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
                let produced = single::produced(&response).unwrap();
                assert_eq!((produced.error_code, produced.base_offset), (0, round));
            }
            let open = fixture.broker.disk().open_files();
            assert!(open < 400, "{open} open files; the limit allows 384 segment files and a few others");
        }
    });
}

#[test]
fn busy_partitions_do_not_keep_descriptors_from_others() {
    run(1, |fixture| async move {
        let (mut busy, mut other) = (fixture.connect().await, fixture.connect().await);
        assert_eq!(fixture.create(&mut busy, "large", 400).await, ErrorCode::None);
        let produce = async |connection: &mut Connection, indexes: std::ops::Range<i32>| {
            let mut batch = BatchBuilder::produced();
            batch.push(model::Timestamp(fixture.client.wall_ms()), None, Some(b"value"));
            let topic = Topic { name: "large".to_string(), id: TopicId(Uuid::ZERO) };
            let mut request = single::produce(&topic, PartitionIndex(0), -1, 30_000, batch.build());
            let parts = &mut request.topic_data[0].partition_data;
            *parts = vec![parts[0].clone(); indexes.len()];
            parts.iter_mut().zip(indexes).for_each(|(part, index)| part.index = index);
            let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
            assert!(response.responses[0].partition_responses.iter().all(|part| part.error_code == 0));
        };
        produce(&mut busy, 0..300).await;
        let keep_busy = async {
            for _ in 0..100 {
                produce(&mut busy, 0..300).await;
            }
        };
        tokio::select! { biased;
            () = keep_busy => panic!("the other partitions got no descriptor"),
            () = produce(&mut other, 300..400) => {}
        }
    });
}

#[test]
fn connections_beyond_descriptor_limit_wait() {
    run(1, |fixture| async move {
        let mut first = fixture.connect().await;
        assert_eq!(fixture.create(&mut first, "topic", 1).await, ErrorCode::None);
        let mut held = Vec::new();
        for _ in 1..384 {
            held.push(fixture.connect().await);
        }
        assert_eq!(fixture.produce(&mut held[382], "topic").await, ErrorCode::None);
        let mut beyond = fixture.connect().await;
        let waiting = fixture.produce(&mut beyond, "topic");
        tokio::pin!(waiting);
        tokio::select! { biased;
            code = &mut waiting => panic!("served beside 384 others: {code:?}"),
            () = fixture.world.sleep(Duration::from_secs(5)) => {}
        }
        held.pop();
        assert_eq!(waiting.await, ErrorCode::None);
    });
}

#[test]
fn partition_is_served_while_other_logs_are_opened() {
    let (served, took) = run(1, |fixture| async move {
        let mut connection = fixture.connect().await;
        assert_eq!(fixture.create(&mut connection, "busy", 1).await, ErrorCode::None);
        let mut other = fixture.connect().await;
        let request = single::create_topic("many", 300, &[], 60_000);
        let began = fixture.client.now();
        let creating = other.send(CREATE, &request).await.unwrap();
        let created = creating.response(fixture.soon());
        tokio::pin!(created);
        let mut served = 0;
        loop {
            tokio::select! { biased;
                response = &mut created => {
                    assert_eq!(single::created(&response.unwrap()).unwrap().error_code, 0);
                    return (served, fixture.client.now().since(began));
                }
                produced = fixture.produce(&mut connection, "busy") => {
                    assert_eq!(produced, ErrorCode::None);
                    served += 1;
                }
            }
        }
    });
    // An fsync takes a millisecond here, and opening 300 logs takes about a thousand of them.
    assert!(served > 10, "{served} requests were served while 300 logs were opened in {took:?}");
}

#[test]
fn inter_broker_listener_is_exempt_from_connection_rate_limit() {
    let listen = |addr: SocketAddr| {
        vec![
            ("listeners", format!("INSIDE://{addr},OUTSIDE://{}:{OUTSIDE}", addr.ip())),
            ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT".to_owned()),
            ("inter.broker.listener.name", "INSIDE".to_owned()),
            ("max.connection.creation.rate", "0".to_owned()),
        ]
    };
    run_with(7, listen, |fixture| async move {
        let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
        fixture.connect().await.call(METADATA, &metadata, fixture.soon()).await.unwrap();
        for (addr, seconds) in [(fixture.addr, 0), (SocketAddr::new(fixture.addr.ip(), OUTSIDE), 1)] {
            let began = fixture.client.now();
            let mut connection = Fixture { addr, ..fixture.clone() }.connect().await;
            connection.call(METADATA, &metadata, fixture.soon()).await.unwrap();
            assert_eq!(fixture.client.now().since(began).as_secs(), seconds);
        }
    });
}

/// A sole node must elect itself before it registers. Otherwise a 50 ms retry backoff would dominate its
/// startup.
#[test]
fn single_node_startup_waits_only_for_its_disk() {
    for seed in 0..8 {
        let mut params = WorldParams::default();
        params.disk.slow_percent = 1;
        let finished = run_seed(seed, params, |world| async move {
            let broker = world.node("b1");
            let listen = vec![("listeners", format!("PLAINTEXT://{}:9092", broker.ip()))];
            let (sender, result) = tokio::sync::oneshot::channel();
            broker.boot(move |runtime| async move {
                let began = runtime.now();
                let broker = start_broker(runtime.clone(), settings(listen), 1024).await.unwrap();
                sender.send(runtime.now().since(began)).unwrap();
                broker.stopped().await;
            });
            result.await.unwrap()
        });
        let took = finished.unwrap_or_else(|failure| panic!("{failure}")).value;
        assert!(took < Duration::from_millis(25), "seed {seed}: {took:?} of simulated time");
    }
}

#[test]
fn large_batches_are_sent_from_their_files() {
    run(1, |fixture| async move {
        let mut connection = fixture.connect().await;
        assert_eq!(fixture.create(&mut connection, "large", 2).await, ErrorCode::None);
        let topic = Topic { name: "large".to_string(), id: TopicId(Uuid::ZERO) };
        let limits = single::FetchLimits { max_wait_ms: 100, min_bytes: 1, max_bytes: 4 << 20 };
        let mut fetch = single::fetch(&topic, PartitionIndex(0), model::Offset(1), limits);
        let second = single::fetch(&topic, PartitionIndex(1), model::Offset(0), limits);
        fetch.topics[0].partitions.extend(second.topics[0].partitions.clone());
        // A read from disk reserves its whole limit in the response.
        fetch.topics[0].partitions.iter_mut().for_each(|partition| partition.partition_max_bytes = 1 << 20);
        for fill in 0..8u8 {
            let mut batch = BatchBuilder::produced();
            batch.push(model::Timestamp(fixture.client.wall_ms()), None, Some(&[fill; 100_000]));
            let request =
                single::produce(&topic, PartitionIndex(i32::from(fill % 2)), -1, 30_000, batch.build());
            connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
        }
        let from_cache = connection.call(12, &fetch, fixture.soon()).await.unwrap();
        assert!(from_cache.responses[0].partitions.iter().all(|data| data.records.len() > 300_000));
        // A restart empties the tail cache.
        fixture.broker.kill();
        assert!(fixture.starts().await);
        let mut connection = fixture.connect().await;
        for _ in 0..2 {
            assert!(connection.call(12, &fetch, fixture.soon()).await.unwrap() == from_cache);
        }
    });
}

#[test]
fn first_retention_check_comes_after_the_initial_task_delay() {
    let configs = |addr| {
        let listeners = ("listeners", format!("PLAINTEXT://{addr}"));
        vec![listeners, ("log.retention.ms", "1000".into()), ("log.initial.task.delay.ms", "50000".into())]
    };
    run_with(1, configs, |fixture| async move {
        let mut connection = fixture.connect().await;
        assert_eq!(fixture.create(&mut connection, "t", 1).await, ErrorCode::None);
        assert_eq!(fixture.produce(&mut connection, "t").await, ErrorCode::None);
        let topic = Topic { name: "t".into(), id: TopicId(Uuid::ZERO) };
        let earliest = single::list_offsets(&topic, PartitionIndex(0), -2);
        for (seconds, log_start) in [(45, 0), (15, 1)] {
            fixture.world.sleep(Duration::from_secs(seconds)).await;
            let response = connection.call(6, &earliest, fixture.soon()).await.unwrap();
            assert_eq!(single::listed(&response).unwrap().offset, log_start);
        }
    });
}
