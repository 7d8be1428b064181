//! Handovers that the active controller requests.

use super::*;
use crate::net::Traffic;
use crate::retention::run_with;
use crate::{CONTROLLER_PORT, cluster};
use protocol::messages::elect_leaders::ElectLeadersRequest;
use protocol::messages::envelope::EnvelopeRequest;

impl Fixture {
    /// Makes broker 2 the leader, and broker 3 the preferred one.
    async fn unbalance(&self) {
        self.place_on(&[2, 3]).await;
        self.start_move(&[3, 2]).await;
        assert_eq!(self.leader().await.0, 1);
    }

    async fn elect_preferred(&self) {
        let request = ElectLeadersRequest { topic_partitions: None, ..Default::default() };
        let response = self.call(0, 2, &request).await;
        assert_eq!(response.replica_election_results[0].partition_result[0].error_code, 0);
    }
}

#[test]
fn preferred_election_loses_nothing() {
    for seed in 0..3 {
        run(seed, &[MIN_2], |fixture| async move {
            fixture.unbalance().await;
            let longest = fixture.produce_during(3, fixture.elect_preferred()).await;
            assert_eq!(fixture.leader().await, (2, 2));
            assert!(longest < Duration::from_millis(500), "{longest:?}");
        });
    }
}

/// The topic gets a new preferred leader while the election waits for the paused leader of another topic.
#[test]
fn leader_that_an_election_includes_late_loses_nothing() {
    run_with(0, &[("auto.leader.rebalance.enable", "false")], &[], |fixture| async move {
        fixture.place_on(&[2, 1]).await;
        fixture.call(0, CREATE, &admin_requests::create_on("other", vec![3, 1])).await;
        fixture.start_move_of("other", &[1, 3]).await;
        let elect = async {
            fixture.nodes[2].pause();
            let reorder = async {
                fixture.world.sleep(Duration::from_millis(500)).await;
                fixture.start_move(&[1, 2]).await;
            };
            tokio::join!(biased; fixture.elect_preferred(), reorder);
        };
        fixture.produce_during(5, elect).await;
        assert_eq!(fixture.leader().await, (0, 2));
    });
}

#[test]
fn controller_without_the_name_of_the_leaders_listener_loses_nothing() {
    run(0, &[], |fixture| async move {
        let restart = |node: usize, first: &str, inter_broker| {
            let ip = fixture.nodes[node].ip();
            let mut listeners = format!("{first}://{ip}:9099,PLAINTEXT://{ip}:9092");
            if node == 0 {
                listeners += &format!(",CONTROLLER://{ip}:{CONTROLLER_PORT}");
            }
            let protocols = format!("{first}:PLAINTEXT,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT");
            let own = [
                ("listeners", &*listeners),
                ("listener.security.protocol.map", &*protocols),
                ("inter.broker.listener.name", inter_broker),
                // The restarted controller would elect the preferred leader before the test does.
                ("auto.leader.rebalance.enable", "false"),
            ];
            fixture.nodes[node].kill();
            cluster::boot_broker(&fixture.nodes[node], cluster::settings(&fixture.nodes, node, 1, &own));
        };
        restart(1, "EXTERNAL", "PLAINTEXT");
        fixture.seconds(15).await;
        fixture.unbalance().await;
        restart(0, "OTHER", "OTHER");
        fixture.seconds(15).await;
        assert_eq!(fixture.leader().await, (1, 2));
        fixture.produce_during(3, fixture.elect_preferred()).await;
        assert_eq!(fixture.leader().await, (2, 2));
    });
}

#[test]
fn automatic_preferred_election_loses_nothing() {
    run_with(0, &[("leader.imbalance.check.interval.seconds", "12")], &[], |fixture| async move {
        fixture.unbalance().await;
        fixture.produce_during(10, async {}).await;
        assert_eq!(fixture.leader().await, (2, 2));
    });
}

#[test]
fn move_within_the_isr_loses_nothing() {
    run(0, &[], |fixture| async move {
        fixture.place_on(&[2, 3]).await;
        fixture.produce_during(3, fixture.start_move(&[3])).await;
        assert_eq!(fixture.leader().await, (2, 1));
    });
}

#[test]
fn leader_that_learns_of_the_election_late_loses_nothing() {
    run(0, &[], |fixture| async move {
        fixture.unbalance().await;
        let (net, leader, controller) = (fixture.world.net(), fixture.nodes[1].id(), fixture.nodes[0].id());
        let elect = async {
            net.block_traffic(leader, controller, Traffic::Requests(CONTROLLER_PORT));
            // The last metadata fetch has ended by then.
            fixture.seconds(1).await;
            fixture.elect_preferred().await;
            fixture.seconds(3).await;
            net.unblock_traffic(leader, controller, Traffic::Requests(CONTROLLER_PORT));
        };
        let longest = fixture.produce_during(10, elect).await;
        assert_eq!(fixture.leader().await.0, 2);
        assert!(longest > Duration::from_secs(3), "{longest:?}");
    });
}

#[test]
fn election_waits_only_briefly_for_a_paused_leader() {
    run(0, &[], |fixture| async move {
        fixture.unbalance().await;
        fixture.nodes[1].pause();
        let began = fixture.client.now();
        fixture.elect_preferred().await;
        let took = fixture.client.now().since(began);
        assert!(took < Duration::from_secs(2), "{took:?}");
    });
}

#[test]
fn client_cannot_begin_a_handover() {
    run(0, &[], |fixture| async move {
        for (len, expected) in [(36, ErrorCode::StaleBrokerEpoch), (35, ErrorCode::InvalidRequest)] {
            let data = [&(-81i16).to_be_bytes()[..], &vec![1; len]].concat();
            let request = EnvelopeRequest { request_data: data.into(), ..Default::default() };
            assert_eq!(ErrorCode::from_code(fixture.call(1, 0, &request).await.error_code), expected);
        }
    });
}
