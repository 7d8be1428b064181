//! Tests how newer Produce response fields are encoded for older versions.

use records::codec::{EncodeError, Reader, Writer};
use records::message::Message;

use super::*;

fn response_with(partition: PartitionProduceResponse) -> ProduceResponse {
    let topic = TopicProduceResponse {
        name: "t".into(),
        topic_id: Uuid([5; 16]),
        partition_responses: vec![partition],
    };
    ProduceResponse { responses: vec![topic], ..ProduceResponse::default() }
}

/// Older clients still get the error code.
#[test]
fn error_details_are_dropped_before_version_8() {
    let partition = PartitionProduceResponse {
        error_code: 87,
        error_message: Some("why".into()),
        record_errors: vec![BatchIndexAndErrorMessage::default()],
        ..PartitionProduceResponse::default()
    };
    let read = |version| {
        let mut writer = Writer::new();
        response_with(partition.clone()).encode(&mut writer, version).unwrap();
        let decoded = ProduceResponse::decode(&mut Reader::new(writer.into_bytes()), version).unwrap();
        decoded.responses[0].partition_responses[0].clone()
    };
    assert_eq!((read(7).error_code, read(7).error_message, read(7).record_errors.len()), (87, None, 0));
    assert_eq!((read(8).error_message.as_deref(), read(8).record_errors.len()), (Some("why"), 1));
}

/// The current leader (KIP-951) is a tagged field from version 10. Setting it for an older version is a
/// server bug.
#[test]
fn current_leader_is_encoded_only_from_version_10() {
    let current_leader = LeaderIdAndEpoch { leader_id: 2, leader_epoch: 4 };
    let response =
        response_with(PartitionProduceResponse { current_leader, ..PartitionProduceResponse::default() });
    let mut writer = Writer::new();
    response.encode(&mut writer, 10).unwrap();
    let decoded = ProduceResponse::decode(&mut Reader::new(writer.into_bytes()), 10).unwrap();
    assert_eq!(decoded.responses[0].partition_responses[0].current_leader.leader_id, 2);
    let refused = response.encode(&mut Writer::new(), 9);
    assert_eq!(refused, Err(EncodeError::FieldNotInVersion { field: "current_leader", version: 9 }));
}
