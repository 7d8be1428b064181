//! Handovers in a controlled shutdown.

use super::*;

impl Fixture {
    /// Makes broker 2 the leader, in a process that shuts down about two seconds after this returns.
    async fn lead_until_shutdown(&self, replicas: &[i32]) {
        let stops_at = self.client.now() + Duration::from_secs(20);
        self.nodes[1].kill();
        self.boot_for(1, Some(20));
        self.seconds(5).await;
        self.place_on(replicas).await;
        self.world.sleep(stops_at.since(self.client.now()) - Duration::from_secs(2)).await;
    }
}

#[test]
fn shutdown_of_the_leader_loses_nothing() {
    for seed in 0..3 {
        run(seed, &[], |fixture| async move {
            fixture.lead_until_shutdown(&[2, 3, 1]).await;
            let longest = fixture.produce_during(4, async {}).await;
            assert_eq!(fixture.leader().await, (2, 2));
            assert!(longest < Duration::from_millis(500), "{longest:?}");
        });
    }
}

/// In a durable topic, a request may be waiting for its fsync when the shutdown begins. It then waits for the
/// follower too and fails, so its retry is a duplicate.
#[test]
fn shutdown_waits_only_briefly_for_a_follower_that_does_not_fetch() {
    for seed in 0..8 {
        run(seed, PAGE_CACHE, |fixture| async move {
            fixture.lead_until_shutdown(&[2, 1, 3]).await;
            // The follower still reaches the controller, so it stays in the ISR.
            let cut =
                async { fixture.world.net().partition(&[fixture.nodes[1].id()], &[fixture.nodes[2].id()]) };
            let longest = fixture.produce_during(5, cut).await;
            assert_eq!(fixture.leader().await, (0, 2));
            assert!((1_000..1_500).contains(&longest.as_millis()), "{longest:?}");
        });
    }
}

#[test]
fn leader_epoch_that_begins_during_a_shutdown_loses_nothing() {
    for seed in 0..8 {
        run(seed, PAGE_CACHE, |fixture| async move {
            fixture.lead_until_shutdown(&[2, 1, 3]).await;
            let change = async {
                fixture.world.net().partition(&[fixture.nodes[1].id()], &[fixture.nodes[2].id()]);
                fixture.world.sleep(Duration::from_millis(1_500)).await;
                // The removal of a replica bumps the leader epoch.
                fixture.start_move(&[2, 1]).await;
            };
            fixture.produce_during(5, change).await;
            assert_eq!(fixture.leader().await, (0, 1));
        });
    }
}
