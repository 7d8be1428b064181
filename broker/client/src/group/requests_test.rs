//! Tests responses that contain several different error codes.

use super::*;
use protocol::messages::offset_commit::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};

/// The outcome of a commit whose partitions return `codes`.
fn commit_outcome(codes: &[ErrorCode]) -> GroupResponse {
    let partition =
        |code: &ErrorCode| OffsetCommitResponsePartition { partition_index: 0, error_code: *code as i16 };
    let partitions = codes.iter().map(partition).collect();
    let topic = OffsetCommitResponseTopic { partitions, ..Default::default() };
    parse_commit(OffsetCommitResponse { topics: vec![topic], ..Default::default() })
}

#[test]
fn unknown_topic_error_does_not_hide_other_errors() {
    let (unknown_topic, other_error) = (ErrorCode::UnknownTopicOrPartition, ErrorCode::IllegalGeneration);
    assert_eq!(commit_outcome(&[ErrorCode::None, ErrorCode::None]), GroupResponse::Done);
    assert_eq!(commit_outcome(&[unknown_topic, ErrorCode::None]), GroupResponse::Error(unknown_topic));
    assert_eq!(commit_outcome(&[unknown_topic, other_error]), GroupResponse::Error(other_error));
}
