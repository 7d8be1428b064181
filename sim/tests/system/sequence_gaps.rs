//! Tests how a leader responds to a sequence gap when the producer's earlier batches may still be retried.

use crate::retention::{Fixture, PARTITION, PRODUCE, run, topic};
use ::client::single;
use ::runtime::Runtime;
use model::time::Duration;
use model::{PartitionIndex, ProducerId, Timestamp};
use protocol::ErrorCode;
use records::batch::BatchBuilder;

impl Fixture {
    /// Sends a single-record batch with this producer ID and sequence number to `node`, without retries.
    async fn produce_sequence(&self, node: usize, producer: i64, sequence: i32) -> ErrorCode {
        let mut batch = BatchBuilder::produced().producer(ProducerId(producer), 0, sequence);
        batch.push(Timestamp(self.client.wall_ms()), None, Some(b"value"));
        let request = single::produce(&topic(), PARTITION, -1, 30_000, batch.build());
        let response = self.call(node, PRODUCE, &request).await;
        ErrorCode::from_code(single::produced(&response).unwrap().error_code)
    }
}

/// Runs `main` in each seed in which it can kill the leader, which it gets, while the controller stays up.
fn with_leader_apart_from_controller<Fut: Future<Output = ()> + 'static>(main: fn(Fixture, usize) -> Fut) {
    let (done, finished) = std::sync::mpsc::channel();
    for seed in 20..26 {
        let done = done.clone();
        run(seed, &[], move |fixture| async move {
            fixture.in_sync(3).await;
            fixture.produce(1, 1).await;
            if let (leader @ 1.., _) = fixture.leader().await {
                main(fixture, leader).await;
                done.send(()).unwrap();
            }
        });
    }
    assert!(finished.try_recv().is_ok(), "the controller was the leader in every seed");
}

#[test]
fn new_leader_responds_to_sequence_gaps_at_once() {
    with_leader_apart_from_controller(|fixture, old| async move {
        assert_eq!(fixture.produce_sequence(old, 7, 0).await, ErrorCode::None);
        fixture.nodes[old].kill();
        fixture.in_sync(2).await;
        fixture.produce(1, 1).await;
        let ((new, _), began) = (fixture.leader().await, fixture.client.now());
        assert_eq!(fixture.produce_sequence(new, 7, 2).await, ErrorCode::OutOfOrderSequenceNumber);
        assert!(fixture.client.now().since(began) < Duration::from_millis(100));
        assert_eq!(fixture.produce_sequence(new, 9, 40).await, ErrorCode::None, "an unknown producer");
    });
}

#[test]
fn batch_behind_one_for_an_unknown_topic_is_not_appended_first() {
    run(32, &[], |fixture| async move {
        let late = single::Topic { name: "late".into(), ..topic() };
        let mut connection = fixture.connect(0).await;
        let mut produce = async |partition, sequence| {
            let mut batch = BatchBuilder::produced().producer(ProducerId(7), 0, sequence);
            batch.push(Timestamp(fixture.client.wall_ms()), None, Some(b"value"));
            let request = single::produce(&late, PartitionIndex(partition), -1, 30_000, batch.build());
            let response = connection.call(PRODUCE, &request, fixture.soon()).await.unwrap();
            ErrorCode::from_code(single::produced(&response).unwrap().error_code)
        };
        for partition in 0..3 {
            assert_eq!(produce(partition, 0).await, ErrorCode::UnknownTopicOrPartition);
        }
        fixture.create("late", 3, &[]).await;
        for partition in 0..3 {
            assert_eq!(produce(partition, 1).await, ErrorCode::NotLeaderOrFollower);
        }
        // The broker leads one of the partitions.
        let mut accepted = 0;
        for (partition, sequence) in [(0, 0), (0, 1), (1, 0), (1, 1), (2, 0), (2, 1)] {
            accepted += usize::from(produce(partition, sequence).await == ErrorCode::None);
        }
        assert_eq!(accepted, 2);
    });
}

#[test]
fn restarted_sequence_is_out_of_order() {
    run(31, &[], |fixture| async move {
        fixture.produce(1, 1).await;
        let (leader, _) = fixture.leader().await;
        for sequence in 0..6 {
            assert_eq!(fixture.produce_sequence(leader, 7, sequence).await, ErrorCode::None);
        }
        assert_eq!(fixture.produce_sequence(leader, 7, 0).await, ErrorCode::OutOfOrderSequenceNumber);
    });
}

#[test]
fn batch_after_rejected_batch_gets_same_retriable_error() {
    run(30, &[("min.insync.replicas", "3")], |fixture| async move {
        fixture.in_sync(3).await;
        let (leader, _) = fixture.leader().await;
        // The leader and the controller must stay up.
        let other = if leader == 1 { 2 } else { 1 };
        fixture.produce(1, 1).await;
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
fn batch_that_a_follower_has_rejected_stays_first_when_that_follower_leads() {
    with_leader_apart_from_controller(|fixture, old| async move {
        for follower in [0, 3 - old] {
            assert_eq!(fixture.produce_sequence(follower, 7, 0).await, ErrorCode::NotLeaderOrFollower);
        }
        fixture.nodes[old].kill();
        fixture.in_sync(2).await;
        fixture.produce(1, 1).await;
        let (new, _) = fixture.leader().await;
        assert_eq!(fixture.produce_sequence(new, 7, 1).await, ErrorCode::NotLeaderOrFollower);
        for sequence in [0, 1] {
            assert_eq!(fixture.produce_sequence(new, 7, sequence).await, ErrorCode::None);
        }
    });
}
