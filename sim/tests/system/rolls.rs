//! Tests that a roll delays only the appends of its own partition.

use super::retention::{Fixture, LATEST, LIST, PARTITION, PRODUCE, SMALL, run, run_with, topic};
use crate::net::Latency;
use ::client::single::{self, Topic};
use ::runtime::Runtime;
use model::time::Duration;
use model::{Timestamp, TopicId, Uuid};
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::*;
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::offset_for_leader_epoch::*;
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

async fn reassign(fixture: &Fixture, replicas: [usize; 2]) {
    let replicas = Some(replicas.map(|node| node as i32 + 1).to_vec());
    let partitions = vec![ReassignablePartition { partition_index: 0, replicas }];
    let topics = vec![ReassignableTopic { name: topic().name, partitions }];
    fixture.call(0, 0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }).await;
    fixture.seconds(5).await;
}

/// Produces a record, after which each one needs a roll. Returns the leader, which is not the controller.
async fn fill_segment(fixture: &Fixture) -> usize {
    reassign(fixture, [1, 2]).await;
    assert_eq!(produce(fixture, "t").await, Some(ErrorCode::None));
    fixture.leader().await.0
}

/// A coordinator reloads its log up to this offset, and would otherwise miss its own last records.
#[test]
fn end_of_the_epoch_includes_the_append_that_waits_for_a_roll() {
    run(1, &[SMALL, NO_FSYNC], |fixture| async move {
        let leader = fill_segment(&fixture).await;
        fixture.nodes[leader].disk().adjust(|params| params.hung_sync = true);
        assert_eq!(produce(&fixture, "t").await, None);
        let latest = fixture.call(leader, LIST, &single::list_offsets(&topic(), PARTITION, LATEST)).await;
        let leader_epoch = single::listed(&latest).unwrap().leader_epoch;
        let partitions =
            vec![OffsetForLeaderPartition { partition: 0, current_leader_epoch: -1, leader_epoch }];
        let topics = vec![OffsetForLeaderTopic { topic: topic().name, partitions }];
        let request = OffsetForLeaderEpochRequest { replica_id: -1, topics };
        let (response, ()) = tokio::join!(fixture.call(leader, 4, &request), async {
            fixture.seconds(1).await;
            fixture.nodes[leader].disk().adjust(|params| params.hung_sync = false);
        });
        assert_eq!(response.topics[0].partitions[0].end_offset, 2);
    });
}

#[test]
fn replaced_leader_resigns_before_its_queued_rolls_end() {
    run(1, &[SMALL, NO_FSYNC], |fixture| async move {
        let leader = fill_segment(&fixture).await;
        reassign(&fixture, [3 - leader, leader]).await;
        fixture.nodes[leader].disk().adjust(|params| params.sync = Latency::fixed(2_000_000));
        for _ in 0..30 {
            assert_eq!(produce(&fixture, "t").await, None);
        }
        let elect = ElectLeadersRequest { topic_partitions: None, timeout_ms: 30_000, ..Default::default() };
        fixture.call(0, 2, &elect).await;
        fixture.seconds(10).await;
        assert_ne!(fixture.leader().await.0, leader);
        let latest = fixture.call(leader, LIST, &single::list_offsets(&topic(), PARTITION, LATEST)).await;
        assert_eq!(single::listed(&latest).unwrap().error_code, ErrorCode::NotLeaderOrFollower as i16);
    });
}

/// No append waits for an fsync here, so only the roll can report the stalled disk.
#[test]
fn leader_whose_roll_hangs_is_replaced() {
    run(1, &[SMALL, NO_FSYNC], |fixture| async move {
        let leader = fill_segment(&fixture).await;
        fixture.nodes[leader].disk().adjust(|params| params.hung_sync = true);
        assert_eq!(produce(&fixture, "t").await, None);
        // The broker reports the stall after `replica.lag.time.max.ms`.
        fixture.seconds(40).await;
        assert_ne!(fixture.leader().await.0, leader);
    });
}
