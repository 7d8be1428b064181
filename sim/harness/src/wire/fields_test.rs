//! Tests of visiting encoded messages.

use super::*;
use protocol::Frame;
use protocol::messages::fetch::{EpochEndOffset, FetchResponse, FetchableTopicResponse, PartitionData};

#[test]
fn every_served_api_has_schemas() {
    for supported in protocol::supported().iter().chain(protocol::supported_by_controllers()) {
        assert!(schemas::find(supported.key).is_some(), "{:?}", supported.key);
    }
}

#[test]
fn nested_and_tagged_fields_are_visited_and_a_truncated_frame_is_an_error() {
    let diverging_epoch = EpochEndOffset { epoch: 2, end_offset: 40 };
    let partitions = vec![
        PartitionData { diverging_epoch, ..Default::default() },
        PartitionData { error_code: 6, ..Default::default() },
    ];
    let responses = vec![FetchableTopicResponse { partitions, ..Default::default() }];
    let frame = Frame::response(1, 17, &FetchResponse { responses, ..Default::default() }).unwrap();
    let frame = Bytes::from(frame.concat()).slice(4..);
    let mut seen = Vec::new();
    let mut visit = |name: &'static str, value: Scalar<'_>| {
        if matches!(name, "error_code" | "end_offset") {
            seen.push(format!("{value:?}"));
        }
    };
    response(ApiKey::Fetch, 17, frame.clone(), &mut visit).unwrap();
    assert_eq!(seen, ["ErrorCode(0)", "ErrorCode(0)", "Integer(40)", "ErrorCode(6)"]);
    for length in 0..frame.len() {
        assert!(response(ApiKey::Fetch, 17, frame.slice(..length), &mut |_, _| {}).is_err(), "{length}");
    }
}
