//! Tests responses while there is no active controller: immediate if none can be elected, and briefly delayed
//! during an election.

use super::failovers::{Scene, USUAL, run};
use crate::runtime::SimRuntime;
use ::client::Connection;
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

/// A Metadata version without topic IDs, and a FindCoordinator version that takes one group.
const METADATA: i16 = 9;
const FIND: i16 = 3;
/// Time limit for a response that does not wait for a controller, in nanoseconds.
const AT_ONCE: u64 = 100_000_000;

impl Scene {
    /// Requests metadata for a topic, with automatic creation allowed.
    async fn want(&self, connection: &mut Connection<SimRuntime>, topic: &str) -> ErrorCode {
        let topic = MetadataRequestTopic { name: Some(topic.to_owned()), ..MetadataRequestTopic::default() };
        let request = MetadataRequest {
            topics: Some(vec![topic]),
            allow_auto_topic_creation: true,
            ..MetadataRequest::default()
        };
        let soon = self.client.now() + Duration::from_secs(60);
        let response = connection.call(METADATA, &request, soon).await.unwrap();
        ErrorCode::from_code(response.topics[0].error_code)
    }
}

#[test]
fn nobody_waits_for_what_nobody_can_create() {
    for seed in 0..4 {
        run(seed, USUAL, move |scene| async move {
            scene.ready().await;
            scene.seconds(3).await;
            let left = (scene.active().0 + 1) % 3;
            let mut connection = scene.connect(left).await;
            (0..3).filter(|node| *node != left).for_each(|node| scene.nodes[node].kill());
            scene.seconds(10).await;
            let asked = scene.world.now_nanos();
            let told = scene.want(&mut connection, "new").await;
            assert_eq!(told, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
            let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
            let soon = scene.client.now() + Duration::from_secs(60);
            let told = connection.call(FIND, &find, soon).await.unwrap();
            assert_eq!(ErrorCode::from_code(told.error_code), ErrorCode::CoordinatorNotAvailable);
            let after = scene.world.now_nanos() - asked;
            assert!(after < AT_ONCE, "seed {seed}: after {} ms", after / 1_000_000);
        });
    }
}

#[test]
fn topics_are_created_by_themselves_while_another_controller_is_elected() {
    for seed in 0..4 {
        run(seed, USUAL, move |scene| async move {
            scene.ready().await;
            scene.seconds(3).await;
            let (active, _) = scene.active();
            let mut connection = scene.connect((active + 1) % 3).await;
            scene.nodes[active].kill();
            // The controller is now known to be dead, and the election is in progress.
            scene.world.sleep(Duration::from_millis(10 + 20 * seed)).await;
            let told = scene.want(&mut connection, "new").await;
            assert_eq!(told, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
            let told = scene.want(&mut connection, "new").await;
            assert_ne!(told, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
        });
    }
}

#[test]
fn metadata_request_that_creates_a_topic_gets_an_error_and_the_next_one_gets_the_topic() {
    run(0, USUAL, move |scene| async move {
        scene.ready().await;
        for (node, topic) in ["a", "b", "__consumer_offsets"].into_iter().enumerate() {
            let mut connection = scene.connect(node).await;
            assert_eq!(scene.want(&mut connection, topic).await, ErrorCode::UnknownTopicOrPartition);
            assert_eq!(scene.want(&mut connection, topic).await, ErrorCode::None, "{topic}");
        }
    });
}
