//! Tests that a planned change of leader neither loses nor repeats a record with acks=1.

mod elections;
mod shutdowns;

use super::retention::{CREATE, Fixture, LATEST, PARTITION, PRODUCE, run, topic};
use crate::admin_requests;
use crate::net::{Latency, LinkParams};
use ::client::single;
use ::runtime::Runtime;
use model::Timestamp;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};
use protocol::messages::create_topics::CreatableReplicaAssignment;
use protocol::messages::elect_leaders::{ElectLeadersRequest, TopicPartitions};
use records::batch::BatchBuilder;

/// Latency between the brokers. A producer gets several responses in that time.
const ONE_WAY_US: u64 = 20_000;
/// The time between a response and the producer's next request.
const PRODUCE_EVERY: Duration = Duration::from_millis(10);
const PAGE_CACHE: &[(&str, &str)] = &[("flush.messages", "1000000")];
const MIN_2: (&str, &str) = ("min.insync.replicas", "2");

impl Fixture {
    async fn start_move(&self, replicas: &[i32]) {
        self.start_move_of(&topic().name, replicas).await;
    }

    async fn start_move_of(&self, name: &str, replicas: &[i32]) {
        let partitions = vec![ReassignablePartition { partition_index: 0, replicas: Some(replicas.into()) }];
        let topics = vec![ReassignableTopic { name: name.into(), partitions }];
        let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
        assert_eq!(self.call(0, 0, &request).await.responses[0].partitions[0].error_code, 0);
    }

    /// Moves the partition to these brokers with the first as its leader, and slows the links between all.
    async fn place_on(&self, replicas: &[i32]) {
        self.in_sync(3).await;
        for step in [&replicas[..1], replicas] {
            self.start_move(step).await;
            self.seconds(2).await;
        }
        assert_eq!(self.leader().await, (replicas[0] as usize - 1, replicas.len()));
        let net = self.world.net();
        let slow = LinkParams { latency: Latency::fixed(ONE_WAY_US), ..net.params().link };
        for (from, to) in [(0, 1), (0, 2), (1, 0), (1, 2), (2, 0), (2, 1)] {
            net.set_link(self.nodes[from].id(), self.nodes[to].id(), Some(slow));
        }
    }

    /// Produces with acks=1 for `seconds`, and runs `change` after the first. Checks that the log has exactly
    /// the acknowledged records. Returns the longest time between two acknowledgements.
    async fn produce_during(&self, seconds: u64, change: impl Future<Output = ()>) -> Duration {
        let produce = async {
            let (mut last, mut longest, mut next) = (self.client.now(), Duration::ZERO, 0);
            let end = last + Duration::from_secs(seconds);
            let mut connection = self.connect(self.leader().await.0).await;
            while self.client.now() < end {
                let mut batch = BatchBuilder::produced();
                batch.push(Timestamp(self.client.wall_ms()), None, Some(b"x"));
                let request = single::produce(&topic(), PARTITION, 1, 30_000, batch.build());
                let response = connection.call(PRODUCE, &request, self.soon()).await.unwrap();
                let result = single::produced(&response).unwrap();
                match ErrorCode::from_code(result.error_code) {
                    ErrorCode::None => {
                        assert_eq!(result.base_offset, next, "a record was lost or repeated");
                        longest = longest.max(self.client.now().since(last));
                        (last, next) = (self.client.now(), next + 1);
                    }
                    ErrorCode::NotLeaderOrFollower => connection = self.connect(self.leader().await.0).await,
                    code => panic!("{code:?}"),
                }
                self.world.sleep(PRODUCE_EVERY).await;
            }
            (next, longest.max(self.client.now().since(last)))
        };
        let change = async {
            self.seconds(1).await;
            change.await;
        };
        let ((acknowledged, longest), ()) = tokio::join!(biased; produce, change);
        self.seconds(2).await;
        assert_eq!(self.offset(LATEST).await, acknowledged);
        longest
    }
}

#[test]
fn move_to_a_new_replica_loses_nothing() {
    for (seed, configs) in (0..).zip([&[][..], PAGE_CACHE, &[MIN_2]]) {
        run(seed, configs, |fixture| async move {
            fixture.place_on(&[2]).await;
            let longest = fixture.produce_during(4, fixture.start_move(&[3])).await;
            assert_eq!(fixture.leader().await, (2, 1));
            assert!(longest < Duration::from_millis(500), "{longest:?}");
        });
    }
}

#[test]
fn move_that_keeps_the_leader_delays_no_request() {
    run(3, &[], |fixture| async move {
        fixture.place_on(&[2]).await;
        let longest = fixture.produce_during(3, fixture.start_move(&[2, 3])).await;
        assert_eq!(fixture.leader().await, (1, 2));
        assert!(longest < Duration::from_millis(40), "{longest:?}");
    });
}

/// The fetch that begins a session must not wait, or the follower cannot add the second partition.
#[test]
fn follower_of_a_new_leader_fetches_its_second_partition_at_once() {
    (0..6).for_each(moves_two_partitions_to_a_new_leader);
}

fn moves_two_partitions_to_a_new_leader(seed: u64) {
    run(seed, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let leader = (fixture.leader().await.0 + 1) % 3;
        let [new, old] = [leader, (leader + 1) % 3].map(|node| node as i32 + 1);
        for name in ["first", "second"] {
            let mut request = admin_requests::create(name, -1, -1, &[MIN_2]);
            request.topics[0].assignments =
                vec![CreatableReplicaAssignment { partition_index: 0, broker_ids: vec![old, new] }];
            assert_eq!(fixture.call(0, CREATE, &request).await.topics[0].error_code, 0);
            fixture.start_move_of(name, &[new, old]).await;
        }
        fixture.seconds(2).await;
        for name in ["first", "second"] {
            let topic_partitions = Some(vec![TopicPartitions { topic: name.into(), partitions: vec![0] }]);
            fixture.call(0, 2, &ElectLeadersRequest { topic_partitions, ..Default::default() }).await;
            fixture.world.sleep(Duration::from_millis(100)).await;
        }
        let (second, began) = (single::Topic { name: "second".into(), ..topic() }, fixture.client.now());
        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(fixture.client.wall_ms()), None, Some(b"x"));
        let request = single::produce(&second, PARTITION, -1, 30_000, batch.build());
        let response = fixture.call(leader, PRODUCE, &request).await;
        assert_eq!(single::produced(&response).unwrap().error_code, 0);
        let took = fixture.client.now().since(began);
        assert!(took < Duration::from_millis(100), "{took:?}");
    });
}
