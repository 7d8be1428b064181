//! Tests failover when a controller or leader hangs, cannot write or dies, and fencing of brokers with
//! unreachable addresses.

mod disks;
mod replaced_leaders;
mod silent_brokers;

use super::*;
use crate::admin_requests;
use crate::runtime::{NodeHandle, World};
use crate::trace::RecordKind;
use ::client::Connection;
use ::client::single::{self, FetchLimits, Topic};
use ::runtime::{Event, FencingReason, Runtime};
use model::time::Duration;
use model::{LeaderEpoch, Offset, PartitionIndex, Timestamp, TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::BatchBuilder;
use std::sync::{Arc, Mutex};

/// A Produce version without topic IDs.
const PRODUCE: i16 = 9;
/// A Fetch version without topic IDs.
const FETCH: i16 = 12;
const NO_EPOCH: i32 = -1;
/// Number of requests in flight when the controller is paused.
const REQUESTS: usize = 8;
/// Time limit for all responses after a new controller is elected, in nanoseconds.
const RESPONSES_WITHIN: u64 = 1_000_000_000;
/// Time limit for the new controller to fence its dead predecessor's broker, in nanoseconds, if that was
/// reachable.
const FENCED_WITHIN: u64 = 500_000_000;
/// Time limit for fencing a dead broker that was never reachable, in nanoseconds. It is shorter than the
/// session timeout.
const UNREACHABLE_FENCED_WITHIN: u64 = 5_000_000_000;
/// Time limit for leadership to move away from a full disk, in milliseconds.
const FAILOVER_WITHIN_MS: u64 = 2_000;
/// Maximum number of connection attempts in seven seconds while one broker is dead.
const CONNECTIONS_MAX: u64 = 100;

/// Three brokers, some or all of them controllers too.
pub(super) struct Fixture {
    pub(super) world: World,
    pub(super) nodes: Vec<NodeHandle>,
    pub(super) client: SimRuntime,
    /// Each controller election: the node, and the time in true nanoseconds.
    elected: Arc<Mutex<Vec<(usize, u64)>>>,
    /// Each fencing: the node, the reason and the time.
    fenced: Arc<Mutex<Vec<(usize, FencingReason, u64)>>>,
}

/// The cluster's layout.
#[derive(Clone, Copy)]
pub(super) struct ClusterLayout {
    /// Number of nodes that are controllers.
    controllers: usize,
    /// Whether the brokers advertise addresses on which nothing listens.
    unreachable: bool,
}

pub(super) const DEFAULT_LAYOUT: ClusterLayout = ClusterLayout { controllers: 3, unreachable: false };
const ONE_CONTROLLER: ClusterLayout = ClusterLayout { controllers: 1, unreachable: false };

pub(super) fn run<T: Send + 'static, Fut: Future<Output = T>>(
    seed: u64,
    layout: ClusterLayout,
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) -> T {
    cluster::simulate(seed, move |world| async move {
        let nodes: Vec<NodeHandle> = (1..=3).map(|id| world.node(&format!("b{id}"))).collect();
        let elected = Arc::new(Mutex::new(Vec::new()));
        let fenced = Arc::new(Mutex::new(Vec::new()));
        let ids: Vec<_> = nodes.iter().map(NodeHandle::id).collect();
        let (elections, fencings) = (elected.clone(), fenced.clone());
        world.subscribe(move |record| match &record.what {
            RecordKind::Event(Event::BecameLeader { partition, .. })
                if partition.topic == TopicId(Uuid::METADATA_TOPIC) =>
            {
                let at = ids.iter().position(|id| *id == record.node).expect("a node of the cluster");
                elections.lock().unwrap().push((at, record.at_nanos));
            }
            RecordKind::Event(Event::BrokerFenced { broker, sign, .. }) => {
                fencings.lock().unwrap().push((broker.0 as usize - 1, *sign, record.at_nanos));
            }
            _ => {}
        });
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { world, nodes, client, elected, fenced };
        (0..3).for_each(|node| fixture.boot(node, layout));
        main(fixture).await
    })
}

