//! Tests topics that are deleted and recreated under the same name while the broker is killed or loses power.
//! Deleted records never appear in the new topic, its acknowledged records are kept, and no directory is left
//! over.

use super::*;
use crate::random::Stream;
use crate::runtime::{NodeHandle, World};
use ::client::single::{self, FetchLimits, Topic};
use ::client::{Connection, Pending};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Instant, Offset, PartitionIndex, TopicId};
use protocol::ErrorCode;
use protocol::messages::delete_topics::{DeleteTopicState, DeleteTopicsRequest};
use protocol::messages::produce::ProduceRequest;
use records::batch::BatchBuilder;
use std::collections::{BTreeMap, BTreeSet};
use std::net::SocketAddr;
use std::sync::{Arc, Mutex};
use tokio::sync::watch;

/// Versions that identify topics by ID.
const CREATE: i16 = 7;
const DELETE: i16 = 6;
const METADATA: i16 = 12;
const PRODUCE: i16 = 13;
const FETCH: i16 = 13;

/// The default of `file.delete.delay.ms`.
const DELETE_DELAY: Duration = Duration::from_secs(60);
const NAME: &str = "topic";
const PARTITIONS: i32 = 3;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 << 20 };

/// A broker, a client, and what the client knows.
struct Fixture {
    world: World,
    broker: NodeHandle,
    addr: SocketAddr,
    client: SimRuntime,
    stream: Stream,
    connection: Option<Connection>,
    /// The acknowledged records of each topic, as partition and value.
    acknowledged: BTreeMap<TopicId, BTreeSet<(i32, String)>>,
    /// Topics that are known to be deleted.
    deleted: BTreeSet<TopicId>,
    sent: u64,
    crashes: u64,
    /// Requests a clean shutdown of the broker.
    stop: Arc<Mutex<watch::Sender<bool>>>,
}

/// The outcome of a request is unknown, because the broker went down.
struct Unknown;

fn run<Fut: Future<Output = ()>>(seed: u64, main: impl FnOnce(Fixture) -> Fut + Send + 'static) {
    cluster::simulate(seed, |world| async move {
        let (broker, node) = (world.node("b1"), world.node("client"));
        let addr = SocketAddr::new(broker.ip(), 9092);
        let client = cluster::boot_client(&node);
        let stream = world.stream("deletions");
        let fixture = Fixture {
            world,
            broker,
            addr,
            client,
            stream,
            connection: None,
            acknowledged: BTreeMap::new(),
            deleted: BTreeSet::new(),
            sent: 0,
            crashes: 0,
            stop: Arc::new(Mutex::new(watch::Sender::new(false))),
        };
        boot(&fixture.broker, addr, &fixture.stop);
        main(fixture).await
    });
}

fn boot(broker: &NodeHandle, addr: SocketAddr, stop: &Mutex<watch::Sender<bool>>) {
    let (sender, mut stop_requested) = watch::channel(false);
    *stop.lock().unwrap() = sender;
    broker.boot(move |runtime| async move {
        let pairs = [("node.id", "1".to_string()), ("tidemark.shards", "3".to_string())];
        let listen = [("listeners", format!("PLAINTEXT://{addr}"))];
        let pairs = pairs.into_iter().chain(listen).map(|(key, value)| (key.to_string(), value));
        let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
        let broker = start_broker(runtime, settings, 1024).await.unwrap();
        tokio::select! { biased;
            stopped = broker.stopped() => panic!("the broker stopped unexpectedly: {stopped:?}"),
            _ = stop_requested.wait_for(|stop_requested| *stop_requested) => {}
        }
        assert_eq!(broker.stop().await, Stopped::Clean);
    });
}

/// Accepts the errors of a topic that is being deleted. A deletion sent before a crash may take effect after
/// the restart.
fn check_code(code: i16) -> Result<(), Unknown> {
    match ErrorCode::from_code(code) {
        ErrorCode::None => Ok(()),
        ErrorCode::NotLeaderOrFollower | ErrorCode::UnknownTopicId => Err(Unknown),
        code => panic!("{code:?}"),
    }
}

