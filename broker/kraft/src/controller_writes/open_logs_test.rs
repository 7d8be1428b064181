//! Tests which responses show that a replica has opened its log.

use super::*;
use crate::fixture_test::available;
use model::{PartitionIndex, PartitionKey, TopicId, Uuid};
use protocol::messages::list_offsets::{ListOffsetsPartitionResponse, ListOffsetsTopicResponse};

fn query(topic: &str, index: i32) -> OpenLogQuery {
    let key = PartitionKey { topic: TopicId(Uuid([topic.as_bytes()[0]; 16])), index: PartitionIndex(index) };
    OpenLogQuery { key, topic: topic.into(), broker: available(2, Vec::new()), closed_in: None }
}

#[test]
fn offset_confirms_an_open_log_and_corrupt_message_a_closed_one() {
    let result = |partition_index, code: ErrorCode, offset| ListOffsetsPartitionResponse {
        partition_index,
        error_code: code as i16,
        offset,
        ..ListOffsetsPartitionResponse::default()
    };
    let partitions = vec![
        result(0, ErrorCode::None, 0),
        result(1, ErrorCode::NotLeaderOrFollower, -1),
        result(2, ErrorCode::None, -1),
        result(3, ErrorCode::CorruptMessage, -1),
    ];
    let topics = vec![ListOffsetsTopicResponse { name: "a".to_owned(), partitions }];
    let response = ListOffsetsResponse { topics, ..ListOffsetsResponse::default() };
    let queries = vec![query("a", 0), query("a", 1), query("a", 2), query("a", 3), query("b", 0)];
    assert_eq!(confirmed(queries, &response), [query("a", 0)]);
    let closed = |index| OpenLogQuery { closed_in: Some(LeaderEpoch(1)), ..query("a", index) };
    assert_eq!(confirmed((0..5).map(closed).collect(), &response), [closed(3)]);
}
