//! Tests where a share group starts in the partitions that are added to a topic.

use crate::kafka_files::{Fixture, run};
use crate::retention::topic;
use model::Uuid;
use model::time::Duration;
use protocol::messages::create_partitions::{CreatePartitionsRequest, CreatePartitionsTopic};
use protocol::messages::find_coordinator::FindCoordinatorRequest;
use protocol::messages::share_fetch::{FetchPartition, FetchTopic, ShareFetchRequest};
use protocol::messages::share_group_heartbeat::ShareGroupHeartbeatRequest;

pub(super) const SETTINGS: &[(&str, &str)] = &[
    ("offsets.topic.replication.factor", "1"),
    ("offsets.topic.num.partitions", "1"),
    ("share.coordinator.state.topic.num.partitions", "1"),
];
pub(super) const GROUP: &str = "workers";
const MEMBER: &str = "c2ltdWxhdGVkbWVtYmVyMQ";
/// The index of the added partition.
const ADDED: i32 = 3;

fn heartbeat() -> ShareGroupHeartbeatRequest {
    let (group_id, member_id) = (GROUP.into(), MEMBER.into());
    ShareGroupHeartbeatRequest {
        group_id,
        member_id,
        subscribed_topic_names: Some(vec![topic().name]),
        ..Default::default()
    }
}

/// Joins the group, and waits for an assignment with this partition. Returns the topic ID.
pub(super) async fn wait_assigned(fixture: &Fixture, partition: i32) -> Uuid {
    for _ in 0..30 {
        fixture.call(9092, 3, &FindCoordinatorRequest { key: GROUP.into(), ..Default::default() }).await;
        let assignment = fixture.call(9092, 1, &heartbeat()).await.assignment.unwrap_or_default();
        fixture.world.sleep(Duration::from_secs(1)).await;
        if let Some(topic) = assignment.topic_partitions.iter().find(|it| it.partitions.contains(&partition))
        {
            return topic.topic_id;
        }
    }
    panic!("partition {partition} was not assigned");
}

/// A fetch that opens a new session.
pub(super) fn fetch_request(topic_id: Uuid, partition_index: i32) -> ShareFetchRequest {
    let partitions = vec![FetchPartition { partition_index, ..Default::default() }];
    ShareFetchRequest {
        group_id: Some(GROUP.into()),
        member_id: Some(MEMBER.into()),
        max_wait_ms: 2000,
        min_bytes: 1,
        max_records: 10,
        batch_size: 10,
        topics: vec![FetchTopic { topic_id, partitions }],
        ..Default::default()
    }
}

/// Fetches in a new session, and returns the acquired offsets.
pub(super) async fn fetch(fixture: &Fixture, topic_id: Uuid, partition_index: i32) -> Vec<i64> {
    let response = fixture.call(9092, 1, &fetch_request(topic_id, partition_index)).await;
    assert_eq!(response.error_code, 0, "{response:?}");
    let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
    partitions.flat_map(|it| it.acquired_records).flat_map(|it| it.first_offset..=it.last_offset).collect()
}

/// Lets the group consume the topic, and then adds a partition with one record. Returns the topic ID.
async fn add_partition(fixture: &Fixture) -> Uuid {
    assert_eq!(fixture.produce(0).await, 0);
    let id = wait_assigned(fixture, 0).await;
    assert_eq!(fetch(fixture, id, 0).await, [0; 0], "a new subscription starts at the latest offset");
    assert_eq!(fixture.produce(0).await, 1);
    assert_eq!(fetch(fixture, id, 0).await, [1]);
    let topics = vec![CreatePartitionsTopic { name: topic().name, count: ADDED + 1, assignments: None }];
    fixture.call(9092, 1, &CreatePartitionsRequest { topics, timeout_ms: 5000, validate_only: false }).await;
    assert_eq!(fixture.produce(ADDED).await, 0);
    id
}

#[test]
fn added_partition_starts_at_zero_whether_the_heartbeat_or_the_fetch_is_first() {
    for fetches_first in [false, true] {
        run(0, move |fixture| async move {
            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            let id = add_partition(&fixture).await;
            if fetches_first {
                assert_eq!(fetch(&fixture, id, ADDED).await, [0; 0]);
            }
            wait_assigned(&fixture, ADDED).await;
            assert_eq!(fetch(&fixture, id, ADDED).await, [0]);
        });
    }
}

#[test]
fn added_partition_starts_at_zero_whenever_the_coordinators_fail() {
    for seed in 0..20 {
        run(seed, move |fixture| async move {
            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            let (id, request) = (add_partition(&fixture).await, heartbeat());
            // The power losses are spread over the time that the initialization takes.
            tokio::select! { biased;
                () = fixture.world.sleep(Duration::from_millis(seed)) => {}
                _ = async { (fixture.call(9092, 1, &request).await, std::future::pending::<()>().await) } => {}
            }
            fixture.node.power_loss();
            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            wait_assigned(&fixture, ADDED).await;
            assert_eq!(fetch(&fixture, id, ADDED).await, [0]);
        });
    }
}