impl Fixture {
    fn soon(&self) -> Instant {
        self.client.now() + Duration::from_secs(30)
    }

    async fn call<Q: protocol::Request>(
        &mut self,
        version: i16,
        request: &Q,
    ) -> Result<Q::Response, Unknown> {
        let mut connection = match self.connection.take() {
            Some(connection) => connection,
            None => self.connect().await,
        };
        let response = connection.call(version, request, self.soon()).await.map_err(|_| Unknown)?;
        self.connection = Some(connection);
        Ok(response)
    }

    async fn connect(&self) -> Connection {
        cluster::connect(&self.world, &self.client, self.addr).await
    }

    /// The current topic with this name, if any.
    async fn current(&mut self) -> Option<Topic> {
        loop {
            if let Ok(response) = self.call(METADATA, &single::one_topic(NAME)).await {
                let topic = response.topics.first().expect("one topic was requested");
                let id = TopicId(topic.topic_id);
                if topic.error_code != 0 {
                    assert_eq!(ErrorCode::from_code(topic.error_code), ErrorCode::UnknownTopicOrPartition);
                    return None;
                }
                assert!(!self.deleted.contains(&id), "deleted topic {id} reappeared");
                return Some(Topic { name: NAME.to_string(), id });
            }
        }
    }

    async fn create(&mut self) -> Result<(), Unknown> {
        let response = self.call(CREATE, &single::create_topic(NAME, PARTITIONS, &[], 30_000)).await?;
        assert_eq!(single::created(&response).unwrap().error_code, 0);
        Ok(())
    }

    /// Sends a record without waiting for the response, so that the next step races with it.
    async fn send(&mut self, topic: &Topic) -> Result<Pending<ProduceRequest>, Unknown> {
        let partition = PartitionIndex(self.stream.below(PARTITIONS as u64) as i32);
        let mut batch = BatchBuilder::produced();
        batch.push(model::Timestamp(self.client.wall_ms()), None, Some(topic.id.to_string().as_bytes()));
        let request = single::produce(topic, partition, -1, 30_000, batch.build());
        let mut other = self.connect().await;
        other.send(PRODUCE, &request).await.map_err(|_| Unknown)
    }

