//! Tests that the copy to a new replica harms no other replica.

use super::retention::{Fixture, run, run_with};
use super::*;
use ::client::single;
use ::runtime::Runtime;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};

/// `ConfigResource.Type` of a topic.
const TOPIC: i8 = 2;

impl Fixture {
    /// Starts a reassignment of the fixture's partition.
    async fn start_copy_to(&self, replicas: &[i32]) {
        let partitions =
            vec![ReassignablePartition { partition_index: 0, replicas: Some(replicas.to_vec()) }];
        let topics = vec![ReassignableTopic { name: "t".to_owned(), partitions }];
        let response =
            self.call(0, 0, &AlterPartitionReassignmentsRequest { topics, ..Default::default() }).await;
        assert_eq!(response.responses[0].partitions[0].error_code, 0, "{response:?}");
    }

    /// The sorted ISR of a topic's first partition.
    async fn sorted_isr(&self, topic: &str) -> Vec<i32> {
        let mut response = self.call(0, METADATA, &single::one_topic(topic)).await;
        let mut isr = response.topics.remove(0).partitions.remove(0).isr_nodes;
        isr.sort_unstable();
        isr
    }
}

#[test]
fn throttle_of_a_move_does_not_delay_an_original_replica() {
    run(15, &[("min.insync.replicas", "1")], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.start_copy_to(&[1, 2]).await;
        fixture.in_sync(2).await;
        fixture.produce(40, 100).await;
        let lists = [
            ("leader.replication.throttled.replicas", "0:1,0:2"),
            ("follower.replication.throttled.replicas", "0:3"),
        ];
        let response = fixture.call(0, 1, &admin_requests::set_configs((TOPIC, "t"), &lists)).await;
        assert_eq!(response.responses[0].error_code, 0);
        let rates = [
            ("leader.replication.throttled.rate", "10000"),
            ("follower.replication.throttled.rate", "10000"),
        ];
        fixture.configure(&rates).await;
        fixture.start_copy_to(&[1, 2, 3]).await;
        fixture.nodes[1].kill();
        fixture.in_sync(1).await;
        fixture.produce(40, 100).await;
        let restarted = fixture.client.now();
        fixture.boot(1);
        fixture.in_sync(2).await;
        let took = fixture.client.now().since(restarted).as_secs();
        assert!(took < 6, "{took} s");
        assert_eq!(fixture.sorted_isr("t").await, [1, 2], "the new replica is still throttled");
    });
}

#[test]
fn copy_pauses_before_it_fills_the_disk_and_resumes_with_space() {
    const MIB: u64 = 1 << 20;
    let settings = &[("tidemark.disk.reserve.bytes", "2097152"), ("tidemark.journal.bytes", "1048576")];
    run_with(16, settings, &[], |fixture| async move {
        fixture.in_sync(3).await;
        fixture.create("shared", 1, &[]).await;
        fixture.start_copy_to(&[1, 2]).await;
        fixture.in_sync(2).await;
        // The partition gets 9 MB.
        fixture.produce(20, 500).await;
        let disk = fixture.nodes[2].disk();
        disk.adjust(|params| params.capacity_bytes = disk.used_bytes() + 8 * MIB);
        fixture.seconds(2).await;
        fixture.start_copy_to(&[1, 2, 3]).await;
        let metric = async |name| fixture.sum(&[2], name).await.unwrap();
        for _ in 0..10 {
            fixture.seconds(1).await;
            assert_eq!(metric("tidemark_disk_full").await, 0);
            assert_eq!(fixture.sorted_isr("shared").await, [1, 2, 3]);
        }
        assert_eq!(metric("tidemark_reassignment_paused_replicas").await, 1);
        assert!(metric("tidemark_reassignment_copied_bytes").await > 3 * MIB);
        assert_eq!(fixture.sorted_isr("t").await, [1, 2]);

        disk.adjust(|params| params.capacity_bytes = 64 * MIB);
        fixture.in_sync(3).await;
        assert_eq!(metric("tidemark_reassignment_paused_replicas").await, 0);
    });
}
