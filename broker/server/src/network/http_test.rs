//! Tests for detecting, routing and responding to HTTP requests.

use super::*;
use protocol::{Frame, REQUEST_BYTES_MAX_DEFAULT};

#[test]
fn http_method_is_detected_from_invalid_frame_length() {
    let length_error = |prefix: &[u8; 4]| Frame::length(*prefix, REQUEST_BYTES_MAX_DEFAULT).unwrap_err();
    assert!(is_request(&length_error(b"GET ")));
    assert!([b"HEAD", b"POST", b"PUT ", b"DELE"].iter().all(|prefix| is_request(&length_error(prefix))));
    assert!(!is_request(&length_error(b"AMQP")));
    assert!(!is_request(&length_error(&[0xff; 4])));
}

#[test]
fn path_is_parsed_without_query_string() {
    assert_eq!(path(b"GET /metrics HTTP/1.1\r\nHost: a b\r\n\r\n"), Some(&b"/metrics"[..]));
    assert_eq!(path(b"GET /metrics?name[]=x HTTP/1.0\r\n\r\n"), Some(&b"/metrics"[..]));
    assert_eq!(path(b"GET \r\n\r\n"), Some(&b"\r\n\r\n"[..]));
}

#[test]
fn header_is_found_by_its_whole_name_in_any_case() {
    let head = b"GET / HTTP/1.1\r\nAuthorization-Hint: a\r\nauthorization:  Basic b \r\n\r\n";
    assert_eq!(header(head, "Authorization"), Some(&b"Basic b"[..]));
    assert_eq!(header(head, "Host"), None);
}

#[test]
fn response_has_content_length() {
    let parts = response("200 OK", "", "alive\n".to_owned()).concat();
    let text = String::from_utf8(parts).unwrap();
    assert!(text.starts_with("HTTP/1.1 200 OK\r\n") && text.ends_with("\r\n\r\nalive\n"), "{text}");
    assert!(text.contains("Content-Length: 6\r\n"), "{text}");
}

#[test]
fn node_that_is_not_ready_reports_the_reason() {
    let reason = |is_broker, has_controller, is_open, is_active| {
        let reason = Readiness { is_broker, has_controller, is_open, is_active }.not_ready_reason();
        reason.map(|why| why.split(':').next().unwrap())
    };
    assert_eq!(reason(true, false, false, false), Some("no active controller"));
    // The image still shows the broker's state from before the restart.
    assert_eq!(reason(true, false, false, true), Some("no active controller"));
    assert_eq!(reason(true, true, false, true), Some("starting"));
    assert_eq!(reason(true, true, true, false), Some("fenced"));
    assert_eq!(reason(true, true, true, true), None);
    assert_eq!(reason(true, false, true, true), None, "a broker stays ready without a controller");
    assert_eq!(reason(false, false, false, false), Some("no active controller"));
    assert_eq!(reason(false, true, false, false), None);
}

#[test]
fn get_and_head_name_a_page_and_other_methods_get_a_status() {
    let routed = |line: &str| {
        let routed = route(format!("{line} HTTP/1.1\r\n\r\n").as_bytes());
        routed.map_err(|parts| String::from_utf8(parts.concat()).unwrap())
    };
    assert_eq!(routed("GET /ready"), Ok(Route::Ready));
    assert_eq!(routed("HEAD /health"), Ok(Route::Health));
    for (line, status, allows) in [
        ("POST /metrics", "405", true),
        ("DELETE /health", "405", true),
        ("OPTIONS /health", "200", true),
        ("OPTIONS *", "200", true),
        ("POST /other", "404", false),
        ("HEADER /health", "501", false),
    ] {
        let response = routed(line).unwrap_err();
        assert!(response.starts_with(&format!("HTTP/1.1 {status} ")), "{line}: {response}");
        assert_eq!(response.contains(ALLOW), allows, "{line}");
    }
}
