//! Tests how a leader responds to a sequence gap when the producer's earlier batches may still be retried.

use crate::retention::{Fixture, PARTITION, PRODUCE, run, topic};
use ::client::single;
use ::runtime::Runtime;
use model::time::Duration;
use model::{ProducerId, Timestamp};
use protocol::ErrorCode;
use records::batch::BatchBuilder;

impl Fixture {
    /// Sends a single-record batch with this producer ID and sequence number to `node`, without retries.
    async fn produce_sequence(&self, node: usize, producer: i64, sequence: i32) -> ErrorCode {
        let mut batch = BatchBuilder::produced().producer(ProducerId(producer), 0, sequence);
        batch.push(Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let soon = self.client.now() + Duration::from_secs(60);
        let response = self.connect(node).await.call(PRODUCE, &request, soon).await.unwrap();
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

#[test]
fn new_leader_returns_retriable_error_for_sequence_gap() {
    let mut tried = 0;
    for seed in 20..26 {
        let (done, finished) = std::sync::mpsc::channel();
        run(seed, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(1, 1).await;
            let (old, _) = fixture.leader().await;
            // The controller must stay up.
            if old == 0 {
                return;
            }
            assert_eq!(
                [fixture.produce_sequence(old, 7, 0).await, fixture.produce_sequence(old, 8, 0).await],
                [ErrorCode::None; 2]
            );
            fixture.nodes[old].kill();
            fixture.in_sync(2).await;
            fixture.produce(1, 1).await;
            let (new, _) = fixture.leader().await;
            // Producer 9 may have sent its first batch to the old leader, which died with it.
            for (producer, sequence) in [(7, 2), (9, 1)] {
                assert_eq!(
                    fixture.produce_sequence(new, producer, sequence).await,
                    ErrorCode::NotLeaderOrFollower
                );
            }
            assert_eq!(
                [fixture.produce_sequence(new, 9, 0).await, fixture.produce_sequence(new, 9, 1).await],
                [ErrorCode::None; 2]
            );
            assert_eq!(
                [fixture.produce_sequence(new, 7, 1).await, fixture.produce_sequence(new, 7, 2).await],
                [ErrorCode::None; 2]
            );
            assert_eq!(
                fixture.produce_sequence(new, 7, 4).await,
                ErrorCode::OutOfOrderSequenceNumber,
                "3 was never sent"
            );
            fixture.seconds(61).await;
            assert_eq!(
                fixture.produce_sequence(new, 8, 2).await,
                ErrorCode::OutOfOrderSequenceNumber,
                "the grace period has expired"
            );
            done.send(()).unwrap();
        });
        tried += finished.try_iter().count();
    }
    assert!(tried > 0, "the controller was the leader in every seed");
}

#[test]
fn batch_after_rejected_batch_gets_same_retriable_error() {
    run(30, &[("min.insync.replicas", "3")], |fixture| async move {
        fixture.in_sync(3).await;
        let (leader, _) = fixture.leader().await;
        // The leader and the controller must stay up.
        let other = if leader == 1 { 2 } else { 1 };
        fixture.seconds(61).await;
        assert_eq!(
            [fixture.produce_sequence(leader, 7, 0).await, fixture.produce_sequence(leader, 7, 1).await],
            [ErrorCode::None; 2]
        );
        fixture.nodes[other].kill();
        fixture.in_sync(2).await;
        // This includes the first batch of producer 8.
        for (producer, sequence) in [(7, 2), (8, 0)] {
            assert_eq!(
                fixture.produce_sequence(leader, producer, sequence).await,
                ErrorCode::NotEnoughReplicas
            );
        }
        fixture.boot(other);
        fixture.in_sync(3).await;
        for (producer, sequence) in [(7, 3), (8, 1)] {
            assert_eq!(
                fixture.produce_sequence(leader, producer, sequence).await,
                ErrorCode::NotEnoughReplicas
            );
        }
        for (producer, sequence) in [(7, 2), (8, 0), (7, 3), (8, 1)] {
            assert_eq!(fixture.produce_sequence(leader, producer, sequence).await, ErrorCode::None);
        }
    });
}

#[test]
fn unknown_producer_continues_at_new_leader_after_one_retry() {
    let mut tried = 0;
    for seed in 20..26 {
        let (done, finished) = std::sync::mpsc::channel();
        run(seed, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(2, 1).await;
            let (old, _) = fixture.leader().await;
            // The controller must stay up.
            if old == 0 {
                return;
            }
            assert_eq!(fixture.delete(old, 1).await, Ok(1));
            fixture.nodes[old].kill();
            fixture.in_sync(2).await;
            fixture.produce(1, 1).await;
            let (new, _) = fixture.leader().await;
            for expected in [ErrorCode::NotLeaderOrFollower, ErrorCode::None] {
                assert_eq!(
                    [fixture.produce_sequence(new, 7, 40).await, fixture.produce_sequence(new, 7, 41).await],
                    [expected; 2]
                );
            }
            done.send(()).unwrap();
        });
        tried += finished.try_iter().count();
    }
    assert!(tried > 0, "the controller was the leader in every seed");
}

#[test]
fn replaced_leader_returns_retriable_error_for_sequence_gap() {
    let (done, finished) = std::sync::mpsc::channel();
    for seed in 20..26 {
        let done = done.clone();
        run(seed, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(1, 1).await;
            let (old, _) = fixture.leader().await;
            // The controller must stay reachable.
            if old == 0 {
                return;
            }
            assert_eq!(fixture.produce_sequence(old, 7, 0).await, ErrorCode::None);
            let others = [fixture.nodes[0].id(), fixture.nodes[3 - old].id()];
            fixture.world.net().partition(&[fixture.nodes[old].id()], &others);
            fixture.in_sync(2).await;
            fixture.produce(1, 1).await;
            let (new, _) = fixture.leader().await;
            assert_eq!(fixture.produce_sequence(new, 7, 1).await, ErrorCode::None);
            assert_eq!(fixture.produce_sequence(old, 7, 2).await, ErrorCode::NotLeaderOrFollower);
            assert_eq!(fixture.produce_sequence(new, 7, 2).await, ErrorCode::None);
            done.send(()).unwrap();
        });
    }
    assert!(finished.try_recv().is_ok(), "the controller was the leader in every seed");
}
