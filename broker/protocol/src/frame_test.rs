//! Tests frame length limits and zero-copy handling of records.

use bytes::Bytes;

use super::*;
use crate::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use crate::messages::fetch::{FetchRequest, FetchResponse, FetchableTopicResponse, PartitionData};
use crate::messages::metadata::MetadataRequest;
use crate::messages::produce::{PartitionProduceData, ProduceRequest, TopicProduceData};
use crate::{RequestHeader, supported};

const LENGTH_MAX: usize = 104_857_600;

#[test]
fn frame_length_is_bounded_by_header_size_and_config() {
    let length = |claimed: i32| Frame::length(claimed.to_be_bytes(), LENGTH_MAX);
    assert_eq!(length(8), Ok(8));
    assert_eq!(length(104_857_600), Ok(104_857_600));
    for claimed in [i32::MIN, -1, 0, 7, 104_857_601, i32::MAX] {
        let refused = length(claimed).unwrap_err();
        assert_eq!((refused.claimed, refused.max), (claimed, LENGTH_MAX));
    }
}

/// Without the hint, an operator would have to recognize a length of 369,295,617 bytes as TLS.
#[test]
fn tls_handshake_gets_a_hint_in_the_length_error() {
    let message = |prefix| Frame::length(prefix, LENGTH_MAX).unwrap_err().to_string();
    assert!(message([0x16, 3, 1, 1]).ends_with("this looks like a TLS handshake"));
    assert!(message(*b"POST").ends_with("are allowed"));
}

/// Produce is advertised from version 0 (KAFKA-18659), although versions below 3 are rejected.
#[test]
fn produce_is_advertised_from_version_0_and_served_from_version_3() {
    let produce = supported().iter().find(|range| range.key == ApiKey::Produce).unwrap();
    assert_eq!((produce.min, produce.max), (0, 13));
    assert!(!produce.accepts(2) && produce.accepts(3) && produce.accepts(13) && !produce.accepts(14));
    for version in 0..3 {
        let refused = ProduceRequest::decode_body(Bytes::from_static(&[0; 64]), version).unwrap_err();
        assert_eq!(refused.cause, DecodeError::UnsupportedVersion);
    }
    let others = supported().iter().filter(|range| range.key != ApiKey::Produce);
    others.for_each(|range| assert_eq!(range.min, range.served_min, "{:?}", range.key));
}

/// An API without a handler must not be advertised.
#[test]
fn only_apis_with_handlers_are_advertised() {
    let keys: Vec<i16> = supported().iter().map(|range| range.key as i16).collect();
    assert_eq!(
        keys,
        [
            0, 1, 2, 3, 8, 9, 10, 11, 12, 13, 14, 15, 16, 17, 18, 19, 20, 21, 22, 23, 24, 25, 26, 27, 28, 29,
            30, 31, 32, 33, 34, 35, 36, 37, 38, 39, 40, 41, 42, 43, 44, 45, 46, 47, 48, 49, 50, 51, 55, 57,
            60, 61, 64, 65, 66, 68, 69, 71, 72, 74, 75, 76, 77, 78, 79, 80, 81, 83, 84, 85, 86, 87, 88, 89,
            90, 91, 92, 93, 94
        ]
    );
}

#[test]
fn response_records_are_not_copied() {
    let (first, second) = (Bytes::from(vec![1; 10_000]), Bytes::from(vec![2; 20_000]));
    let data =
        PartitionData { records: vec![first.clone(), second.clone()].into(), ..PartitionData::default() };
    let topic = FetchableTopicResponse { partitions: vec![data], ..FetchableTopicResponse::default() };
    let response = FetchResponse { responses: vec![topic], ..FetchResponse::default() };
    for version in 4..=18 {
        let segments = Frame::response(5, version, &response).unwrap();
        assert_eq!(segments[1].as_ptr(), first.as_ptr());
        assert_eq!(segments[2].as_ptr(), second.as_ptr());
        let frame = Bytes::from(segments.concat());
        assert_eq!(i32::from_be_bytes(*frame.first_chunk().unwrap()) as usize, frame.len() - 4);
        let frame = frame.slice(4..);
        assert_eq!(Frame::correlation_id(&frame), Ok(5));
        assert_eq!(Frame::decode_response::<FetchRequest>(frame, version).unwrap(), (5, response.clone()));
    }
}

