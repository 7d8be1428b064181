//! Tests the requests that v2 rejects before it connects to a broker, and the status after a failed record.

use super::*;
use crate::fixture::{Fixture, MockNode};
use client::producer::{Cause, Delivered, Undelivered};
use protocol::ErrorCode;

#[tokio::test]
async fn invalid_request_gets_confluents_code_and_reaches_no_broker() {
    let fixture = Fixture::new(MockNode::default().with_brokers(|_, _, _| panic!("nothing may be written")));
    let cases = [
        (media::V2_JSON, "", 42206),
        (media::V2_JSON, r#"{"records":[]}"#, 422),
        (media::V2_JSON, r#"{"records":[{"valur":1}]}"#, 422),
        (media::V2_JSON, r#"{"records":[{"value":1},]}"#, 400),
        (media::V2_JSON, r#"{"records":[{"value":1}]} x"#, 400),
        (media::V2_JSON, r#"{"records":[{"value":1},null]}"#, 400),
        (media::V2_JSON, r#"{"records":[{"partition":1.5}]}"#, 400),
        (media::V2_BINARY, r#"{"records":[{"value":"YQ=="},{"value":"not base64"}]}"#, 400),
        (media::V2_BINARY, r#"{"records":[{"value":{}}]}"#, 400),
        (media::V2_AVRO, r#"{"records":[{"key":1}]}"#, 42201),
        (media::V2_AVRO, r#"{"records":[{"value":1}]}"#, 42202),
        ("text/plain", r#"{"records":[{"value":1}]}"#, 415),
    ];
    for (content_type, body, code) in cases {
        let reply = fixture.request("POST", "/topics/t", &[("content-type", content_type)], body).await;
        assert_eq!(reply.json()["error_code"], code, "{body}: {reply:?}");
    }
}

#[test]
fn one_failed_record_makes_the_status_an_error() {
    let delivered = || entry(Ok(Delivered { partition: 0, offset: Some(7) }));
    assert_eq!(status(&[delivered()]), 200);
    let rejected = |code| Cause::Refused { code, words: None };
    let cases = [
        (rejected(ErrorCode::TopicAuthorizationFailed), 40301, 403),
        (rejected(ErrorCode::InvalidRecord), 50002, 422),
        (Cause::TooLarge { bytes: 2, bytes_max: 1 }, 50002, 422),
        (Cause::Overdue { last: None }, 50003, 500),
        (Cause::Forgotten, 50003, 500),
    ];
    for (cause, code, expected) in cases {
        let failed = entry(Err(Undelivered { cause, definite: false }));
        assert_eq!((failed.partition, failed.offset, failed.error_code), (None, None, Some(code)));
        assert_eq!(status(&[delivered(), failed]), expected);
    }
}
