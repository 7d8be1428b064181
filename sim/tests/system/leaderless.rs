//! Tests responses while there is no active controller: immediate if none can be elected, and briefly delayed
//! during an election.

use super::failovers::{DEFAULT_LAYOUT, Fixture, run};
use crate::METADATA;
use ::client::{Connection, single};
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::metadata::MetadataRequest;

/// A FindCoordinator version that takes one group.
const FIND: i16 = 3;
/// Time limit for a response that does not wait for a controller, in nanoseconds.
const AT_ONCE: u64 = 100_000_000;

impl Fixture {
    /// Requests metadata for a topic, with automatic creation allowed.
    async fn request_auto_creation(&self, connection: &mut Connection, topic: &str) -> ErrorCode {
        let request = MetadataRequest { allow_auto_topic_creation: true, ..single::one_topic(topic) };
        let soon = self.client.now() + Duration::from_secs(60);
        let response = connection.call(METADATA, &request, soon).await.unwrap();
        ErrorCode::from_code(response.topics[0].error_code)
    }
}

#[test]
fn auto_creation_fails_fast_without_quorum() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.settled().await;
            let survivor = (fixture.active().0 + 1) % 3;
            let mut connection = fixture.connect(survivor).await;
            (0..3).filter(|node| *node != survivor).for_each(|node| fixture.nodes[node].kill());
            fixture.seconds(10).await;
            let sent_at = fixture.world.now_nanos();
            let result = fixture.request_auto_creation(&mut connection, "new").await;
            assert_eq!(result, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
            let find = FindCoordinatorRequest { key: "g".to_owned(), ..FindCoordinatorRequest::default() };
            let soon = fixture.client.now() + Duration::from_secs(60);
            let result = connection.call(FIND, &find, soon).await.unwrap();
            assert_eq!(ErrorCode::from_code(result.error_code), ErrorCode::CoordinatorNotAvailable);
            let after = fixture.world.now_nanos() - sent_at;
            assert!(after < AT_ONCE, "seed {seed}: after {} ms", after / 1_000_000);
        });
    }
}

#[test]
fn auto_creation_succeeds_during_controller_election() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            fixture.settled().await;
            let (active, _) = fixture.active();
            let mut connection = fixture.connect((active + 1) % 3).await;
            fixture.nodes[active].kill();
            // The controller is now known to be dead, and the election is in progress.
            fixture.world.sleep(Duration::from_millis(10 + 20 * seed)).await;
            let result = fixture.request_auto_creation(&mut connection, "new").await;
            assert_eq!(result, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
            let result = fixture.request_auto_creation(&mut connection, "new").await;
            assert_ne!(result, ErrorCode::UnknownTopicOrPartition, "seed {seed}");
        });
    }
}

#[test]
fn metadata_request_that_creates_a_topic_gets_an_error_and_the_next_one_gets_the_topic() {
    run(0, DEFAULT_LAYOUT, move |fixture| async move {
        fixture.ready().await;
        for (node, topic) in ["a", "b", "__consumer_offsets"].into_iter().enumerate() {
            let mut connection = fixture.connect(node).await;
            assert_eq!(
                fixture.request_auto_creation(&mut connection, topic).await,
                ErrorCode::UnknownTopicOrPartition
            );
            assert_eq!(
                fixture.request_auto_creation(&mut connection, topic).await,
                ErrorCode::None,
                "{topic}"
            );
        }
    });
}
