//! Tests a dynamic quorum whose controllers advertise wrong addresses, or move to new ones.

use super::*;
use crate::runtime::{NodeHandle, World};
use ::client::{Connection, single};
use ::runtime::Runtime;
use formatter::{Formatting, InitialControllers, InitialFeatures, format_directories};
use model::Uuid;
use model::time::Duration;
use protocol::messages::add_raft_voter::{AddRaftVoterRequest, Listener};
use protocol::messages::describe_quorum::{
    DescribeQuorumRequest, DescribeQuorumResponse, RequestedPartitionData, RequestedTopicData,
};
use protocol::{ErrorCode, Request};
use std::net::SocketAddr;

/// The controller ports of nodes 1 to 3 when they are formatted.
const PORTS: [u16; 3] = [9101, 9102, 9103];
const NEW_PORTS: [u16; 3] = [9201, 9202, 9203];
const CLOSED_PORT: u16 = 9999;
const BROKER_PORT: u16 = 9092;

/// Three nodes that are brokers and controllers. The first `voters` of them are the initial voters.
struct Fixture {
    world: World,
    nodes: Vec<NodeHandle>,
    client: SimRuntime,
    voters: usize,
}

fn run<Fut: Future<Output = ()>>(
    seed: u64,
    voters: usize,
    main: impl FnOnce(Fixture) -> Fut + Send + 'static,
) {
    cluster::simulate(seed, move |world| async move {
        let nodes = (1..=3).map(|id| world.node(&format!("b{id}"))).collect();
        let client = cluster::boot_client(&world.node("client"));
        let fixture = Fixture { world, nodes, client, voters };
        (0..3).for_each(|node| fixture.boot(node, PORTS, PORTS[node]));
        fixture.seconds(10).await;
        main(fixture).await
    });
}

impl Fixture {
    /// Boots a node that lists all `ports` as bootstrap servers, listens on its own, and advertises another.
    fn boot(&self, node: usize, ports: [u16; 3], advertised: u16) {
        let (ip, address) =
            (self.nodes[node].ip(), |node: usize| format!("{}:{}", self.nodes[node].ip(), ports[node]));
        let listeners = |port| format!("PLAINTEXT://{ip}:{BROKER_PORT},CONTROLLER://{ip}:{port}");
        let pairs = [
            ("node.id", (node + 1).to_string()),
            ("process.roles", "broker,controller".to_owned()),
            ("tidemark.shards", "1".to_owned()),
            ("tidemark.cluster.id", "c2ltdWxhdGVkY2x1c3RlcQ".to_owned()),
            ("controller.listener.names", "CONTROLLER".to_owned()),
            ("controller.quorum.bootstrap.servers", [0, 1, 2].map(address).join(",")),
            ("listeners", listeners(ports[node])),
            ("advertised.listeners", listeners(advertised)),
        ];
        let voter = |node: usize| format!("{}@{}:{}", node + 1, address(node), Uuid([node as u8 + 1; 16]));
        let initial = match node < self.voters {
            true => InitialControllers::Listed(
                (0..self.voters).map(|node| voter(node).parse().unwrap()).collect(),
            ),
            false => InitialControllers::None,
        };
        self.nodes[node].boot(move |runtime| async move {
            let pairs = pairs.into_iter().map(|(key, value)| (key.to_owned(), value));
            let (settings, _) = BrokerSettings::from_pairs(pairs).unwrap();
            if formatter::identity(&runtime).await.unwrap().is_none() {
                let formatting = Formatting::default();
                let features = InitialFeatures::default();
                format_directories(&runtime, &settings, formatting, &[], Some(&initial), &features)
                    .await
                    .unwrap();
            }
            start_broker(runtime, settings, 1024).await.unwrap().stopped().await;
        });
    }

    async fn seconds(&self, seconds: u64) {
        self.world.sleep(Duration::from_secs(seconds)).await;
    }

    async fn call<Q: Request>(&self, node: usize, version: i16, request: &Q) -> Q::Response {
        let addr = SocketAddr::new(self.nodes[node].ip(), BROKER_PORT);
        let deadline = self.client.now() + Duration::from_secs(20);
        let mut connection = Connection::open(&self.client, addr, "test", deadline).await.unwrap();
        connection.call(version, request, deadline).await.unwrap()
    }

