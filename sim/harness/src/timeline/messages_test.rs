//! Tests the one-line descriptions of requests and responses.

use super::*;
use crate::wire::frames::Frames;
use protocol::messages::fetch::{EpochEndOffset, FetchableTopicResponse, PartitionData};
use protocol::messages::heartbeat::{HeartbeatRequest, HeartbeatResponse};

/// The events of a request and its response.
fn exchange<Q: Request>(version: i16, request: &Q, response: &Q::Response) -> [TraceEvent; 2] {
    let mut frames = Frames::default();
    let sent = [Frame::request(5, None, version, request), Frame::response(5, version, response)];
    [0, 1].map(|side| {
        let bytes = sent[side].as_ref().unwrap().concat();
        describe(frames.written(1, side, &bytes, 70 + side as u64).remove(0), &|_| "t".to_string())
    })
}

#[test]
fn fields_are_listed_and_error_codes_are_named() {
    let request = HeartbeatRequest { group_id: "g: 1".into(), generation_id: 3, ..Default::default() };
    let [request, response] =
        exchange(4, &request, &HeartbeatResponse { error_code: 27, ..Default::default() });
    assert_eq!(request.text, "Heartbeat request: group_id=g: 1 generation_id=3");
    assert_eq!(request.subjects, ["g: 1"]);
    assert_eq!(response.text, "Heartbeat response: RebalanceInProgress");
    assert_eq!((response.error, response.request), (true, Some(70)));
}

#[test]
fn a_fetch_response_shows_the_diverging_epoch() {
    let diverging_epoch = EpochEndOffset { epoch: 2, end_offset: 40 };
    let partitions = vec![PartitionData { partition_index: 1, diverging_epoch, ..Default::default() }];
    let responses = vec![FetchableTopicResponse { partitions, ..Default::default() }];
    let [_, response] =
        exchange(17, &FetchRequest::default(), &FetchResponse { responses, ..Default::default() });
    assert_eq!(response.text, "Fetch response: t-1 diverges: epoch 2 ends at 40");
    assert_eq!(response.subjects, ["t-1"]);
}

#[test]
fn invalid_frames_are_described() {
    let text = |bytes| describe(frames::Frame::Request(Bytes::from_static(bytes)), &|id| id.to_string()).text;
    assert_eq!(text(&[1, 2, 3]), "invalid request of 3 bytes");
    assert!(text(&[0, 1, 0, 4, 0, 0, 0, 1, 255, 255]).starts_with("Fetch request: cannot be decoded"));
}
