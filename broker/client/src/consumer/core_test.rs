//! Tests the core with several partitions and brokers: one fetch per broker, round-robin polls and error
//! reporting.

use super::*;
use crate::backoff::Backoff;
use crate::consumer::config::{Progress, Reset};
use crate::metadata::Freshness;
use model::time::Duration;
use model::{Offset, Timestamp, Uuid};
use protocol::messages::metadata::{
    MetadataResponse, MetadataResponseBroker, MetadataResponsePartition, MetadataResponseTopic,
};
use records::batch::BatchBuilder;

const NOW: Instant = Instant(1_000_000);

/// Metadata for topic `t`, with the given leader for each partition in epoch 0.
fn metadata(leaders: &[i32]) -> Metadata {
    let backoff = Backoff { first: Duration::ZERO, most: Duration::ZERO };
    let freshness = Freshness { age_max: Duration::from_secs(9), patience: Duration::ZERO, backoff };
    let mut metadata = Metadata::new(freshness);
    metadata.want("t");
    metadata.update(&response(leaders, 1), Instant(0), 0);
    metadata
}

/// A Metadata response for topic `t` with the given topic ID.
fn response(leaders: &[i32], id: u8) -> MetadataResponse {
    let broker =
        |node_id| MetadataResponseBroker { node_id, host: "b".into(), port: 1, ..Default::default() };
    let partition = |(index, leader): (usize, &i32)| MetadataResponsePartition {
        partition_index: index as i32,
        leader_id: *leader,
        leader_epoch: 0,
        ..Default::default()
    };
    let topic = MetadataResponseTopic {
        name: Some("t".into()),
        topic_id: Uuid([id; 16]),
        partitions: leaders.iter().enumerate().map(partition).collect(),
        ..Default::default()
    };
    MetadataResponse { brokers: (1..=2).map(broker).collect(), topics: vec![topic], ..Default::default() }
}

fn key(partition: i32) -> TopicPartition {
    ("t".into(), partition)
}

fn core(partitions: i32, poll_records_max: usize) -> Core {
    let mut core = Core::new(ConsumerConfig { poll_records_max, ..ConsumerConfig::default() });
    (0..partitions).for_each(|partition| core.assign(key(partition), Start::At(0)));
    core
}

fn next_requests(core: &mut Core, metadata: &Metadata) -> Vec<(i32, u64, Vec<i32>)> {
    let ready = core.nodes(metadata, NOW).into_iter().collect();
    let next_requests = core.next_requests(metadata, NOW, &ready).into_iter();
    next_requests
        .map(|(node, send)| (node, send.id, send.query.partitions().iter().map(|key| key.1).collect()))
        .collect()
}

fn batch(values: i64) -> PartitionResult {
    let mut builder = BatchBuilder::new(Offset(0), LeaderEpoch(0));
    (0..values).for_each(|_| builder.push(Timestamp(1), Some(b"k"), None));
    PartitionResult::Records { records: builder.build(), high_watermark: values, stable: None }
}

#[test]
fn each_broker_has_one_fetch_in_flight() {
    let (mut core, metadata) = (core(4, 10), metadata(&[1, 2, 1, -1]));
    assert_eq!(next_requests(&mut core, &metadata), [(1, 0, vec![0, 2]), (2, 1, vec![1])]);
    assert_eq!(next_requests(&mut core, &metadata), []);
    // A reassigned partition waits for the in-flight fetch.
    core.assign(key(0), Start::At(5));
    assert_eq!(next_requests(&mut core, &metadata), []);
    core.handle_response(0, BTreeMap::from([(key(0), batch(1)), (key(2), batch(1))]), NOW, 0);
    assert_eq!(core.poll().len(), 1, "the old response is ignored for the reassigned partition");
    assert_eq!(next_requests(&mut core, &metadata), [(1, 2, vec![0, 2])]);
}

#[test]
fn poll_stops_at_limit_and_resumes_with_next_partition() {
    let (mut core, metadata) = (core(2, 2), metadata(&[1, 1]));
    let request = next_requests(&mut core, &metadata)[0].1;
    core.handle_response(request, BTreeMap::from([(key(0), batch(3)), (key(1), batch(3))]), NOW, 0);
    let mut polled =
        || core.poll().iter().map(|record| (record.partition, record.offset)).collect::<Vec<_>>();
    assert_eq!(polled(), [(0, 0), (0, 1)]);
    assert_eq!(polled(), [(1, 0), (1, 1)]);
    assert_eq!(polled(), [(0, 2), (1, 2)]);
    assert_eq!(polled(), []);
    assert!(core.is_at_end());
    assert_eq!(core.position(&key(0)).and_then(Position::offset), Some(3));
}

#[test]
fn error_stops_its_partition_and_is_reported_once() {
    let (mut core, metadata) = (core(3, 10), metadata(&[1, 1, 1]));
    let request = next_requests(&mut core, &metadata)[0].1;
    let corrupt =
        PartitionResult::Records { records: Bytes::from(vec![0; 70]), high_watermark: 1, stable: None };
    let results = BTreeMap::from([
        (key(0), PartitionResult::Error(ErrorCode::TopicAuthorizationFailed)),
        (key(1), corrupt),
        (key(2), PartitionResult::Error(ErrorCode::NotLeaderOrFollower)),
    ]);
    assert!(core.handle_response(request, results, NOW, 0), "the metadata is marked stale");
    assert_eq!(core.poll(), []);
    let rejected = core.next_error().unwrap();
    assert_eq!(
        (rejected.partition, rejected.trouble),
        (0, ConsumeErrorKind::Refused(ErrorCode::TopicAuthorizationFailed))
    );
    assert!(matches!(core.next_error().unwrap().trouble, ConsumeErrorKind::Corrupt(_)));
    assert_eq!(core.next_error(), None);
    assert!(next_requests(&mut core, &metadata).is_empty(), "the third partition is backing off");
    assert!(core.wake(NOW).is_some());
}

