//! Tests of the requests and response handling of the end offset lookup.

use super::*;
use crate::support::test_image::image;
use protocol::messages::list_offsets::ListOffsetsPartitionResponse;

/// Broker 1 leads all partitions of a, b and c, except b-1, which has no leader.
#[test]
fn partitions_are_grouped_by_leader() {
    let image = image();
    let keys = [("b", 0), ("b", 1), ("b", 2), ("b", 3), ("a", 1)];
    let key = |(topic, index)| image.topic_named(topic).unwrap().key(PartitionIndex(index));
    let requests = by_leader(&image, &keys.into_iter().map(key).collect());
    assert_eq!(requests.keys().collect::<Vec<_>>(), [&BrokerId(1)]);
    let topics = requests[&BrokerId(1)].iter().map(|topic| {
        assert!(topic.partitions.iter().all(|partition| partition.timestamp == LATEST));
        let indexes: Vec<i32> = topic.partitions.iter().map(|partition| partition.partition_index).collect();
        (topic.name.as_str(), indexes)
    });
    assert_eq!(topics.collect::<Vec<_>>(), [("b", vec![0, 2]), ("a", vec![1])]);
}

#[test]
fn errors_and_unknown_topics_yield_no_offset() {
    let image = image();
    let partition = |(index, error, offset): (i32, ErrorCode, i64)| ListOffsetsPartitionResponse {
        partition_index: index,
        error_code: error as i16,
        offset,
        ..ListOffsetsPartitionResponse::default()
    };
    let rejected = (1, ErrorCode::NotLeaderOrFollower, -1);
    let partitions = [(0, ErrorCode::None, 7), rejected, (2, ErrorCode::None, -1)].map(partition).to_vec();
    let response = ListOffsetsTopicResponse { name: "b".to_owned(), partitions };
    let key = image.topic_named("b").unwrap().key(PartitionIndex(0));
    assert_eq!(valid_offsets(&image, &response), [(key, Offset(7))]);
    assert_eq!(valid_offsets(&image, &ListOffsetsTopicResponse { name: "gone".to_owned(), ..response }), []);
}
