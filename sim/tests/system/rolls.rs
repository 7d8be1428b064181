//! Tests that a roll delays only the appends of its own partition.

use super::retention::{Fixture, PARTITION, PRODUCE, SMALL, run_with};
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Timestamp, TopicId, Uuid};
use protocol::ErrorCode;
use records::batch::BatchBuilder;

const NO_FSYNC: (&str, &str) = ("flush.messages", "9223372036854775807");

/// Produces 3,000 bytes with acks=all. Returns `None` without a response within half a second.
async fn produce(fixture: &Fixture, name: &str) -> Option<ErrorCode> {
    let mut batch = BatchBuilder::produced();
    batch.push(Timestamp(fixture.client.wall_ms()), None, Some(&[b'x'; 3000]));
    let topic = Topic { name: name.to_owned(), id: TopicId(Uuid::ZERO) };
    let request = single::produce(&topic, PARTITION, -1, 30_000, batch.build());
    for node in 0..3 {
        let mut connection = fixture.connect(node).await;
        let deadline = fixture.client.now() + Duration::from_millis(500);
        let response = connection.call(PRODUCE, &request, deadline).await.ok()?;
        match ErrorCode::from_code(single::produced(&response).unwrap().error_code) {
            ErrorCode::NotLeaderOrFollower => {}
            code => return Some(code),
        }
    }
    panic!("{name} has no leader");
}

#[test]
fn roll_whose_fsync_hangs_delays_neither_its_reads_nor_another_partition() {
    // The roll hangs on the leader, or on a follower.
    for after_leader in [0, 1] {
        run_with(1, &[("tidemark.shards", "1")], &[SMALL, NO_FSYNC], move |fixture| async move {
            fixture.create("other", 1, &[NO_FSYNC]).await;
            fixture.seconds(2).await;
            assert_eq!(produce(&fixture, "t").await, Some(ErrorCode::None));
            let node = (fixture.leader().await.0 + after_leader) % 3;

            fixture.nodes[node].disk().adjust(|params| params.hung_sync = true);
            assert_eq!(produce(&fixture, "t").await, None);
            for _ in 0..3 {
                assert_eq!(produce(&fixture, "other").await, Some(ErrorCode::None));
            }
            assert_eq!(fixture.fetch_at(node, 0).await, ErrorCode::None);

            fixture.nodes[node].disk().adjust(|params| params.hung_sync = false);
            fixture.produce(1, 1).await;
            assert!(fixture.stored().iter().all(|(_, segments)| *segments == 2), "{:?}", fixture.stored());
        });
    }
}
