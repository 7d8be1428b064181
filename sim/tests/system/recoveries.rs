//! Tests unclean recovery: after a power loss on all replicas none is known to be complete, so the one with
//! the most records becomes leader (KIP-966).

use super::retention::{Fixture, LATEST, run};
use protocol::ErrorCode;
use protocol::messages::elect_leaders::ElectLeadersRequest;

const ELECT: i16 = 2;
const UNCLEAN: i8 = 1;
const TWO: &[(&str, &str)] = &[("min.insync.replicas", "2")];

impl Fixture {
    /// Cuts the power on all nodes and restarts those in `back`.
    async fn black_out(&self, back: [usize; 2]) {
        self.nodes.iter().for_each(|node| node.power_loss());
        back.into_iter().for_each(|node| self.boot(node));
        self.seconds(5).await;
    }
}

#[test]
fn last_leader_that_lost_fsynced_data_does_not_truncate_other_replicas() {
    for seed in 0..6 {
        run(seed, TWO, move |fixture| async move {
            let lying_node = 1 + seed as usize % 2;
            fixture.in_sync(3).await;
            fixture.produce(5, 1).await;
            fixture.nodes[lying_node].disk().adjust(|params| params.lies = true);
            fixture.produce(20, 1).await;
            fixture.black_out([0, 3 - lying_node]).await;
            fixture.boot(lying_node);
            assert_eq!(fixture.offset(LATEST).await, 25, "seed {seed}");
        });
    }
}

#[test]
fn recovery_does_not_wait_forever_for_absent_replica() {
    run(0, TWO, |fixture| async move {
        fixture.in_sync(3).await;
        fixture.nodes[2].kill();
        fixture.in_sync(2).await;
        fixture.produce(5, 1).await;
        fixture.black_out([0, 1]).await;
        fixture.in_sync(2).await;
        assert_eq!(fixture.offset(LATEST).await, 5);
    });
}

#[test]
fn requested_unclean_election_picks_most_complete_available_replica() {
    for seed in 0..8 {
        run(seed, TWO, move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(5, 1).await;
            fixture.nodes[1].kill();
            fixture.in_sync(2).await;
            fixture.produce(5, 1).await;
            fixture.black_out([0, 1]).await;
            // The absent broker keeps its place in the ISR until its session expires.
            fixture.seconds(6).await;
            let request =
                ElectLeadersRequest { election_type: UNCLEAN, topic_partitions: None, ..Default::default() };
            let response = fixture.call(0, ELECT, &request).await;
            let elected = &response.replica_election_results[0].partition_result[0];
            assert_eq!(ErrorCode::from_code(elected.error_code), ErrorCode::None, "seed {seed}");
            fixture.in_sync(2).await;
            assert_eq!(fixture.offset(LATEST).await, 10, "seed {seed}");
        });
    }
}
