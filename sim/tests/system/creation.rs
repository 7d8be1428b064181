//! Tests a new topic whose leader takes longer to open the log than another broker takes to respond.

use super::retention::{CREATE, Fixture, METADATA, PARTITION, PRODUCE, run};
use crate::admin_requests;
use crate::net::Latency;
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use model::{Timestamp, TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::BatchBuilder;

/// The node that leads each new topic, and its id.
const LEADER: (usize, i32) = (1, 2);
/// One-way network latency, in microseconds.
const TRIP_US: u64 = 200;
/// Fsync latency on the leader, in microseconds. It is longer than the client needs to reach the leader.
const SYNC_US: u64 = 10_000;

impl Fixture {
    async fn slow_down(&self) {
        self.in_sync(3).await;
        // Let the earlier writes finish on all nodes, so that they are idle.
        self.seconds(1).await;
        let mut net = self.world.net().params();
        net.link.latency = Latency::fixed(TRIP_US);
        self.world.net().set_params(net);
        self.nodes[LEADER.0].disk().adjust(|params| params.sync = Latency::fixed(SYNC_US));
    }

    /// Creates, through another broker, a topic whose only replica is on `LEADER`.
    async fn create_on_slow_leader(&self, name: &str) {
        let request = admin_requests::create_on(name, vec![LEADER.1]);
        let response = self.call(0, CREATE, &request).await;
        assert_eq!(ErrorCode::from_code(response.topics[0].error_code), ErrorCode::None);
    }
}

#[test]
fn produce_succeeds_immediately_after_topic_creation() {
    for seed in 70..74 {
        run(seed, &[], |fixture| async move {
            fixture.slow_down().await;
            for name in ["a", "b", "c"] {
                fixture.create_on_slow_leader(name).await;
                let mut batch = BatchBuilder::produced();
                batch.push(Timestamp(fixture.client.wall_ms()), None, Some(b"value"));
                let topic = Topic { name: name.to_owned(), id: TopicId(Uuid::ZERO) };
                let request = single::produce(&topic, PARTITION, -1, 30_000, batch.build());
                let mut leader = fixture.connect(LEADER.0).await;
                let response = leader.call(PRODUCE, &request, fixture.soon()).await.unwrap();
                let code = ErrorCode::from_code(single::produced(&response).unwrap().error_code);
                assert_eq!(code, ErrorCode::None, "topic {name}");
            }
        });
    }
}

#[test]
fn leader_returns_metadata_immediately_after_topic_creation() {
    for seed in 74..78 {
        run(seed, &[], |fixture| async move {
            fixture.slow_down().await;
            for name in ["a", "b", "c"] {
                fixture.create_on_slow_leader(name).await;
                let mut leader = fixture.connect(LEADER.0).await;
                let response = leader.call(METADATA, &single::one_topic(name), fixture.soon()).await.unwrap();
                let topic = &response.topics[0];
                assert_eq!(ErrorCode::from_code(topic.error_code), ErrorCode::None, "topic {name}");
                assert_eq!(topic.partitions[0].leader_id, LEADER.1);
            }
        });
    }
}
