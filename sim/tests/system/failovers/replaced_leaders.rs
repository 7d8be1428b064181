//! Tests the responses of a leader that may have been replaced: after its own pause, without its followers,
//! and without a controller.

use super::*;

/// The seconds after which a silent broker has been fenced, even if it was the active controller.
const BEYOND_SESSION_S: u64 = 12;

impl Fixture {
    /// Creates the topic `t` with one record. Returns its leader, and a connection to it.
    async fn with_record(&self) -> (usize, Connection) {
        self.ready().await;
        self.create_replicated("t").await;
        self.seconds(3).await;
        let leader = self.leader_of(0, "t").await;
        let mut connection = self.connect(leader).await;
        assert_eq!(self.produce(&mut connection, "t").await, ErrorCode::None);
        (leader, connection)
    }

    /// Sends one record of an idempotent producer to `t`, with a timeout of a second.
    async fn produce_in_sequence(&self, node: usize, sequence: i32) -> ErrorCode {
        let topic = Topic { name: "t".to_owned(), id: TopicId(Uuid::ZERO) };
        let mut batch = BatchBuilder::produced().producer(model::ProducerId(7), 0, sequence);
        batch.push(Timestamp(self.client.wall_ms()), None, Some(b"x"));
        let request = single::produce(&topic, PartitionIndex(0), -1, 1_000, batch.build());
        let deadline = self.client.now() + Duration::from_secs(60);
        let response = self.connect(node).await.call(PRODUCE, &request, deadline).await.unwrap();
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

#[test]
fn leader_that_was_replaced_during_its_pause_rejects_acks_1() {
    for seed in 0..6 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (leader, mut connection) = fixture.with_record().await;
            fixture.pause_for([leader].into_iter(), BEYOND_SESSION_S);
            assert_eq!(fixture.produce_with(1, &mut connection, "t").await, ErrorCode::NotLeaderOrFollower);
        });
    }
}

#[test]
fn leader_whose_pause_ends_within_its_session_acknowledges_acks_1() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (leader, mut connection) = fixture.with_record().await;
            fixture.pause_for([leader].into_iter(), 5);
            assert_eq!(fixture.produce_with(1, &mut connection, "t").await, ErrorCode::None);
            fixture.seconds(2).await;
            assert_eq!(fixture.fetch(leader, "t", 0, NO_EPOCH).await, Ok(2), "seed {seed}");
        });
    }
}

#[test]
fn leader_without_a_controller_acknowledges_after_its_pause_what_the_followers_have() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (leader, mut connection) = fixture.with_record().await;
            // No controller can fence the leader, and the followers resume with it.
            let began = fixture.world.now_nanos();
            fixture.pause_for(0..3, 3);
            assert_eq!(
                fixture.produce_with(1, &mut connection, "t").await,
                ErrorCode::None,
                "led by {leader}"
            );
            assert!(fixture.ms_since(began) < 3_400, "seed {seed}: {} ms", fixture.ms_since(began));
        });
    }
}

#[test]
fn leader_that_reaches_no_other_node_after_its_pause_acknowledges_after_nine_seconds() {
    run(0, DEFAULT_LAYOUT, move |fixture| async move {
        let (leader, mut connection) = fixture.with_record().await;
        let began = fixture.world.now_nanos();
        fixture.pause_for([leader].into_iter(), 1);
        others(leader).for_each(|node| fixture.nodes[node].kill());
        assert_eq!(fixture.produce_with(1, &mut connection, "t").await, ErrorCode::None);
        assert!((10_000..11_000).contains(&fixture.ms_since(began)), "{} ms", fixture.ms_since(began));
    });
}

#[test]
fn leader_with_paused_followers_acknowledges_acks_1_and_holds_acks_all() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (leader, mut connection) = fixture.with_record().await;
            fixture.pause_for(others(leader), 12);
            fixture.seconds(5).await;
            let began = fixture.world.now_nanos();
            assert_eq!(fixture.produce_with(1, &mut connection, "t").await, ErrorCode::None);
            assert!(fixture.ms_since(began) < 400, "seed {seed}");
            assert_eq!(fixture.produce(&mut connection, "t").await, ErrorCode::None, "seed {seed}");
            assert_eq!(fixture.fetch(leader, "t", 0, NO_EPOCH).await, Ok(3), "seed {seed}");
        });
    }
}

#[test]
fn replaced_leader_with_uncommitted_records_reports_no_sequence_gap() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (old, _) = fixture.with_record().await;
            let others: Vec<_> = others(old).map(|node| fixture.nodes[node].id()).collect();
            fixture.world.net().partition(&[fixture.nodes[old].id()], &others);
            assert_eq!(fixture.produce_in_sequence(old, 0).await, ErrorCode::RequestTimedOut);
            fixture.seconds(BEYOND_SESSION_S).await;
            let new = fixture.leader_of((old + 1) % 3, "t").await;
            for sequence in [0, 1] {
                assert_eq!(fixture.produce_in_sequence(new, sequence).await, ErrorCode::None);
            }
            assert_eq!(fixture.produce_in_sequence(old, 2).await, ErrorCode::RequestTimedOut);
            assert_eq!(fixture.produce_in_sequence(new, 3).await, ErrorCode::OutOfOrderSequenceNumber);
            assert_eq!(fixture.produce_in_sequence(new, 2).await, ErrorCode::None);
        });
    }
}

#[test]
fn partitioned_leader_sends_away_only_consumers_with_a_leader_epoch() {
    for seed in 0..4 {
        run(seed, DEFAULT_LAYOUT, move |fixture| async move {
            let (leader, _) = fixture.with_record().await;
            let others: Vec<_> = others(leader).map(|node| fixture.nodes[node].id()).collect();
            fixture.world.net().partition(&[fixture.nodes[leader].id()], &others);
            fixture.seconds(BEYOND_SESSION_S).await;
            assert_eq!(fixture.fetch(leader, "t", 1, 0).await, Err(ErrorCode::NotLeaderOrFollower));
            assert_eq!(fixture.fetch(leader, "t", 1, NO_EPOCH).await, Ok(1));
            let next = fixture.leader_of((leader + 1) % 3, "t").await;
            assert_eq!(fixture.produce(&mut fixture.connect(next).await, "t").await, ErrorCode::None);
            assert_eq!(fixture.fetch(leader, "t", 2, NO_EPOCH).await, Err(ErrorCode::NotLeaderOrFollower));
        });
    }
}

#[test]
fn only_replica_returns_out_of_range_without_a_quorum() {
    run(0, DEFAULT_LAYOUT, move |fixture| async move {
        fixture.settled().await;
        let leader = fixture.leader_of(0, "ready-0").await;
        others(leader).for_each(|node| fixture.nodes[node].kill());
        fixture.seconds(5).await;
        assert_eq!(fixture.fetch(leader, "ready-0", 9, NO_EPOCH).await, Err(ErrorCode::OffsetOutOfRange));
    });
}

#[test]
fn leader_whose_followers_fetch_returns_out_of_range_without_a_controller() {
    run(0, ONE_CONTROLLER, move |fixture| async move {
        fixture.ready().await;
        let request = admin_requests::create_on("t", vec![2, 3]);
        let soon = fixture.client.now() + Duration::from_secs(10);
        let response = fixture.connect(0).await.call(CREATE, &request, soon).await.unwrap();
        assert_eq!(response.topics[0].error_code, 0);
        fixture.seconds(3).await;
        fixture.nodes[0].kill();
        fixture.seconds(10).await;
        assert_eq!(fixture.fetch(1, "t", 9, NO_EPOCH).await, Err(ErrorCode::OffsetOutOfRange));
    });
}