    async fn delete(&mut self, topic: &Topic) -> Result<(), Unknown> {
        let _waiting = self.send(topic).await?;
        let topics = vec![DeleteTopicState { name: None, topic_id: topic.id.0 }];
        let request = DeleteTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };
        let response = self.call(DELETE, &request).await?;
        check_code(response.responses[0].error_code)?;
        self.deleted.insert(topic.id);
        Ok(())
    }

    /// Deletes the topic and recreates it before the deletion's response arrives.
    async fn replace(&mut self, topic: &Topic) -> Result<(), Unknown> {
        let topics = vec![DeleteTopicState { name: None, topic_id: topic.id.0 }];
        let request = DeleteTopicsRequest { topics, timeout_ms: 30_000, ..Default::default() };
        let _waiting = self.send(topic).await?;
        let mut other = self.connect().await;
        let deleting = other.send(DELETE, &request).await.map_err(|_| Unknown)?;
        loop {
            let response = self.call(CREATE, &single::create_topic(NAME, PARTITIONS, &[], 30_000)).await?;
            match ErrorCode::from_code(single::created(&response).unwrap().error_code) {
                ErrorCode::None => break,
                // The creation overtook the deletion.
                code => assert_eq!(code, ErrorCode::TopicAlreadyExists),
            }
        }
        self.deleted.insert(topic.id);
        let response = deleting.response(self.soon()).await.map_err(|_| Unknown)?;
        check_code(response.responses[0].error_code)?;
        Ok(())
    }

    async fn produce(&mut self, topic: &Topic) -> Result<(), Unknown> {
        let partition = self.stream.below(PARTITIONS as u64) as i32;
        let value = format!("{} {}", topic.id, self.sent);
        self.sent += 1;
        let mut batch = BatchBuilder::produced();
        batch.push(model::Timestamp(self.client.wall_ms()), None, Some(value.as_bytes()));
        let request = single::produce(topic, PartitionIndex(partition), -1, 30_000, batch.build());
        let response = self.call(PRODUCE, &request).await?;
        check_code(single::produced(&response).unwrap().error_code)?;
        self.acknowledged.entry(topic.id).or_default().insert((partition, value));
        Ok(())
    }

    /// Checks that the topic has only its own records, including all acknowledged ones.
    async fn check(&mut self) -> Result<(), Unknown> {
        let Some(topic) = self.current().await else { return Ok(()) };
        let mut found = BTreeSet::new();
        for partition in 0..PARTITIONS {
            let mut from = Offset(0);
            loop {
                let request = single::fetch(&topic, PartitionIndex(partition), from, LIMITS);
                let response = self.call(FETCH, &request).await?;
                let data = single::fetched(&response).unwrap();
                check_code(data.error_code)?;
                let bytes = data.records.clone().into_bytes();
                if bytes.is_empty() {
                    break;
                }
                for batch in records::batch::split(bytes) {
                    let batch = batch.unwrap();
                    for record in records::batch::records(&batch) {
                        let record = record.unwrap();
                        let value = String::from_utf8(record.value.unwrap().to_vec()).unwrap();
                        assert!(
                            value.starts_with(&topic.id.to_string()),
                            "{value} appears in topic {}",
                            topic.id
                        );
                        found.insert((partition, value));
                        from = record.offset.plus(1);
                    }
                }
            }
        }
        let lost: Vec<_> =
            self.acknowledged.get(&topic.id).into_iter().flatten().filter(|at| !found.contains(at)).collect();
        assert!(lost.is_empty(), "acknowledged records {lost:?} of topic {} are lost", topic.id);
        Ok(())
    }

    /// Takes the broker down after a short random delay, and restarts it.
    fn crash_soon(&mut self) {
        self.crashes += 1;
        let after = Duration::from_micros(self.stream.between(0, 40_000));
        let down = Duration::from_millis(self.stream.between(1, 50));
        let how = self.stream.below(3);
        let (world, broker, addr) = (self.world.clone(), self.broker.clone(), self.addr);
        let stop = self.stop.clone();
        self.world.spawn(async move {
            world.sleep(after).await;
            match how {
                0 => broker.power_loss(),
                1 => broker.kill(),
                _ => {
                    stop.lock().unwrap().send_replace(true);
                    while broker.is_up() {
                        world.sleep(Duration::from_millis(1)).await;
                    }
                }
            }
            world.sleep(down).await;
            boot(&broker, addr, &stop);
        });
    }

    /// Performs one random operation.
    async fn step(&mut self) -> Result<(), Unknown> {
        match self.current().await {
            None => self.create().await,
            Some(topic) => match self.stream.below(5) {
                0 => self.delete(&topic).await,
                1 => self.replace(&topic).await,
                _ => self.produce(&topic).await,
            },
        }
    }

    /// The partition directories of the test topic.
    fn dirs(&self) -> Vec<String> {
        let live = self.broker.disk().live();
        let dirs = live.dirs().map(|dir| dir.to_string_lossy().into_owned());
        dirs.filter(|dir| dir.starts_with(NAME)).collect()
    }
}

#[test]
fn recreated_topic_has_no_records_of_deleted_topic() {
    run(1, |mut fixture| async move {
        for _ in 0..20 {
            fixture.create().await.ok().unwrap();
            let topic = fixture.current().await.unwrap();
            for _ in 0..5 {
                fixture.produce(&topic).await.ok().unwrap();
            }
            fixture.check().await.ok().unwrap();
            fixture.replace(&topic).await.ok().unwrap();
            let topic = fixture.current().await.unwrap();
            fixture.check().await.ok().unwrap();
            fixture.produce(&topic).await.ok().unwrap();
            fixture.check().await.ok().unwrap();
            fixture.delete(&topic).await.ok().unwrap();
            assert!(fixture.current().await.is_none());
        }
        fixture.world.sleep(DELETE_DELAY + Duration::from_secs(1)).await;
        assert_eq!(fixture.dirs(), Vec::<String>::new());
        assert!(
            fixture.broker.disk().open_files() < 20,
            "file descriptors of deleted topics were not closed"
        );
    });
}

