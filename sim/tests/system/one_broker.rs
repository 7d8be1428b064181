//! Tests a single broker: listeners, new partitions on a full or slow disk, a failed checkpoint fsync, and
//! corruption of the only replica.

use super::*;
use crate::disk::{DiskOp, NextFailure};
use crate::runtime::{NodeHandle, World, WorldKnobs, run_seed};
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

/// An early CreateTopics version.
const CREATE: i16 = 2;
/// A Produce version that identifies topics by name.
const PRODUCE: i16 = 9;

/// A Metadata version, and a FindCoordinator version that takes one group.
const METADATA: i16 = 9;
const FIND: i16 = 3;
/// The port of a second listener.
const OUTSIDE: u16 = 9099;

/// A broker with one shard, and a client connected to it.
#[derive(Clone)]
struct Scene {
    world: World,
    broker: NodeHandle,
    client: SimRuntime,
    addr: SocketAddr,
}

fn run<T, F, Fut>(seed: u64, main: F) -> T
where
    F: FnOnce(Scene) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    run_with(seed, |addr| vec![("listeners", format!("PLAINTEXT://{addr}"))], main)
}

/// Like `run`, with the configs that `listen` returns for the broker's address.
fn run_with<T, F, Fut>(seed: u64, listen: fn(SocketAddr) -> Vec<(&'static str, String)>, main: F) -> T
where
    F: FnOnce(Scene) -> Fut + Send + 'static,
    Fut: Future<Output = T>,
    T: Send + 'static,
{
    let finished = run_seed(seed, WorldKnobs::default(), move |world| async move {
        let (broker, node) = (world.node("b1"), world.node("client"));
        let addr = SocketAddr::new(broker.ip(), 9092);
        broker.boot(move |runtime| async move {
            Broker::start(runtime, settings(listen(addr)), 1024).await.unwrap().stopped().await;
        });
        let mut client = None;
        node.boot(|runtime| {
            client = Some(runtime);
            std::future::pending()
        });
        main(Scene { world, broker, client: client.unwrap(), addr }).await
    });
    finished.unwrap_or_else(|failure| panic!("{failure}")).value
}

fn settings(listen: Vec<(&'static str, String)>) -> BrokerSettings {
    let pairs = [("node.id", "1".to_string()), ("tidemark.shards", "1".to_string())];
    let pairs = pairs.into_iter().chain(listen).map(|(key, value)| (key.to_string(), value));
    BrokerSettings::from_pairs(pairs).unwrap().0
}

impl Scene {
    /// Restarts the broker. Returns whether it is still running ten seconds later.
    async fn starts(&self) -> bool {
        let listen = vec![("listeners", format!("PLAINTEXT://{}", self.addr))];
        self.broker.boot(move |runtime| async move {
            if let Ok(broker) = Broker::start(runtime, settings(listen), 1024).await {
                broker.stopped().await;
            }
        });
        tokio::select! { biased;
            () = self.broker.ended() => false,
            () = self.world.sleep(Duration::from_secs(10)) => true,
        }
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

    async fn connect(&self) -> Connection<SimRuntime> {
        loop {
            match Connection::open(&self.client, self.addr, "test", self.soon()).await {
                Ok(connection) => return connection,
                Err(_) => self.world.sleep(Duration::from_millis(10)).await,
            }
        }
    }

    async fn create(
        &self,
        connection: &mut Connection<SimRuntime>,
        name: &str,
        partitions: i32,
    ) -> ErrorCode {
        let request = single::create_topic(name, partitions, &[], 60_000);
        let response = connection.call(CREATE, &request, self.soon()).await.unwrap();
        ErrorCode::from_code(single::created(&response).unwrap().error_code)
    }

    async fn produce(&self, connection: &mut Connection<SimRuntime>, name: &str) -> ErrorCode {
        let topic = Topic { name: name.to_string(), id: TopicId(Uuid::ZERO) };
        let mut batch = BatchBuilder::produced();
        batch.push(model::Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let request = single::produce(&topic, PartitionIndex(0), -1, 30_000, batch.build());
        let response = connection.call(PRODUCE, &request, self.soon()).await.unwrap();
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

#[test]
fn whoever_comes_by_a_listener_is_told_where_brokers_are_on_it() {
    let listen = |addr: SocketAddr| {
        let outside = SocketAddr::new(addr.ip(), OUTSIDE);
        vec![
            ("listeners", format!("INSIDE://{addr},OUTSIDE://{outside}")),
            ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT".to_owned()),
            ("inter.broker.listener.name", "INSIDE".to_owned()),
            ("advertised.listeners", "INSIDE://broker:9092,OUTSIDE://tide.example:80".to_owned()),
        ]
    };
    run_with(5, listen, |scene| async move {
        let outside = SocketAddr::new(scene.addr.ip(), OUTSIDE);
        for (addr, host, port) in [(scene.addr, "broker", 9092), (outside, "tide.example", 80)] {
            let mut connection = Scene { addr, ..scene.clone() }.connect().await;
            let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
            let told = connection.call(METADATA, &metadata, scene.soon()).await.unwrap();
            assert_eq!((told.brokers[0].host.as_str(), told.brokers[0].port), (host, port));
            let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
            let told = connection.call(FIND, &find, scene.soon()).await.unwrap();
            assert_eq!((told.error_code, told.host.as_str(), told.port), (0, host, port));
        }
    });
}

#[test]
fn a_connection_ends_when_nobody_has_used_it_for_long() {
    let listen = |addr: SocketAddr| {
        vec![("listeners", format!("PLAINTEXT://{addr}")), ("connections.max.idle.ms", "10000".to_owned())]
    };
    run_with(6, listen, |scene| async move {
        let (mut used, idle) = (scene.connect().await, scene.connect().await);
        for _ in 0..6 {
            scene.world.sleep(Duration::from_secs(4)).await;
            let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
            used.call(METADATA, &metadata, scene.soon()).await.unwrap();
        }
        assert!(!idle.is_open());
        scene.world.sleep(Duration::from_secs(9)).await;
        assert!(used.is_open());
        scene.world.sleep(Duration::from_secs(2)).await;
        assert!(!used.is_open());
    });
}

#[test]
fn a_topic_created_on_a_full_disk_can_be_used_once_there_is_space() {
    let mut waited = 0;
    for left_bytes in (0..800).step_by(20) {
        waited += u32::from(run(left_bytes, move |scene| async move {
            let mut connection = scene.connect().await;
            assert_eq!(scene.create(&mut connection, "before", 1).await, ErrorCode::None);
            let disk = scene.broker.disk();
            disk.adjust(|knobs| knobs.capacity_bytes = disk.used_bytes() + left_bytes);
            let created = scene.create(&mut connection, "topic", 1).await;
            let produced = scene.produce(&mut connection, "topic").await;
            scene.world.sleep(Duration::from_secs(5)).await;
            disk.adjust(|knobs| knobs.capacity_bytes = 0);
            scene.world.sleep(Duration::from_secs(3)).await;
            match created {
                ErrorCode::KafkaStorageError => {
                    assert_eq!(produced, ErrorCode::UnknownTopicOrPartition);
                    assert_eq!(scene.create(&mut connection, "topic", 1).await, ErrorCode::None);
                }
                created => assert_eq!(created, ErrorCode::None, "{left_bytes} bytes left"),
            }
            assert_eq!(scene.produce(&mut connection, "topic").await, ErrorCode::None);
            assert_eq!(scene.produce(&mut connection, "before").await, ErrorCode::None);
            assert_eq!((scene.broker.is_up(), scene.broker.incarnation()), (true, 1));
            created == ErrorCode::None && produced == ErrorCode::NotLeaderOrFollower
        }));
    }
    assert!(waited > 0, "no size of the disk was between the topic's records and its partition's files");
}

#[test]
fn a_checkpoint_that_fails_to_sync_ends_the_broker() {
    for checkpoint in ["recovery-point-offset-checkpoint", "replication-offset-checkpoint"] {
        run(1, move |scene| async move {
            let mut connection = scene.connect().await;
            assert_eq!(scene.create(&mut connection, "topic", 1).await, ErrorCode::None);
            assert_eq!(scene.produce(&mut connection, "topic").await, ErrorCode::None);
            let next = NextFailure { op: DiskOp::Sync, path_contains: checkpoint.to_owned() };
            scene.broker.disk().fail_next(next);
            // The checkpoints are written once a minute.
            scene.world.sleep(Duration::from_secs(70)).await;
            assert!(!scene.broker.is_up(), "{checkpoint}");
        });
    }
}

#[test]
fn what_has_rotted_of_the_only_copy_is_never_cut_off() {
    run(1, |scene| async move {
        let mut connection = scene.connect().await;
        assert_eq!(scene.create(&mut connection, "topic", 1).await, ErrorCode::None);
        for _ in 0..3 {
            assert_eq!(scene.produce(&mut connection, "topic").await, ErrorCode::None);
        }
        scene.broker.kill();
        let path = Path::new("topic-0/00000000000000000000.log");
        let stored = || scene.broker.disk().live().read(path).unwrap();
        // In the second batch.
        let at = stored().len() as u64 / 2;
        scene.invert(path, at).await;
        let rotten = stored();
        for start in ["first", "second"] {
            assert!(!scene.starts().await, "the {start} time");
            assert!(stored() == rotten, "the {start} time");
        }
        scene.invert(path, at).await;
        assert!(scene.starts().await);
        let mut connection = scene.connect().await;
        assert_eq!(scene.produce(&mut connection, "topic").await, ErrorCode::None);
    });
}

#[test]
fn a_start_that_ends_for_one_damaged_log_leaves_the_others_to_the_next_as_they_are() {
    run(1, |scene| async move {
        let mut connection = scene.connect().await;
        for topic in ["one", "other"] {
            assert_eq!(scene.create(&mut connection, topic, 1).await, ErrorCode::None);
            for _ in 0..3 {
                assert_eq!(scene.produce(&mut connection, topic).await, ErrorCode::None);
            }
        }
        scene.broker.kill();
        let one = Path::new("one-0/00000000000000000000.log");
        let other = Path::new("other-0/00000000000000000000.log");
        let stored = |path| scene.broker.disk().live().read(path).unwrap();
        // In the second batch.
        let at = stored(one).len() as u64 / 2;
        scene.invert(one, at).await;
        assert!(!scene.starts().await);
        // Repair the first log and corrupt the second in the same way. No startup has seen this corruption
        // yet.
        scene.invert(one, at).await;
        scene.invert(other, at).await;
        let rotten = stored(other);
        assert!(!scene.starts().await);
        assert!(stored(other) == rotten);
    });
}

#[test]
fn partitions_beyond_the_descriptors_are_refused_and_nothing_breaks() {
    run(1, |scene| async move {
        let mut connection = scene.connect().await;
        assert_eq!(scene.create(&mut connection, "small", 100).await, ErrorCode::None);
        assert_eq!(scene.create(&mut connection, "large", 285).await, ErrorCode::PolicyViolation);
        assert_eq!(scene.create(&mut connection, "fits", 284).await, ErrorCode::None);
        assert_eq!(scene.create(&mut connection, "one", 1).await, ErrorCode::PolicyViolation);
        assert_eq!(scene.produce(&mut connection, "fits").await, ErrorCode::None);
        let open = scene.broker.disk().open_files();
        assert!((384..500).contains(&open), "{open} files for 384 partitions: one each, and a few");
    });
}

#[test]
fn connections_beyond_the_descriptors_wait() {
    run(1, |scene| async move {
        let mut first = scene.connect().await;
        assert_eq!(scene.create(&mut first, "topic", 1).await, ErrorCode::None);
        let mut held = Vec::new();
        for _ in 1..384 {
            held.push(scene.connect().await);
        }
        assert_eq!(scene.produce(&mut held[382], "topic").await, ErrorCode::None);
        let mut beyond = scene.connect().await;
        let waiting = scene.produce(&mut beyond, "topic");
        tokio::pin!(waiting);
        tokio::select! { biased;
            code = &mut waiting => panic!("served beside 384 others: {code:?}"),
            () = scene.world.sleep(Duration::from_secs(5)) => {}
        }
        held.pop();
        assert_eq!(waiting.await, ErrorCode::None);
    });
}

#[test]
fn a_partition_is_served_while_others_are_opened() {
    let (served, took) = run(1, |scene| async move {
        let mut connection = scene.connect().await;
        assert_eq!(scene.create(&mut connection, "busy", 1).await, ErrorCode::None);
        let mut other = scene.connect().await;
        let request = single::create_topic("many", 300, &[], 60_000);
        let began = scene.client.now();
        let creating = other.send(CREATE, &request).await.unwrap();
        let created = creating.answer(scene.soon());
        tokio::pin!(created);
        let mut served = 0;
        loop {
            tokio::select! { biased;
                response = &mut created => {
                    assert_eq!(single::created(&response.unwrap()).unwrap().error_code, 0);
                    return (served, scene.client.now().since(began));
                }
                produced = scene.produce(&mut connection, "busy") => {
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
fn brokers_with_a_listener_of_their_own_do_not_wait_behind_clients() {
    let listen = |addr: SocketAddr| {
        vec![
            ("listeners", format!("INSIDE://{addr},OUTSIDE://{}:{OUTSIDE}", addr.ip())),
            ("listener.security.protocol.map", "INSIDE:PLAINTEXT,OUTSIDE:PLAINTEXT".to_owned()),
            ("inter.broker.listener.name", "INSIDE".to_owned()),
            ("max.connection.creation.rate", "0".to_owned()),
        ]
    };
    run_with(7, listen, |scene| async move {
        let metadata = MetadataRequest { topics: Some(Vec::new()), ..MetadataRequest::default() };
        scene.connect().await.call(METADATA, &metadata, scene.soon()).await.unwrap();
        for (addr, seconds) in [(scene.addr, 0), (SocketAddr::new(scene.addr.ip(), OUTSIDE), 1)] {
            let began = scene.client.now();
            let mut connection = Scene { addr, ..scene.clone() }.connect().await;
            connection.call(METADATA, &metadata, scene.soon()).await.unwrap();
            assert_eq!(scene.client.now().since(began).as_secs(), seconds);
        }
    });
}

/// A sole node must elect itself before it registers. Otherwise a 50 ms retry backoff would dominate its
/// startup.
#[test]
fn a_node_by_itself_waits_for_little_but_its_disk() {
    for seed in 0..8 {
        let mut knobs = WorldKnobs::default();
        knobs.disk.slow_percent = 1;
        let finished = run_seed(seed, knobs, |world| async move {
            let broker = world.node("b1");
            let listen = vec![("listeners", format!("PLAINTEXT://{}:9092", broker.ip()))];
            let (tell, told) = tokio::sync::oneshot::channel();
            broker.boot(move |runtime| async move {
                let began = runtime.now();
                let broker = Broker::start(runtime.clone(), settings(listen), 1024).await.unwrap();
                tell.send(runtime.now().since(began)).unwrap();
                broker.stopped().await;
            });
            told.await.unwrap()
        });
        let took = finished.unwrap_or_else(|failure| panic!("{failure}")).value;
        assert!(took < Duration::from_millis(25), "seed {seed}: {took:?} of simulated time");
    }
}
