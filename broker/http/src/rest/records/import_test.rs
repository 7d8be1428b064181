//! Tests that an invalid file reaches no broker, and the report of a partly written file.

use super::*;
use crate::fixture::{Fixture, MockNode};
use client::producer::{Cause, Delivered, Undelivered};

#[tokio::test]
async fn invalid_request_names_its_cause_and_reaches_no_broker() {
    let fixture = Fixture::new(MockNode::default().with_brokers(|_, _, _| panic!("nothing may be written")));
    let cases = [
        ("?format=jsonl", "1\n2\n{\n", 422, "line "),
        ("?format=csv", "a,b\n1,2\n1,2,3\n", 422, "line 3"),
        ("?format=csv", "a;b\nx;1.5\ny;2,5\n", 422, "(use ?decimal=point or ?decimal=comma)"),
        ("?format=csv", "a,b\n1,2\n3\n", 422, "(use ?allow-short-rows=true if"),
        ("?format=csv&allow-short-rows=true", "a,b\n1\n1,2,3\n", 422, "line 3"),
        ("?format=csv", "ann,30\nbob,25\n", 422, "(use ?columns=A,B or ?header-line=N)"),
        ("?format=csv", "Ann,Oslo\nBob,Lima\n", 422, "(use ?columns=A,B or ?header-line=N)"),
        ("?format=csv&time-zone=Paris", "", 400, "expected UTC or an offset"),
        ("?format=jsonl", "[\n1\n]", 422, "(use ?format=json)"),
        ("?format=xml", "", 400, "expected json, jsonl or csv"),
        ("?format=json&delimiter=tab", "1", 400, "?delimiter"),
        ("?format=json&partition=1&partition=2", "1", 400, "?partition=1,2"),
        ("", "1", 415, "Content-Type"),
    ];
    for (query, body, status, text) in cases {
        let reply = fixture.request("POST", &format!("/topics/t/records{query}"), &[], body).await;
        assert!(reply.status == status && reply.text.contains(text), "{query}: {reply:?}");
    }
}

#[tokio::test]
async fn unknown_charset_or_compression_is_rejected() {
    let fixture = Fixture::new(MockNode::default().with_brokers(|_, _, _| panic!("nothing may be written")));
    for (header, status) in [
        (("content-type", "text/csv; charset=klingon"), 415),
        (("content-encoding", "br"), 415),
        (("content-encoding", "gzip"), 400),
    ] {
        let reply = fixture.request("POST", "/topics/t/records?format=csv", &[header], "a\nb\n").await;
        assert!(reply.status == status, "{header:?}: {reply:?}");
    }
}

#[test]
fn charset_applies_unless_the_body_has_two_readings() {
    let declared = |label: &str, text: &[u8]| {
        let media = format!("text/csv; charset={label}").parse().unwrap();
        charset(&HeaderMap::from_iter([(axum::http::header::CONTENT_TYPE, media)]), text)
            .ok()
            .map(|it| it.is_some())
    };
    assert_eq!(declared("ISO-8859-1", b"M\xfcller"), Some(true));
    assert_eq!(declared("ISO-8859-1", "Müller".as_bytes()), None);
    assert_eq!(declared("UTF-8", "Müller".as_bytes()), Some(true));
    assert_eq!(declared("binary", b"Miller"), Some(false));
}

#[test]
fn partly_written_file_is_an_error_that_lists_the_failed_records() {
    let written = |offset| Ok(Delivered { partition: 1, offset: Some(offset) });
    let unknown = || Err(Undelivered { cause: Cause::Overdue { last: None }, definite: false });
    let (status, report) = report(&[written(4), unknown(), unknown(), written(5)], &[2, 3, 5, 6]);
    assert_eq!((status.as_u16(), &report["error_code"], &report["records"]), (500, &json!(50003), &json!(2)));
    assert_eq!(
        report["partitions"],
        json!([{"partition": 1, "records": 2, "first_offset": 4, "last_offset": 5}])
    );
    let message = "delivery timed out with no response";
    let failed = json!([{"index": 1, "line": 3, "records": 2, "may_be_written": true, "message": message}]);
    assert_eq!(report["failed"], failed);
}