#[test]
fn request_records_are_slices_of_the_frame() {
    let records = Bytes::from(vec![3; 5000]);
    let data = PartitionProduceData { index: 1, records: Some(records.clone()) };
    let topic = TopicProduceData { partition_data: vec![data], ..TopicProduceData::default() };
    let request = ProduceRequest { acks: -1, topic_data: vec![topic], ..ProduceRequest::default() };
    for version in 3..=13 {
        let segments = Frame::request(6, None, version, &request).unwrap();
        assert_eq!(segments[1].as_ptr(), records.as_ptr());
        let frame = Bytes::from(segments.concat()).slice(4..);
        let (header, body) = RequestHeader::decode(frame.clone()).unwrap();
        assert_eq!((header.correlation_id, header.client_id.as_deref()), (6, None));
        let decoded = ProduceRequest::decode_body(body, version).unwrap();
        assert_eq!(decoded, request);
        let slice = decoded.topic_data[0].partition_data[0].records.as_ref().unwrap();
        assert!(frame.as_ptr_range().contains(&slice.as_ptr()), "version {version} copied the records");
    }
}

#[test]
fn malformed_body_error_names_message_version_and_field() {
    let refused = MetadataRequest::decode_body(Bytes::from_static(&[0x7f, 0xff, 0xff, 0xff]), 1).unwrap_err();
    assert_eq!(
        refused.to_string(),
        "MetadataRequest version 1, field topics: an array declares more elements than the remaining bytes can hold"
    );
    let refused = MetadataRequest::decode_body(Bytes::new(), 14).unwrap_err();
    assert_eq!(refused.to_string(), "MetadataRequest version 14: the message has no such version");
}

/// Kafka also ignores trailing bytes.
#[test]
fn bytes_after_a_body_are_ignored() {
    assert_eq!(
        ApiVersionsRequest::decode_body(Bytes::from_static(b"more"), 0),
        Ok(ApiVersionsRequest::default())
    );
}

#[test]
fn overlong_string_or_unknown_version_fails_to_encode() {
    let request =
        ApiVersionsRequest { client_software_name: "x".repeat(40_000), ..ApiVersionsRequest::default() };
    let refused = Frame::request(1, None, 3, &request);
    assert_eq!(refused, Err(EncodeError::TooLong { field: "client_software_name" }));
    let refused = Frame::response(1, 6, &ApiVersionsResponse::default());
    assert_eq!(refused, Err(EncodeError::UnsupportedVersion { message: "ApiVersionsResponse", version: 6 }));
}

#[test]
fn errors_are_counted_at_all_levels_of_a_response() {
    let errors = |top, of_partitions: &[i16]| {
        let partition = |&error_code: &i16| PartitionData { error_code, ..Default::default() };
        let topic = FetchableTopicResponse {
            partitions: of_partitions.iter().map(partition).collect(),
            ..Default::default()
        };
        let response = FetchResponse { error_code: top, responses: vec![topic], ..Default::default() };
        Frame::response_with_errors(1, 12, &response).unwrap().1
    };
    assert_eq!(errors(0, &[0, 0]), []);
    assert_eq!(errors(70, &[6, 0, -1, 6]), [(70, 1), (6, 2), (-1, 1)]);
}

#[test]
fn other_int16_fields_are_not_counted_as_errors() {
    use crate::messages::api_versions::ApiVersion;
    let api_keys = vec![ApiVersion { api_key: 3, min_version: 1, max_version: 9 }];
    let response = ApiVersionsResponse { api_keys, ..Default::default() };
    assert_eq!(Frame::response_with_errors(1, 3, &response).unwrap().1, []);
}
