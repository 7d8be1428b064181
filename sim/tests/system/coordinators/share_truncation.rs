//! Tests a share group whose start offset is beyond the end of the log.

use crate::admin_requests;
use crate::kafka_files::{Fixture, run};
use crate::retention::topic;
use crate::share_added_partitions::{GROUP, SETTINGS, fetch, wait_assigned};
use model::time::Duration;
use protocol::messages::alter_share_group_offsets::*;
use protocol::messages::describe_share_group_offsets::*;
use protocol::messages::find_coordinator::FindCoordinatorRequest;

/// Sets a config of the topic.
pub(super) async fn configure(fixture: &Fixture, topic: &str, name: &str, value: &str) {
    let request = admin_requests::set_configs((2, topic), &[(name, value)]);
    assert_eq!(fixture.call(9092, 1, &request).await.responses[0].error_code, 0);
    fixture.world.sleep(Duration::from_secs(1)).await;
}

/// The start offset and the lag of partition 0.
pub(super) async fn describe(fixture: &Fixture) -> (i64, i64) {
    let topic = DescribeShareGroupOffsetsRequestTopic { topic_name: topic().name, partitions: vec![0] };
    let groups =
        vec![DescribeShareGroupOffsetsRequestGroup { group_id: GROUP.into(), topics: Some(vec![topic]) }];
    let response = fixture.call(9092, 1, &DescribeShareGroupOffsetsRequest { groups }).await;
    let partition = &response.groups[0].topics[0].partitions[0];
    (partition.start_offset, partition.lag)
}

#[test]
fn new_records_are_delivered_after_the_log_has_lost_consumed_ones() {
    const RECORDS: i64 = 8;
    for (seed, allows_unclean) in [(0, true), (1, false), (2, true), (3, false)] {
        run(seed, move |fixture| async move {
            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            configure(&fixture, &topic().name, "flush.messages", "1000000").await;
            let enabled = allows_unclean.to_string();
            configure(&fixture, &topic().name, "unclean.leader.election.enable", &enabled).await;
            let id = wait_assigned(&fixture, 0).await;
            for offset in 0..RECORDS {
                assert_eq!(fixture.produce(0).await, offset);
            }
            // The group starts at the latest offset.
            assert_eq!(fetch(&fixture, id, 0).await, [0; 0]);
            assert_eq!(describe(&fixture).await, (RECORDS, 0));
            fixture.node.power_loss();

            let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
            wait_assigned(&fixture, 0).await;
            let first = fixture.produce(0).await;
            assert!(first + 1 < RECORDS, "the power loss has truncated the log");
            // With unclean elections, the log may also grow beyond the start offset before the first fetch.
            let last = if allows_unclean { first + RECORDS } else { first };
            for _ in first..last {
                fixture.produce(0).await;
            }
            assert_eq!(fetch(&fixture, id, 0).await, Vec::from_iter(first..=last));
        });
    }
}

#[test]
fn reset_beyond_the_log_end_has_no_lag_and_outlasts_a_leader_change() {
    run(0, |fixture| async move {
        let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
        fixture.call(9092, 3, &FindCoordinatorRequest { key: GROUP.into(), ..Default::default() }).await;
        fixture.world.sleep(Duration::from_secs(1)).await;
        let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 2 }];
        let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: topic().name, partitions }];
        fixture.call(9092, 0, &AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics }).await;
        let id = wait_assigned(&fixture, 0).await;
        assert_eq!(fetch(&fixture, id, 0).await, [0; 0]);
        assert_eq!(describe(&fixture).await, (2, -2));
        fixture.node.power_loss();

        let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
        wait_assigned(&fixture, 0).await;
        for offset in 0..3 {
            assert_eq!(fixture.produce(0).await, offset);
        }
        assert_eq!(fetch(&fixture, id, 0).await, [2]);
    });
}