impl Fixture {
    fn boot(&self, node: usize, layout: ClusterLayout) {
        let port = if layout.unreachable { 19092 } else { 9092 };
        let advertised =
            [("advertised.listeners", &*format!("PLAINTEXT://{}:{port}", self.nodes[node].ip()))];
        cluster::boot_broker(
            &self.nodes[node],
            cluster::settings(&self.nodes, node, layout.controllers, &advertised),
        );
    }

    pub(super) async fn connect(&self, node: usize) -> Connection {
        cluster::connect(&self.world, &self.client, (self.nodes[node].ip(), 9092).into()).await
    }

    /// Creates a topic. The future yields the error code and the response time, in true nanoseconds.
    fn create(
        &self,
        mut connection: Connection,
        name: String,
    ) -> impl Future<Output = (ErrorCode, u64)> + use<> {
        let (world, deadline) = (self.world.clone(), self.client.now() + Duration::from_secs(60));
        async move {
            let request = single::create_topic(&name, 1, &[], 60_000);
            let response = connection.call(CREATE, &request, deadline).await.unwrap();
            let code = single::created(&response).unwrap().error_code;
            (ErrorCode::from_code(code), world.now_nanos())
        }
    }

    /// The brokers in the first node's metadata response.
    async fn brokers(&self) -> Vec<i32> {
        self.leader_and_brokers(&mut self.connect(0).await, "none").await.1
    }

    /// Creates a topic of one partition with three replicas.
    async fn create_replicated(&self, name: &str) {
        let request = admin_requests::create(name, 1, 3, &[]);
        let soon = self.client.now() + Duration::from_secs(10);
        let response = self.connect(0).await.call(CREATE, &request, soon).await.unwrap();
        assert_eq!(response.topics[0].error_code, 0);
    }

    /// Appends a record to a topic's partition, and waits for all replicas.
    async fn produce(&self, connection: &mut Connection, topic: &str) -> ErrorCode {
        self.produce_with(-1, connection, topic).await
    }

    async fn produce_with(&self, acks: i16, connection: &mut Connection, topic: &str) -> ErrorCode {
        let topic = Topic { name: topic.to_owned(), id: TopicId(Uuid::ZERO) };
        let mut batch = BatchBuilder::new(Offset(0), LeaderEpoch(-1));
        batch.push(Timestamp(1), None, Some(b"x"));
        let request = single::produce(&topic, PartitionIndex(0), acks, 30_000, batch.build());
        let deadline = self.client.now() + Duration::from_secs(60);
        let response = connection.call(PRODUCE, &request, deadline).await.unwrap();
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }

    /// Fetches at `from`. Returns the high watermark.
    async fn fetch(&self, node: usize, topic: &str, from: i64, epoch: i32) -> Result<i64, ErrorCode> {
        let topic = Topic { name: topic.to_owned(), id: TopicId(Uuid::ZERO) };
        let limits = FetchLimits { max_wait_ms: 500, min_bytes: 1, max_bytes: 1000 };
        let mut request = single::fetch(&topic, PartitionIndex(0), Offset(from), limits);
        request.topics[0].partitions[0].current_leader_epoch = epoch;
        let deadline = self.client.now() + Duration::from_secs(60);
        let response = self.connect(node).await.call(FETCH, &request, deadline).await.unwrap();
        let result = single::fetched(&response).unwrap();
        match ErrorCode::from_code(result.error_code) {
            ErrorCode::None => Ok(result.high_watermark),
            code => Err(code),
        }
    }

    /// The leader of a topic's partition, according to `node`.
    async fn leader_of(&self, node: usize, topic: &str) -> usize {
        self.leader_and_brokers(&mut self.connect(node).await, topic).await.0
    }

    /// The leader of a topic's partition (0 if there is no such topic) and the listed broker IDs.
    async fn leader_and_brokers(&self, connection: &mut Connection, topic: &str) -> (usize, Vec<i32>) {
        let request = single::one_topic(topic);
        let soon = self.client.now() + Duration::from_secs(10);
        let response = connection.call(METADATA, &request, soon).await.unwrap();
        let mut brokers: Vec<i32> = response.brokers.iter().map(|broker| broker.node_id).collect();
        brokers.sort();
        let leader = response.topics[0].partitions.first().map_or(0, |partition| partition.leader_id);
        ((leader - 1).max(0) as usize, brokers)
    }

