//! Tests the routing and the responses of the monitoring pages.

use super::*;

#[test]
fn encoded_response_has_its_length_and_closes_the_connection() {
    assert_eq!(
        String::from_utf8(Text::new(StatusCode::OK, "alive\n").encode().concat()).unwrap(),
        "HTTP/1.1 200 OK\r\nContent-Type: text/plain; version=0.0.4; charset=utf-8\r\nContent-Length: 6\r\n\
         Connection: close\r\n\r\nalive\n"
    );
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
fn probe_names_a_full_disk_and_fails_while_a_led_log_is_not_open() {
    let ready = |is_active, disk, leaders_not_open, followers_not_open| {
        let readiness = Readiness { is_broker: true, has_controller: true, is_open: true, is_active };
        let storage = StorageHealth { disk: Some(disk), leaders_not_open, followers_not_open };
        let text = probe(readiness, storage, Ok("ready"));
        let lines = str::from_utf8(&text.body).unwrap().lines().map(|line| line.split(':').next().unwrap());
        format!("{} {}", text.status.as_u16(), lines.collect::<Vec<_>>().join(", "))
    };
    assert_eq!(ready(true, DiskState::Ok, 0, 0), "200 ready");
    assert_eq!(ready(true, DiskState::Low, 0, 2), "200 ready, not open, disk almost full");
    assert_eq!(ready(true, DiskState::Full, 0, 0), "200 ready, disk full");
    assert_eq!(ready(false, DiskState::Full, 0, 0), "503 fenced, disk full");
    assert_eq!(ready(true, DiskState::Ok, 1, 0), "503 not open");
}

#[test]
fn get_and_head_name_a_page_and_other_methods_get_a_status() {
    assert_eq!(route(b"GET", b"/ready"), Ok(Page::Ready));
    assert_eq!(route(b"HEAD", b"/health"), Ok(Page::Health));
    for (method, path, status, allows) in [
        ("POST", "/metrics", 405, true),
        ("DELETE", "/health", 405, true),
        ("OPTIONS", "/health", 200, true),
        ("OPTIONS", "*", 200, true),
        ("GET", "*", 404, false),
        ("POST", "/other", 404, false),
        ("HEADER", "/health", 501, false),
    ] {
        let text = route(method.as_bytes(), path.as_bytes()).unwrap_err();
        assert_eq!(
            (text.status.as_u16(), text.headers.contains(&ALLOW)),
            (status, allows),
            "{method} {path}"
        );
        assert_eq!(is_responsible(method.as_bytes(), path.as_bytes()), status != 404);
    }
}

#[test]
fn probe_is_known_at_the_end_of_its_path() {
    for probe in ["GET /health ", "HEAD /ready?", "GET /caught-up "] {
        assert!((0..probe.len()).all(|end| is_probe(&probe.as_bytes()[..end]).is_none()), "{probe}");
        assert_eq!(is_probe(probe.as_bytes()), Some(true), "{probe}");
    }
    for other in ["GET /m", "GET /health/", "GET /readyz", "POST", "\0\0\0\x10"] {
        assert_eq!(is_probe(other.as_bytes()), Some(false), "{other}");
    }
}
