//! Tests that every consumer request with a wrong leader epoch is rejected (KIP-320), and that a non-leader
//! returns the current leader (KIP-951).

use super::retention::{FETCH, Fixture, LATEST, METADATA, PARTITION, run, topic};
use ::client::single::{self, FetchLimits};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Offset, Timestamp, TopicId};
use protocol::ErrorCode;
use protocol::messages::offset_for_leader_epoch::{
    OffsetForLeaderEpochRequest, OffsetForLeaderPartition, OffsetForLeaderTopic,
};
use records::batch::BatchBuilder;

/// Versions that identify topics by name.
const OFFSET_FOR_LEADER_EPOCH: i16 = 4;
const LIST: i16 = 6;
/// Versions that have topic IDs, or leader hints with addresses.
const METADATA_OF_IDS: i16 = 12;
const PRODUCE_WITH_HINTS: i16 = 10;
const FETCH_WITH_HINTS: i16 = 16;

const CONSUMER: i32 = -1;
const LIMITS: FetchLimits = FetchLimits { max_wait_ms: 0, min_bytes: 0, max_bytes: 1 };

impl Fixture {
    /// The partition's leader epoch.
    async fn epoch(&self) -> i32 {
        let soon = self.client.now() + Duration::from_secs(60);
        let request = single::one_topic(&topic().name);
        let response = self.connect(0).await.call(METADATA, &request, soon).await.unwrap();
        response.topics[0].partitions[0].leader_epoch
    }

    /// The leader's error codes for Fetch, ListOffsets and OffsetForLeaderEpoch with this current leader
    /// epoch.
    async fn errors_for_epoch(&self, epoch: i32) -> [ErrorCode; 3] {
        let mut fetch = single::fetch(&topic(), PARTITION, Offset(0), LIMITS);
        fetch.topics[0].partitions[0].current_leader_epoch = epoch;
        let mut list = single::list_offsets(&topic(), PARTITION, LATEST);
        list.topics[0].partitions[0].current_leader_epoch = epoch;
        let wanted =
            OffsetForLeaderPartition { partition: PARTITION.0, current_leader_epoch: epoch, leader_epoch: 0 };
        let wanted = OffsetForLeaderTopic { topic: topic().name, partitions: vec![wanted] };
        let ends = OffsetForLeaderEpochRequest { replica_id: CONSUMER, topics: vec![wanted] };
        [
            self.call_leader(FETCH, &fetch, |response| single::fetched(response).unwrap().error_code).await.1,
            self.call_leader(LIST, &list, |response| single::listed(response).unwrap().error_code).await.1,
            self.call_leader(OFFSET_FOR_LEADER_EPOCH, &ends, |response| {
                response.topics[0].partitions[0].error_code
            })
            .await
            .1,
        ]
    }
}

#[test]
fn request_with_wrong_leader_epoch_is_rejected() {
    run(50, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.produce(1, 1).await;
        let before = fixture.epoch().await;
        let (leader, _) = fixture.leader().await;
        fixture.nodes[leader].kill();
        fixture.boot(leader);
        fixture.seconds(5).await;
        fixture.in_sync(3).await;
        let epoch = fixture.epoch().await;
        assert!(epoch > before, "{epoch} after {before}");
        assert_eq!(fixture.errors_for_epoch(epoch).await, [ErrorCode::None; 3]);
        assert_eq!(fixture.errors_for_epoch(epoch - 1).await, [ErrorCode::FencedLeaderEpoch; 3]);
        assert_eq!(fixture.errors_for_epoch(epoch + 1).await, [ErrorCode::UnknownLeaderEpoch; 3]);
    });
}

#[test]
fn follower_returns_leader_hint_to_producers_and_consumers() {
    run(51, &[], |fixture| async move {
        fixture.in_sync(3).await;
        let ((leader, _), epoch) = (fixture.leader().await, fixture.epoch().await);
        let (id, host) = (leader as i32 + 1, fixture.nodes[leader].ip().to_string());
        let soon = fixture.client.now() + Duration::from_secs(60);
        let mut follower = fixture.connect((leader + 1) % 3).await;
        let known = follower.call(METADATA_OF_IDS, &single::one_topic(&topic().name), soon).await.unwrap();
        let topic = single::Topic { id: TopicId(known.topics[0].topic_id), ..topic() };

        let mut batch = BatchBuilder::produced();
        batch.push(Timestamp(1), None, Some(b"x"));
        let request = single::produce(&topic, PARTITION, -1, 1000, batch.build());
        let response = follower.call(PRODUCE_WITH_HINTS, &request, soon).await.unwrap();
        let (result, at) = (single::produced(&response).unwrap(), &response.node_endpoints[0]);
        assert_eq!(ErrorCode::from_code(result.error_code), ErrorCode::NotLeaderOrFollower);
        assert_eq!((result.current_leader.leader_id, result.current_leader.leader_epoch), (id, epoch));
        assert_eq!((at.node_id, at.host.as_str(), at.port), (id, host.as_str(), 9092));

        // A follower serves the offsets that it has, so fetch beyond them.
        let request = single::fetch(&topic, PARTITION, Offset(7), LIMITS);
        let response = follower.call(FETCH_WITH_HINTS, &request, soon).await.unwrap();
        let (result, at) = (single::fetched(&response).unwrap(), &response.node_endpoints[0]);
        assert_eq!(ErrorCode::from_code(result.error_code), ErrorCode::NotLeaderOrFollower);
        assert_eq!((result.current_leader.leader_id, result.current_leader.leader_epoch), (id, epoch));
        assert_eq!((at.node_id, at.host.as_str(), at.port), (id, host.as_str(), 9092));
    });
}
