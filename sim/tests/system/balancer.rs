//! Tests the balancer's delays and its throttle, on whole brokers.

use super::retention::{Fixture, METADATA, run, run_with};
use ::client::single;

impl Fixture {
    /// The replicas of the fixture's partition.
    async fn assigned(&self) -> Vec<i32> {
        self.call(0, METADATA, &single::one_topic("t"))
            .await
            .topics
            .remove(0)
            .partitions
            .remove(0)
            .replica_nodes
    }

    /// Moves the partition to brokers 2 and 1, with 2 as its leader.
    async fn leave_broker_3_empty(&self) {
        self.in_sync(3).await;
        self.complete_move(&[2]).await;
        self.complete_move(&[2, 1]).await;
    }
}

#[test]
fn restarted_broker_leads_again_after_the_join_delay_unless_that_is_turned_off() {
    let off: &[_] = &[("auto.leader.rebalance.enable", "false")];
    for (settings, expected) in [(&[][..], 1), (off, 0)] {
        run_with(1, settings, &[], move |fixture| async move {
            fixture.leave_broker_3_empty().await;
            fixture.nodes[1].kill();
            fixture.in_sync(1).await;
            fixture.boot(1);
            fixture.in_sync(2).await;
            fixture.seconds(8).await;
            assert_eq!(fixture.leader().await.0, 0);
            fixture.seconds(10).await;
            assert_eq!(fixture.leader().await.0, expected);
        });
    }
}

#[test]
fn replica_is_rebuilt_only_after_the_delay_and_only_by_an_enabled_balancer() {
    run_with(2, &[("tidemark.balancer.rebuild.delay.ms", "60000")], &[], |fixture| async move {
        fixture.leave_broker_3_empty().await;
        fixture.nodes[1].kill();
        fixture.seconds(100).await;
        assert_eq!(fixture.assigned().await, [2, 1]);

        fixture.configure(&[("tidemark.balancer.enable", "true")]).await;
        fixture.in_sync(2).await;
        assert!(!fixture.assigned().await.contains(&2));

        fixture.boot(1);
        fixture.wait_for_brokers().await;
        fixture.nodes[2].kill();
        fixture.seconds(50).await;
        assert!(fixture.assigned().await.contains(&3));
        fixture.seconds(25).await;
        assert!(!fixture.assigned().await.contains(&3));
    });
}

#[test]
fn drain_is_throttled_and_a_cancellation_restores_the_replicas() {
    const DECOMMISSIONED: &str = "tidemark.balancer.decommissioned.brokers";
    run(3, &[], |fixture| async move {
        fixture.leave_broker_3_empty().await;
        // The partition gets 9 MB.
        fixture.produce(100, 100).await;
        fixture
            .configure(&[("tidemark.balancer.throttle.bytes.per.second", "300000"), (DECOMMISSIONED, "2")])
            .await;
        fixture.seconds(5).await;
        fixture.configure(&[(DECOMMISSIONED, "")]).await;
        fixture.seconds(1).await;
        assert_eq!(fixture.assigned().await, [2, 1]);

        fixture.configure(&[(DECOMMISSIONED, "2")]).await;
        fixture.seconds(20).await;
        assert_eq!(fixture.assigned().await, [3, 1, 2]);
        fixture.seconds(20).await;
        assert_eq!(fixture.assigned().await, [3, 1]);
    });
}
