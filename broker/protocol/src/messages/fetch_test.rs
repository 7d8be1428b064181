//! Tests that Fetch never encodes null records, and the fields that differ between versions.

use records::codec::{EncodeError, Reader, Writer};
use records::message::Message;

use super::*;

fn response_with(data: PartitionData) -> FetchResponse {
    let topic = FetchableTopicResponse { partitions: vec![data], ..FetchableTopicResponse::default() };
    FetchResponse { responses: vec![topic], ..FetchResponse::default() }
}

/// Null records break some clients (estuary/flow#1693), so every version encodes an empty byte string.
#[test]
fn response_without_records_encodes_them_as_empty_not_null() {
    for version in 4..=18 {
        let mut writer = Writer::new();
        response_with(PartitionData::default()).encode(&mut writer, version).unwrap();
        let bytes = writer.into_bytes();
        // From the end: the tagged fields of response, topic and partition (if flexible), then the records
        // length.
        let end = bytes.len() - if version >= 12 { 3 } else { 0 };
        let length = if version >= 12 { &bytes[end - 1..end] } else { &bytes[end - 4..end] };
        assert_eq!(length, if version >= 12 { &[1][..] } else { &[0; 4] }, "version {version}");
    }
}

/// Other brokers may send null.
#[test]
fn null_records_decode_as_empty() {
    let mut writer = Writer::new();
    response_with(PartitionData::default()).encode(&mut writer, 12).unwrap();
    let mut bytes = writer.into_bytes().to_vec();
    let at = bytes.len() - 4;
    bytes[at] = 0;
    let decoded = FetchResponse::decode(&mut Reader::new(bytes.into()), 12).unwrap();
    assert_eq!(decoded, response_with(PartitionData::default()));
}

/// The caller may set both name and id. The encoder uses the one that the version has.
#[test]
fn topic_is_encoded_by_name_before_version_13_and_by_id_after() {
    let topic = FetchTopic { topic: "t".into(), topic_id: Uuid([5; 16]), ..FetchTopic::default() };
    let request = FetchRequest { topics: vec![topic], ..FetchRequest::default() };
    let read = |version| {
        let mut writer = Writer::new();
        request.encode(&mut writer, version).unwrap();
        let decoded = FetchRequest::decode(&mut Reader::new(writer.into_bytes()), version).unwrap();
        (decoded.topics[0].topic.clone(), decoded.topics[0].topic_id)
    };
    assert_eq!(read(12), ("t".to_owned(), Uuid::ZERO));
    assert_eq!(read(13), (String::new(), Uuid([5; 16])));
}

/// Dropping the replica id would make the leader treat the follower as a consumer, so encoding fails instead.
#[test]
fn replica_id_in_the_wrong_field_for_the_version_fails_to_encode() {
    let old = FetchRequest { replica_id: 3, ..FetchRequest::default() };
    let replica_state = ReplicaState { replica_id: 3, replica_epoch: 9 };
    let new = FetchRequest { replica_state, ..FetchRequest::default() };
    assert!(old.encode(&mut Writer::new(), 14).is_ok() && new.encode(&mut Writer::new(), 15).is_ok());
    let refused = old.encode(&mut Writer::new(), 15);
    assert_eq!(refused, Err(EncodeError::FieldNotInVersion { field: "replica_id", version: 15 }));
    let refused = new.encode(&mut Writer::new(), 14);
    assert_eq!(refused, Err(EncodeError::FieldNotInVersion { field: "replica_state", version: 14 }));
}