    async fn describe(&self, node: usize) -> DescribeQuorumResponse {
        let partitions = vec![RequestedPartitionData { partition_index: 0 }];
        let topics = vec![RequestedTopicData { topic_name: "__cluster_metadata".to_owned(), partitions }];
        self.call(node, 2, &DescribeQuorumRequest { topics }).await
    }

    /// The index of the leader, and the voters' stored ports.
    async fn quorum(&self, node: usize) -> (usize, Vec<u16>) {
        let response = self.describe(node).await;
        let state = &response.topics[0].partitions[0];
        assert_eq!(state.error_code, 0, "{response:?}");
        (state.leader_id as usize - 1, response.nodes.iter().map(|node| node.listeners[0].port).collect())
    }

    async fn assert_commits(&self, node: usize, topic: &str) {
        let response = self.call(node, 2, &single::create_topic(topic, 1, &[], 10_000)).await;
        assert_eq!(response.topics[0].error_code, 0, "{response:?}");
    }
}

#[test]
fn voter_is_added_only_at_an_address_where_it_responds() {
    run(0, 1, |fixture| async move {
        let described = fixture.describe(0).await;
        let observers = &described.topics[0].partitions[0].observers;
        let voter_directory_id = observers.iter().find(|it| it.replica_id == 2).unwrap().replica_directory_id;
        let add = async |node: usize, port| {
            let host = fixture.nodes[node].ip().to_string();
            let listeners = vec![Listener { name: "CONTROLLER".to_owned(), host, port }];
            let request = AddRaftVoterRequest {
                cluster_id: None,
                timeout_ms: 10_000,
                voter_id: 2,
                voter_directory_id,
                listeners,
                ..AddRaftVoterRequest::default()
            };
            let response = fixture.call(0, 0, &request).await;
            (ErrorCode::from_code(response.error_code), response.error_message.unwrap_or_default())
        };
        for (node, port, cause) in [
            (1, CLOSED_PORT, "the connection was refused"),
            (1, BROKER_PORT, "the listener there does not serve the metadata quorum"),
            (2, PORTS[2], "the node there has another node ID or directory ID"),
        ] {
            let message =
                format!("The leader cannot reach node 2 at {}:{port}: {cause}.", fixture.nodes[node].ip());
            assert_eq!(add(node, port).await, (ErrorCode::RequestTimedOut, message));
            assert_eq!(fixture.quorum(0).await.1, PORTS[..1]);
        }
        assert_eq!(add(1, PORTS[1]).await.0, ErrorCode::None);
        assert_eq!(fixture.quorum(0).await.1, PORTS[..2]);
    });
}

/// The other survivor misses a record, so only the voter with the wrong address can win the election.
#[test]
fn voter_that_advertises_an_unreachable_address_keeps_its_stored_one_and_can_lead() {
    for seed in 0..3 {
        run(seed, 3, |fixture| async move {
            let (leader, _) = fixture.quorum(0).await;
            let (wrong, other) = ((leader + 1) % 3, (leader + 2) % 3);
            fixture.nodes[wrong].kill();
            fixture.boot(wrong, PORTS, CLOSED_PORT);
            fixture.seconds(15).await;
            assert_eq!(fixture.quorum(leader).await, (leader, PORTS.into()));

            fixture.nodes[other].kill();
            fixture.seconds(5).await;
            fixture.assert_commits(leader, "before").await;
            fixture.nodes[leader].kill();
            fixture.boot(other, PORTS, PORTS[other]);
            fixture.seconds(30).await;
            fixture.assert_commits(other, "after").await;
            assert_eq!(fixture.quorum(other).await.1, PORTS);
        });
    }
}

#[test]
fn quorum_recovers_after_all_voters_have_moved() {
    for (seed, voters) in [(0, 3), (1, 3), (2, 2), (3, 1)] {
        run(seed, voters, move |fixture| async move {
            fixture.assert_commits(0, "before").await;
            fixture.nodes.iter().for_each(NodeHandle::kill);
            // A majority suffices.
            (0..2).for_each(|node| fixture.boot(node, NEW_PORTS, NEW_PORTS[node]));
            fixture.seconds(15).await;
            fixture.assert_commits(0, "moved").await;
            fixture.boot(2, NEW_PORTS, NEW_PORTS[2]);
            fixture.seconds(15).await;
            assert_eq!(fixture.quorum(2).await.1, NEW_PORTS[..voters]);
            let topics = fixture.call(2, 9, &single::one_topic("before")).await.topics;
            assert_eq!((topics[0].error_code, topics[0].partitions.len()), (0, 1));
        });
    }
}
