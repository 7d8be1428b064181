//! Tests the limit on the size of an offset commit.

use super::share_truncation::configure;
use crate::kafka_files::{Fixture, run};
use crate::retention::topic;
use crate::share_added_partitions::{GROUP, SETTINGS};
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::offset_commit::*;

/// Commits three offsets with 4,000 bytes of metadata each, and returns the error code.
async fn commit(fixture: &Fixture) -> i16 {
    let partitions = (0..3).map(|partition_index| OffsetCommitRequestPartition {
        partition_index,
        committed_metadata: Some("m".repeat(4000)),
        ..Default::default()
    });
    let topic = OffsetCommitRequestTopic {
        name: topic().name,
        partitions: partitions.collect(),
        ..Default::default()
    };
    let request = OffsetCommitRequest { group_id: GROUP.into(), topics: vec![topic], ..Default::default() };
    fixture.call(9092, 8, &request).await.topics[0].partitions[0].error_code
}

#[test]
fn commit_is_limited_by_the_message_size_of_the_offsets_topic() {
    run(0, |fixture| async move {
        let settings = [SETTINGS, &[("message.max.bytes", "10000")]].concat();
        let _running = fixture.start(&settings).await.unwrap().unwrap();
        fixture.call(9092, 3, &FindCoordinatorRequest { key: GROUP.into(), ..Default::default() }).await;
        fixture.world.sleep(Duration::from_secs(1)).await;
        assert_eq!(commit(&fixture).await, ErrorCode::InvalidCommitOffsetSize as i16);
        configure(&fixture, "__consumer_offsets", "max.message.bytes", "20000").await;
        assert_eq!(commit(&fixture).await, 0);
    });
}
