//! Tests for routing markers and for judging their results.

use super::*;
use crate::support::test_image::image;
use ::coordinator::transaction::Producer;
use model::ProducerId;

#[test]
fn leaderless_partitions_wait_and_deleted_ones_are_dropped() {
    let mut unsent = vec![("b", 2), ("deleted", 0), ("b", 1), ("a", 0), ("a", 9), ("b", 0)];
    let by_leader = take_by_leader(&image(), &mut unsent);
    assert_eq!(by_leader, [(BrokerId(1), vec![("a", 0), ("b", 0), ("b", 2)])].into());
    assert_eq!(unsent, [("b", 1)]);

    let producer = Producer { id: ProducerId(7), epoch: 3 };
    let (transactional_id, partitions) = ("t".to_owned(), [].into());
    let markers = Markers { transactional_id, producer, commit: true, transaction_version: 2, partitions };
    let sent = marker(&markers, LeaderEpoch(5), &by_leader[&BrokerId(1)]);
    assert_eq!((sent.producer_id, sent.producer_epoch, sent.coordinator_epoch), (7, 3, 5));
    let topics: Vec<_> = sent.topics.iter().map(|it| (&*it.name, &it.partition_indexes[..])).collect();
    assert_eq!(topics, [("a", &[0][..]), ("b", &[0, 2])]);
}

#[test]
fn call_is_abandoned_only_when_broker_leads_none_of_its_partitions() {
    assert!(leads_any(&image(), BrokerId(1), &[("b", 1), ("a", 0)]));
    assert!(!leads_any(&image(), BrokerId(1), &[("b", 1), ("deleted", 0)]));
    assert!(!leads_any(&image(), BrokerId(3), &[("a", 0)]));
}

#[test]
fn kafka_9749_storage_error_is_retried_like_any_other() {
    use ErrorCode::*;
    let retried = [
        KafkaStorageError,
        NotLeaderOrFollower,
        UnknownTopicOrPartition,
        NotEnoughReplicasAfterAppend,
        TransactionCoordinatorFenced,
        UnknownServerError,
    ];
    assert_eq!(retried.map(is_final), [false; 6]);
    assert_eq!([None, InvalidProducerEpoch].map(is_final), [true; 2]);
}
