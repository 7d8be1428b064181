//! Tests leader epoch ordering, leader hints and the refresh schedule of the metadata cache.

use super::*;
use protocol::messages::metadata::{MetadataResponseBroker, MetadataResponsePartition};

const MS: Duration = Duration::from_millis(1);

fn freshness() -> Freshness {
    let backoff = Backoff { first: 100 * MS, most: 1_000 * MS };
    Freshness { age_max: 60_000 * MS, patience: 500 * MS, backoff }
}

fn at(ms: u64) -> Instant {
    Instant(ms * 1_000_000)
}

/// A cache that tracks topic `t`.
fn tracking_topic() -> Metadata {
    let mut metadata = Metadata::new(freshness());
    assert!(metadata.want("t"));
    metadata
}

/// A response for topic `t` with the given (leader, epoch) for each partition.
fn response(id: u8, partitions: &[(i32, i32)]) -> MetadataResponse {
    let broker = |node_id| MetadataResponseBroker {
        node_id,
        host: format!("b{node_id}"),
        port: 9092,
        ..Default::default()
    };
    let partition = |(index, (leader_id, leader_epoch)): (usize, &(i32, i32))| MetadataResponsePartition {
        partition_index: index as i32,
        leader_id: *leader_id,
        leader_epoch: *leader_epoch,
        ..Default::default()
    };
    let topic = MetadataResponseTopic {
        name: Some("t".into()),
        topic_id: Uuid([id; 16]),
        partitions: partitions.iter().enumerate().map(partition).collect(),
        ..Default::default()
    };
    MetadataResponse { brokers: (1..=3).map(broker).collect(), topics: vec![topic], ..Default::default() }
}

fn error_response(error: ErrorCode) -> MetadataResponse {
    let mut response = response(0, &[]);
    response.topics[0].error_code = error as i16;
    response
}

fn leader(metadata: &Metadata, partition: i32) -> (i32, i32) {
    let leader = metadata.leader("t", partition).unwrap();
    (leader.node.unwrap_or(-1), leader.epoch.0)
}

#[test]
fn older_epoch_never_replaces_newer_one() {
    let mut metadata = tracking_topic();
    metadata.update(&response(1, &[(1, 5), (2, 3)]), at(0), 0);
    metadata.update(&response(1, &[(3, 4), (3, 4)]), at(1), 0);
    assert_eq!((leader(&metadata, 0), leader(&metadata, 1)), ((1, 5), (3, 4)));
    // With an equal epoch the latest response wins, because the leader may have gone offline.
    metadata.update(&response(1, &[(-1, 5), (3, 4)]), at(2), 0);
    assert_eq!(leader(&metadata, 0), (-1, 5));
    // A broker with stale metadata omits a new partition.
    metadata.update(&response(1, &[(2, 6)]), at(3), 0);
    assert_eq!((leader(&metadata, 0), leader(&metadata, 1)), ((2, 6), (3, 4)));
}

#[test]
fn recreated_topic_resets_leader_epochs() {
    let mut metadata = tracking_topic();
    metadata.update(&response(1, &[(1, 5), (1, 5)]), at(0), 0);
    metadata.update(&response(2, &[(2, 0)]), at(1), 0);
    assert_eq!(leader(&metadata, 0), (2, 0));
    assert_eq!(metadata.leader("t", 1), None);
    assert_eq!(metadata.name(TopicId(Uuid([2; 16]))), Some("t"));
    assert_eq!(metadata.name(TopicId(Uuid([1; 16]))), None);
}

#[test]
fn leader_hint_applies_only_with_newer_epoch() {
    let mut metadata = tracking_topic();
    metadata.update(&response(1, &[(1, 5)]), at(0), 0);
    for (node, epoch) in [(2, 5), (2, 4), (-1, 6), (9, 6)] {
        assert!(!metadata.hint("t", 0, node, LeaderEpoch(epoch)), "{node} {epoch}");
    }
    assert!(!metadata.hint("t", 7, 2, LeaderEpoch(6)) && !metadata.hint("u", 0, 2, LeaderEpoch(6)));
    assert_eq!(leader(&metadata, 0), (1, 5));
    assert!(metadata.hint("t", 0, 2, LeaderEpoch(6)));
    metadata.hint_node(9, "b9", 9092);
    assert!(metadata.hint("t", 0, 9, LeaderEpoch(7)));
    assert_eq!(leader(&metadata, 0), (9, 7));
    // A response from a broker with stale metadata does not undo the hint.
    metadata.update(&response(1, &[(1, 5)]), at(1), 0);
    assert_eq!(leader(&metadata, 0), (9, 7));
}

#[test]
fn only_retriable_topic_errors_trigger_refresh() {
    let mut metadata = tracking_topic();
    metadata.update(&response(1, &[(1, 5)]), at(0), 200);
    assert_eq!(metadata.due(), at(60_000));
    metadata.update(&error_response(ErrorCode::UnknownTopicOrPartition), at(1_000), 200);
    assert_eq!((metadata.error("t"), metadata.due()), (Some(ErrorCode::UnknownTopicOrPartition), at(1_100)));
    assert_eq!(leader(&metadata, 0), (1, 5));
    metadata.update(&error_response(ErrorCode::InvalidTopicException), at(2_000), 200);
    assert_eq!(metadata.due(), at(62_000));
    metadata.update(&response(1, &[(-1, 6)]), at(3_000), 200);
    assert_eq!((metadata.error("t"), metadata.due()), (None, at(3_100)));
}

#[test]
fn refreshes_follow_backoff_and_max_age() {
    let mut metadata = tracking_topic();
    assert_eq!(metadata.due(), at(0));
    metadata.request_sent(at(10));
    // With no response, the request is sent to another broker.
    assert_eq!(metadata.due(), at(510));
    metadata.request_sent(at(510));
    metadata.failed(at(600), 200);
    assert_eq!(metadata.due(), at(700));
    metadata.failed(at(700), 200);
    assert_eq!(metadata.due(), at(900));
    metadata.update(&response(1, &[(1, 5)]), at(1_000), 200);
    assert_eq!(metadata.due(), at(61_000));
    metadata.stale();
    assert_eq!(metadata.due(), at(1_100));
    assert!(!metadata.nodes().is_empty() && metadata.is_known());
    // A response with a top-level error counts as a failure.
    metadata.update(
        &MetadataResponse { error_code: ErrorCode::RebootstrapRequired as i16, ..Default::default() },
        at(2_000),
        200,
    );
    assert_eq!((metadata.due(), metadata.nodes().len()), (at(2_100), 3));
}

#[test]
fn tracked_topics_are_limited() {
    let mut metadata = Metadata::new(freshness());
    assert!((0..TOPICS_MAX).all(|n| metadata.want(&format!("t{n}"))));
    assert!(!metadata.want("one too many") && metadata.want("t7"));
    let request = metadata.request(false);
    assert_eq!(request.topics.map(|topics| topics.len()), Some(TOPICS_MAX));
    assert!(!request.allow_auto_topic_creation);
}