#[test]
fn topic_deletion_and_recreation_survive_crashes() {
    for seed in 0..60 {
        run(seed, |mut fixture| async move {
            for _ in 0..12 {
                fixture.crash_soon();
                // Keep going until shortly after the broker has gone down.
                let end = fixture.world.now_nanos() + 150_000_000;
                while fixture.world.now_nanos() < end {
                    let _ = fixture.step().await;
                }
                while fixture.check().await.is_err() {}
            }
            fixture.world.sleep(DELETE_DELAY + Duration::from_secs(2)).await;
            let exists = fixture.current().await.is_some();
            let (strays, dirs): (Vec<String>, Vec<String>) =
                fixture.dirs().into_iter().partition(|dir| dir.ends_with("-stray"));
            assert!(strays.len() as u64 <= fixture.crashes * PARTITIONS as u64, "{strays:?}");
            assert_eq!(dirs.len(), if exists { PARTITIONS as usize } else { 0 }, "{dirs:?}");
        });
    }
}

#[test]
fn stray_directory_gets_its_records_from_the_journal() {
    run(1, |mut fixture| async move {
        fixture.create().await.ok().unwrap();
        let topic = fixture.current().await.unwrap();
        for _ in 0..30 {
            fixture.produce(&topic).await.ok().unwrap();
        }
        let values = fixture.acknowledged[&topic.id].clone();
        let disk = fixture.broker.disk();
        let stored_in = |dirs: &str| {
            let image = disk.durable();
            let paths = image.files().map(|(path, _)| path);
            let segments = paths.filter(|path| path.to_string_lossy().contains(dirs));
            let text = String::from_iter(
                segments.map(|path| String::from_utf8_lossy(&image.read(path).unwrap()).into_owned()),
            );
            // The count of headers follows the value.
            values.iter().filter(|(_, value)| text.contains(&format!("{value}\0"))).count()
        };
        let mut image = disk.durable();
        fixture.broker.power_loss();
        let other_topic = "version: 0\ntopic_id: BBBBBBBBBBBBBBBBBBBBBA";
        let files = Vec::from_iter(image.files().map(|(path, _)| {
            let name = path.to_string_lossy().into_owned();
            let is_id = name.starts_with(NAME) && name.ends_with("partition.metadata");
            (name, if is_id { other_topic.into() } else { image.read(path).unwrap() })
        }));
        image.set_files(files);
        disk.load(&image);
        assert!(stored_in("topic-") < values.len(), "no record depends on the journal");

        boot(&fixture.broker, fixture.addr, &fixture.stop);
        fixture.world.sleep(Duration::from_secs(5)).await;
        assert_eq!(stored_in("-stray/"), values.len());
    });
}

#[test]
fn delayed_fetch_completes_when_topic_is_deleted() {
    run(1, |mut fixture| async move {
        fixture.create().await.ok().unwrap();
        let topic = fixture.current().await.unwrap();
        let mut other = fixture.connect().await;
        let limits = FetchLimits { max_wait_ms: 20_000, min_bytes: 1, max_bytes: 1000 };
        let request = single::fetch(&topic, PartitionIndex(0), Offset(0), limits);
        let waiting = other.send(FETCH, &request).await.unwrap();
        fixture.world.sleep(Duration::from_millis(100)).await;
        let began = fixture.client.now();
        fixture.delete(&topic).await.ok().unwrap();
        let response = waiting.response(fixture.soon()).await.unwrap();
        let code = ErrorCode::from_code(single::fetched(&response).unwrap().error_code);
        assert!(matches!(code, ErrorCode::NotLeaderOrFollower | ErrorCode::UnknownTopicId), "{code:?}");
        assert!(fixture.client.now().since(began) < Duration::from_secs(1));
    });
}
