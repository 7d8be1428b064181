//! Tests a follower that gets neither a response nor a reset from its leader.

use super::retention::{CREATE, Fixture, SMALL, run, run_with, topic};
use crate::admin_requests;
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

#[test]
fn follower_replaces_a_silent_connection_when_it_gets_an_assignment() {
    run_with(1, &[("num.replica.fetchers", "1")], &[], |fixture| async move {
        fixture.reassign_off_controller().await;
        fixture.produce(1, 1).await;
        let (leader, _) = fixture.leader().await;
        let follower = 3 - leader;
        assert!(fixture.world.net().forget(fixture.nodes[leader].id(), fixture.nodes[follower].id()) > 0);
        // The fetch is then overdue, but far from its timeout.
        fixture.seconds(4).await;
        let create = admin_requests::create_on("other", vec![leader as i32 + 1, follower as i32 + 1]);
        assert_eq!(fixture.call(0, CREATE, &create).await.topics[0].error_code, 0);
        assert_eq!(fixture.append(1, 3000).await, ErrorCode::None);
        fixture.seconds(2).await;
        let stored = fixture.stored();
        assert_eq!(stored[follower], stored[leader]);
    });
}
