//! Tests responses that contain several different error codes.

use super::*;
use protocol::messages::offset_commit::{OffsetCommitResponsePartition, OffsetCommitResponseTopic};

/// The outcome of a commit whose partitions return `codes`.
fn told(codes: &[ErrorCode]) -> Told {
    let partition =
        |code: &ErrorCode| OffsetCommitResponsePartition { partition_index: 0, error_code: *code as i16 };
    let partitions = codes.iter().map(partition).collect();
    let topic = OffsetCommitResponseTopic { partitions, ..Default::default() };
    committed(OffsetCommitResponse { topics: vec![topic], ..Default::default() })
}

#[test]
fn a_topic_that_is_gone_hides_no_other_refusal() {
    let (gone, refused) = (ErrorCode::UnknownTopicOrPartition, ErrorCode::IllegalGeneration);
    assert_eq!(told(&[ErrorCode::None, ErrorCode::None]), Told::Done);
    assert_eq!(told(&[gone, ErrorCode::None]), Told::Refused(gone));
    assert_eq!(told(&[gone, refused]), Told::Refused(refused));
}
