//! Tests of the order of batches that follow one for an unknown topic.

use super::*;
use bytes::Bytes;
use model::Timestamp;
use records::batch::BatchBuilder;

const PARTITION: RequestedPartition = RequestedPartition { name: "t", id: Uuid::ZERO, index: 0 };
const RETRY: Result<(), ErrorCode> = Err(ErrorCode::NotLeaderOrFollower);

fn batch(sequence: i32) -> Bytes {
    let mut batch = BatchBuilder::produced().producer(ProducerId(7), 0, sequence);
    batch.push(Timestamp(0), None, Some(b"value"));
    batch.build()
}

fn after_rejection_of(sequences: &[i32]) -> UnknownTopics {
    let mut topics = UnknownTopics::default();
    for sequence in sequences {
        topics.rejected(PARTITION, &batch(*sequence), ErrorCode::UnknownTopicOrPartition, Instant(0));
    }
    topics
}

#[test]
fn later_batches_wait_for_the_retry_of_the_first_rejected_one() {
    let mut topics = after_rejection_of(&[40, 41]);
    for other in [RequestedPartition { index: 1, ..PARTITION }, RequestedPartition { name: "u", ..PARTITION }]
    {
        assert_eq!(topics.check(other, &batch(42)), Ok(()));
    }
    let results = [42, 41, 40, 41, 42].map(|sequence| topics.check(PARTITION, &batch(sequence)));
    assert_eq!(results, [RETRY, RETRY, Ok(()), Ok(()), Ok(())]);
}

#[test]
fn producer_that_has_abandoned_the_batch_continues_soon() {
    let mut topics = after_rejection_of(&[0]);
    topics.expire(Instant(0) + PIPELINED_WITHIN / 2);
    assert_eq!(topics.check(PARTITION, &batch(1)), RETRY);
    topics.expire(Instant(0) + PIPELINED_WITHIN);
    assert_eq!(topics.check(PARTITION, &batch(1)), Ok(()));
}