    /// Waits until all three serve.
    pub(super) async fn ready(&self) {
        for node in 0..3 {
            let connection = self.connect(node).await;
            assert_eq!(self.create(connection, format!("ready-{node}")).await.0, ErrorCode::None);
        }
    }

    pub(super) async fn settled(&self) {
        self.ready().await;
        self.seconds(3).await;
    }

    pub(super) async fn seconds(&self, seconds: u64) {
        self.world.sleep(Duration::from_secs(seconds)).await;
    }

    fn fenced(&self) -> Vec<(usize, FencingReason, u64)> {
        self.fenced.lock().unwrap().clone()
    }

    pub(super) fn active(&self) -> (usize, u64) {
        *self.elected.lock().unwrap().last().expect("a controller was elected")
    }

    /// Pauses the nodes now, and resumes them after `seconds`.
    fn pause_for(&self, nodes: impl Iterator<Item = usize>, seconds: u64) {
        for node in nodes.map(|node| self.nodes[node].clone()) {
            node.pause();
            let world = self.world.clone();
            self.world.spawn(async move {
                world.sleep(Duration::from_secs(seconds)).await;
                node.resume();
            });
        }
    }

    fn ms_since(&self, nanos: u64) -> u64 {
        (self.world.now_nanos() - nanos) / 1_000_000
    }
}

fn others(node: usize) -> impl Iterator<Item = usize> {
    (0..3).filter(move |other| *other != node)
}

/// A dying process's connections close one by one, so its client may request metadata before its followers
/// notice.
#[test]
fn metadata_request_racing_leader_death_returns_new_leader() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.settled().await;
            for name in ["a", "b", "c", "d", "e", "f"] {
                fixture.create_replicated(name).await;
                fixture.seconds(3).await;
                let (leader, active) = (fixture.leader_of(0, name).await, fixture.active().0);
                if leader == active {
                    continue;
                }
                let mut connection = fixture.connect(active).await;
                let dies = async {
                    fixture.world.sleep(Duration::from_millis(3)).await;
                    fixture.nodes[leader].kill();
                };
                let ((result, _), ()) =
                    tokio::join!(biased; fixture.leader_and_brokers(&mut connection, name), dies);
                return assert_ne!(result, leader, "seed {seed}");
            }
            panic!("seed {seed}: the active controller leads every topic");
        });
    }
}

#[test]
fn forwarded_requests_complete_soon_after_paused_controller_is_replaced() {
    let mut contacted_was_elected = [false; 2];
    for seed in 0..6 {
        let itself = run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.ready().await;
            let (active, _) = fixture.active();
            let contacted = (active + 1) % 3;
            let mut requests = Vec::new();
            for n in 0..REQUESTS {
                let connection = fixture.connect(contacted).await;
                requests.push(fixture.create(connection, format!("during-{n}")));
            }
            let paused = fixture.world.now_nanos();
            fixture.nodes[active].pause();
            let requests: Vec<_> = requests.into_iter().map(|request| fixture.world.spawn(request)).collect();
            let mut responses = Vec::new();
            for request in requests {
                responses.push(request.await.expect("the task is not aborted"));
            }
            let (next, elected) = fixture.active();
            assert!(next != active && elected > paused, "a new controller should be elected");
            // One request was in flight when the controller was paused, so its outcome is unknown. The others
            // were queued.
            let unknown = responses.iter().filter(|(code, _)| *code == ErrorCode::NotController).count();
            assert!(unknown <= 1, "seed {seed}: {responses:?}");
            for (code, at) in responses {
                assert!(matches!(code, ErrorCode::None | ErrorCode::NotController), "seed {seed}: {code:?}");
                let after_ms = at.saturating_sub(elected) / 1_000_000;
                assert!(at < elected + RESPONSES_WITHIN, "seed {seed}: {after_ms} ms after the election");
            }
            next == contacted
        });
        contacted_was_elected[usize::from(itself)] = true;
    }
    assert_eq!(
        contacted_was_elected, [true; 2],
        "the seeds should cover the election of both the forwarding node and another node"
    );
}

