//! What clients are told while there is no active controller: at once where none is to come, and after a moment where one is.

use super::failovers::{Scene, USUAL, run};
use crate::runtime::SimRuntime;
use ::client::Connection;
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::{MetadataRequest, MetadataRequestTopic};

/// Metadata of an age that knows of no topic ids, and FindCoordinator of one that asks for one group.
const METADATA: i16 = 9;
const FIND: i16 = 3;
/// Whoever waits for nobody is answered within so many nanoseconds.
const AT_ONCE: u64 = 100_000_000;

impl Scene {
    /// Asks for a topic that there is not, and lets it be created.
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
            // It is known to be gone, and the election under way.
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