#[test]
fn corrupt_log_on_broker_is_reported_and_not_retried() {
    let (mut core, metadata) = (core(1, 10), metadata(&[1]));
    let request = next_requests(&mut core, &metadata)[0].1;
    let results = BTreeMap::from([(key(0), PartitionResult::Error(ErrorCode::CorruptMessage))]);
    core.handle_response(request, results, NOW, 0);
    assert_eq!(core.next_error().unwrap().trouble, ConsumeErrorKind::Refused(ErrorCode::CorruptMessage));
    assert_eq!(core.wake(NOW), None);
}

#[test]
fn partition_missing_from_response_is_retried() {
    let (mut core, metadata) = (core(1, 10), metadata(&[1]));
    let request = next_requests(&mut core, &metadata)[0].1;
    assert!(
        !core.unresponsive_brokers(NOW + Duration::from_secs(1)).is_empty()
            && core.unresponsive_brokers(NOW).is_empty()
    );
    assert!(!core.handle_response(request, BTreeMap::new(), NOW, 200));
    assert_eq!(core.wake(NOW), Some(NOW + Duration::from_millis(50)));
    core.unassign(&key(0));
    assert_eq!(core.wake(NOW), None);
}

#[test]
fn recreated_topic_resets_position() {
    let (mut core, mut metadata) = (core(1, 10), metadata(&[1]));
    next_requests(&mut core, &metadata);
    metadata.update(&response(&[2], 2), NOW, 0);
    let ready = core.nodes(&metadata, NOW).into_iter().collect();
    let (node, send) = core.next_requests(&metadata, NOW, &ready).remove(0);
    assert_eq!((node, send.query), (2, Query::Offsets(vec![(key(0), LeaderEpoch(0), -1)])));
}

/// Otherwise a group member whose first metadata names a former leader would read the whole partition again.
#[test]
fn former_leader_is_not_trusted_to_validate_position() {
    let config = ConsumerConfig { reset: Reset::Earliest, ..ConsumerConfig::default() };
    let (mut core, metadata) = (Core::new(config), metadata(&[1]));
    core.assign(key(0), Start::After(Progress { offset: 7, leader_epoch: 3 }));
    let mut now = NOW;
    let mut send = |core: &mut Core| {
        let ready = core.nodes(&metadata, now).into_iter().collect();
        let (_, send) = core.next_requests(&metadata, now, &ready).remove(0);
        assert_eq!(send.query, Query::EpochEnds(vec![(key(0), LeaderEpoch(0), LeaderEpoch(3))]));
        let stale = core.handle_response(
            send.id,
            BTreeMap::from([(key(0), PartitionResult::EpochEnd(None))]),
            now,
            0,
        );
        now = now + Duration::from_secs(2);
        stale
    };
    assert!(send(&mut core), "the consumer looks for a newer leader");
    assert_eq!(core.position(&key(0)).and_then(Position::offset), Some(7));
    assert!((0..100).any(|_| !send(&mut core)), "the consumer eventually accepts the response");
    assert_eq!(core.position(&key(0)).and_then(Position::offset), None, "the position is reset");
}

/// One broker with stale metadata may report an unknown topic, so the consumer waits for the error to
/// persist.
#[test]
fn deleted_topic_is_reported_after_timeout() {
    let (mut core, mut metadata) = (core(1, 10), metadata(&[1]));
    let mut unknown_topic = response(&[], 0);
    unknown_topic.topics[0].error_code = ErrorCode::UnknownTopicOrPartition as i16;
    let mut apply = |core: &mut Core, response: &MetadataResponse, seconds: u64| {
        metadata.update(response, NOW + Duration::from_secs(seconds), 0);
        core.nodes(&metadata, NOW);
        core.next_error().map(|error| error.trouble)
    };
    assert_eq!(apply(&mut core, &unknown_topic, 0), None);
    assert_eq!(apply(&mut core, &unknown_topic, 9), None);
    assert_eq!(apply(&mut core, &response(&[1], 1), 10), None, "the topic exists after all");
    assert_eq!(apply(&mut core, &unknown_topic, 11), None);
    assert_eq!(apply(&mut core, &unknown_topic, 21), Some(ConsumeErrorKind::NoTopic));
    assert_eq!(apply(&mut core, &unknown_topic, 22), None, "the error is reported once");
}

#[test]
fn poll_stops_at_byte_limit_and_resumes_with_same_partition() {
    let (mut core, metadata) = (core(2, 10), metadata(&[1, 1]));
    let request = next_requests(&mut core, &metadata)[0].1;
    core.handle_response(request, BTreeMap::from([(key(0), batch(3)), (key(1), batch(3))]), NOW, 0);
    core.poll_bytes_max = 2 * size_of::<Consumed>();
    let mut polled =
        || core.poll().iter().map(|record| (record.partition, record.offset)).collect::<Vec<_>>();
    assert_eq!(polled(), [(0, 0), (0, 1)]);
    assert_eq!(polled(), [(0, 2), (1, 0)]);
    assert_eq!(polled(), [(1, 1), (1, 2)]);
    assert_eq!(polled(), []);
}
