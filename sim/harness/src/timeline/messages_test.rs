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
fn passwords_and_login_bytes_are_not_shown() {
    use protocol::messages::alter_configs::{AlterConfigsRequest, AlterConfigsResource, AlterableConfig};
    use protocol::messages::sasl_authenticate::SaslAuthenticateRequest;
    let config = |name: &str| AlterableConfig { name: name.into(), value: Some("1234".into()) };
    let configs = ["retention.ms", "ssl.key.password", "plugin.secret"].map(config).to_vec();
    let resources = vec![AlterConfigsResource { configs, ..Default::default() }];
    let [request, _] =
        exchange(2, &AlterConfigsRequest { resources, validate_only: false }, &Default::default());
    let listed =
        "name=retention.ms value=1234 name=ssl.key.password value=[hidden] name=plugin.secret value=[hidden]";
    assert!(request.text.contains(listed), "{}", request.text);
    let [request, _] =
        exchange(2, &SaslAuthenticateRequest { auth_bytes: "1234".into() }, &Default::default());
    assert_eq!(request.text, "SaslAuthenticate request");
}

#[test]
fn invalid_frames_are_described() {
    let text = |bytes| describe(frames::Frame::Request(Bytes::from_static(bytes)), &|id| id.to_string()).text;
    assert_eq!(text(&[1, 2, 3]), "invalid request of 3 bytes");
    assert!(text(&[0, 1, 0, 4, 0, 0, 0, 1, 255, 255]).starts_with("Fetch request: cannot be decoded"));
}