#[test]
fn new_controller_fences_dead_predecessor() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.settled().await;
            let (dead, _) = fixture.active();
            fixture.nodes[dead].kill();
            fixture.seconds(5).await;
            let (next, elected) = fixture.active();
            assert_ne!(next, dead);
            let fenced = fixture.fenced();
            let [(id, FencingReason::Refused, at)] = fenced[..] else { panic!("seed {seed}: {fenced:?}") };
            let after_ms = at.saturating_sub(elected) / 1_000_000;
            assert!(id == dead && at < elected + FENCED_WITHIN, "seed {seed}: {id} after {after_ms} ms");
        });
    }
}

#[test]
fn metadata_request_just_after_leader_death_returns_new_leader() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.ready().await;
            fixture.create_replicated("t").await;
            fixture.seconds(3).await;
            let (mut connection, first) = (fixture.connect(0).await, fixture.leader_of(0, "t").await);
            let contacted = (first + 1) % 3;
            if contacted != 0 {
                connection = fixture.connect(contacted).await;
            }
            fixture.nodes[first].kill();
            // The earliest time at which a client could notice the death.
            fixture.world.sleep(Duration::from_millis(2)).await;
            let died = fixture.world.now_nanos();
            let (next, brokers) = fixture.leader_and_brokers(&mut connection, "t").await;
            let after_ms = (fixture.world.now_nanos() - died) / 1_000_000;
            assert_ne!(next, first, "seed {seed}, after {after_ms} ms");
            assert!(brokers.contains(&(first as i32 + 1)), "seed {seed}: {brokers:?}");
            fixture.seconds(3).await;
            let (_, brokers) = fixture.leader_and_brokers(&mut connection, "t").await;
            assert!(!brokers.contains(&(first as i32 + 1)), "seed {seed}: {brokers:?}");
        });
    }
}

#[test]
fn paused_controller_is_replaced_within_1500_ms() {
    for seed in 0..10 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.settled().await;
            let (paused_node, _) = fixture.active();
            let paused = fixture.world.now_nanos();
            fixture.nodes[paused_node].pause();
            fixture.seconds(5).await;
            let (next, elected) = fixture.active();
            let after_ms = elected.saturating_sub(paused) / 1_000_000;
            assert!(next != paused_node && after_ms < 1_500, "seed {seed}: {next} after {after_ms} ms");
            assert_eq!(fixture.fenced(), [], "seed {seed}");
        });
    }
}

#[test]
fn killed_controller_with_an_unreachable_broker_is_fenced_before_its_session_expires() {
    run(0, ClusterLayout { unreachable: true, ..DEFAULT_LAYOUT }, move |fixture| async move {
        fixture.settled().await;
        let (dead, _) = fixture.active();
        fixture.nodes[dead].kill();
        fixture.world.sleep(Duration::from_nanos(UNREACHABLE_FENCED_WITHIN)).await;
        let fenced = fixture.fenced();
        assert!(matches!(fenced[..], [(id, FencingReason::Unanswered, _)] if id == dead), "{fenced:?}");
    });
}

#[test]
fn unreachable_brokers_are_fenced_only_when_dead() {
    for seed in 0..4 {
        run(seed, ClusterLayout { unreachable: true, ..DEFAULT_LAYOUT }, move |fixture| async move {
            fixture.ready().await;
            fixture.seconds(10).await;
            // Force the election of a new controller, which has never reached any broker.
            let (first, _) = fixture.active();
            fixture.nodes[first].pause();
            fixture.seconds(3).await;
            fixture.nodes[first].resume();
            fixture.seconds(10).await;
            assert_ne!(fixture.active().0, first);
            assert_eq!(fixture.fenced(), [], "seed {seed}");
            let (dead, now) = (3 - first - fixture.active().0, fixture.world.now_nanos());
            fixture.nodes[dead].kill();
            fixture.seconds(10).await;
            let found = fixture.fenced().into_iter().filter(|(_, _, at)| *at > now).collect::<Vec<_>>();
            let [(id, FencingReason::Unanswered, at)] = found[..] else { panic!("seed {seed}: {found:?}") };
            assert!(
                id == dead && at < now + UNREACHABLE_FENCED_WITHIN,
                "seed {seed}: {id} after {} ms",
                (at - now) / 1_000_000
            );
        });
    }
}
