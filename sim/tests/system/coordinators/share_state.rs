//! Tests a share-partition whose stored state is reset, or cannot be written.

use crate::cluster;
use crate::kafka_files::{Fixture, run};
use crate::retention::topic;
use crate::runtime::SimRuntime;
use crate::share_added_partitions::{GROUP, SETTINGS, fetch_request, wait_assigned};
use ::client::Connection;
use ::runtime::Runtime;
use model::Uuid;
use model::time::Duration;
use protocol::messages::alter_share_group_offsets::*;

const SHORT_LOCKS: &[(&str, &str)] =
    &[("group.share.min.record.lock.duration.ms", "1000"), ("group.share.record.lock.duration.ms", "1000")];

/// A consumer of partition 0. Its share session ends when it is dropped.
struct Consumer {
    client: SimRuntime,
    connection: Connection,
    topic_id: Uuid,
}

impl Consumer {
    async fn join(fixture: &Fixture) -> Consumer {
        let (client, topic_id) = (fixture.client.clone(), wait_assigned(fixture, 0).await);
        let connection = cluster::connect(&fixture.world, &client, (fixture.node.ip(), 9092).into()).await;
        Consumer { client, connection, topic_id }
    }

    /// Returns the offset and the delivery count of each acquired record.
    async fn fetch(&mut self) -> Vec<(i64, i16)> {
        let deadline = self.client.now() + Duration::from_secs(30);
        let response = self.connection.call(1, &fetch_request(self.topic_id, 0), deadline).await.unwrap();
        assert_eq!(response.error_code, 0, "{response:?}");
        let partitions = response.responses.into_iter().flat_map(|topic| topic.partitions);
        let mut records = Vec::new();
        for range in partitions.flat_map(|it| it.acquired_records) {
            records.extend((range.first_offset..=range.last_offset).map(|at| (at, range.delivery_count)));
        }
        records
    }

    /// Fetches until a response has records.
    async fn receive(&mut self) -> Vec<(i64, i16)> {
        for _ in 0..5 {
            let records = self.fetch().await;
            if !records.is_empty() {
                return records;
            }
        }
        panic!("the leader has delivered no record");
    }
}

/// Returns a consumer that holds the lock of offset 0.
async fn acquire_first_record(fixture: &Fixture) -> Consumer {
    let mut consumer = Consumer::join(fixture).await;
    assert!(consumer.fetch().await.is_empty());
    assert_eq!(fixture.produce(0).await, 0);
    assert_eq!(consumer.receive().await, [(0, 1)]);
    consumer
}

#[test]
fn leader_applies_a_reset_although_a_former_member_keeps_its_session() {
    run(0, |fixture| async move {
        let _running = fixture.start(SETTINGS).await.unwrap().unwrap();
        assert_eq!(fixture.produce(0).await, 0);
        let mut consumer = Consumer::join(&fixture).await;
        assert!(consumer.fetch().await.is_empty(), "the group starts at the latest offset");
        // A reset needs an empty group, and the coordinator removes the member after 45 s.
        fixture.world.sleep(Duration::from_secs(60)).await;
        let partitions = vec![AlterShareGroupOffsetsRequestPartition { partition_index: 0, start_offset: 0 }];
        let topics = vec![AlterShareGroupOffsetsRequestTopic { topic_name: topic().name, partitions }];
        let reset = AlterShareGroupOffsetsRequest { group_id: GROUP.into(), topics };
        assert_eq!(fixture.call(9092, 0, &reset).await.error_code, 0);
        wait_assigned(&fixture, 0).await;
        assert_eq!(consumer.receive().await, [(0, 1)]);
    });
}

#[test]
fn records_that_wait_for_a_hung_write_keep_their_delivery_count() {
    run(0, |fixture| async move {
        let _running = fixture.start(&[SETTINGS, SHORT_LOCKS].concat()).await.unwrap().unwrap();
        let mut consumer = acquire_first_record(&fixture).await;
        assert_eq!(fixture.produce(0).await, 1);
        fixture.node.disk().adjust(|params| params.hung_sync = true);
        // The lock of offset 0 expires, and the write of that change hangs.
        fixture.world.sleep(Duration::from_secs(2)).await;
        assert!(consumer.fetch().await.is_empty());
        fixture.node.disk().adjust(|params| params.hung_sync = false);
        fixture.world.sleep(Duration::from_secs(5)).await;
        assert_eq!(consumer.receive().await, [(0, 2), (1, 1)]);
    });
}

#[test]
fn delivery_count_outlasts_failed_writes_after_the_last_session() {
    run(0, |fixture| async move {
        let _running = fixture.start(&[SETTINGS, SHORT_LOCKS].concat()).await.unwrap().unwrap();
        let consumer = acquire_first_record(&fixture).await;
        fixture.node.disk().adjust(|params| params.capacity_bytes = 1);
        // The lock expires, which counts the delivery.
        fixture.world.sleep(Duration::from_secs(2)).await;
        drop(consumer);
        fixture.world.sleep(Duration::from_secs(20)).await;
        fixture.node.disk().adjust(|params| params.capacity_bytes = 0);
        fixture.world.sleep(Duration::from_secs(10)).await;
        assert_eq!(Consumer::join(&fixture).await.receive().await, [(0, 2)]);
    });
}
