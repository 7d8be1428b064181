//! Tests a follower whose leader loses power during a request, so that no response or reset arrives.

use super::retention::{Fixture, SMALL, run, topic};
use crate::net::{Latency, LinkParams};
use ::runtime::Runtime;
use model::time::Duration;
use protocol::ErrorCode;
use protocol::messages::alter_partition_reassignments::{
    AlterPartitionReassignmentsRequest, ReassignablePartition, ReassignableTopic,
};

const MOVE: i16 = 0;
/// Latency from the leader to the follower, long enough for the leader to die during any response.
const ONE_WAY_US: u64 = 300_000;
/// Time limit for both replicas to be in sync after the leader returns. A lost request times out after thirty
/// seconds.
const FOLLOWED_WITHIN: Duration = Duration::from_secs(15);

impl Fixture {
    /// Reassigns the partition away from the controller, so that only the other two nodes can lead.
    async fn reassign_off_controller(&self) {
        let partitions = vec![ReassignablePartition { partition_index: 0, replicas: Some(vec![2, 3]) }];
        let topics = vec![ReassignableTopic { name: topic().name, partitions }];
        let request = AlterPartitionReassignmentsRequest { topics, ..Default::default() };
        let response = self.call(0, MOVE, &request).await;
        let moved = &response.responses[0].partitions[0];
        assert_eq!(ErrorCode::from_code(moved.error_code), ErrorCode::None, "{:?}", moved.error_message);
        self.in_sync(2).await;
    }
}

/// The follower's next offset has been deleted, so it requests the leader's log start offset.
#[test]
fn follower_resumes_soon_after_leader_returns_from_power_loss() {
    for after_ms in (0..2400).step_by(200) {
        run(after_ms, &[SMALL, ("retention.bytes", "10000")], move |fixture| async move {
            fixture.produce(5, 1).await;
            fixture.reassign_off_controller().await;
            let (leader, _) = fixture.leader().await;
            let (leader, follower) = (&fixture.nodes[leader], 3 - leader);
            fixture.nodes[follower].kill();
            fixture.in_sync(1).await;
            fixture.produce(60, 1).await;
            fixture.seconds(5).await;
            let net = fixture.world.net();
            let (from, to) = (leader.id(), fixture.nodes[follower].id());
            let slow = LinkParams { latency: Latency::fixed(ONE_WAY_US), ..net.params().link };
            net.set_link(from, to, Some(slow));
            fixture.boot(follower);
            fixture.world.sleep(Duration::from_millis(after_ms)).await;
            leader.power_loss();
            net.set_link(from, to, None);
            fixture.seconds(3).await;
            fixture.boot(3 - follower);
            let back = fixture.client.now();
            fixture.in_sync(2).await;
            let took = fixture.client.now().since(back);
            assert!(
                took < FOLLOWED_WITHIN,
                "took {took:?} when power was lost {after_ms} ms after the follower started"
            );
        });
    }
}
