//! Tests whole connections: keep-alive, the checks before a route, slow clients and shutdown.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use super::*;
use crate::body::{BodyStream, RequestBody};
use crate::error::ApiError;
use crate::extract::Path;
use crate::fixture::{BODY_BYTES_MAX, Fixture, MockNode, config};
use crate::node::Node;
use crate::response;
use crate::routes::Routes;
use crate::service::Config;
use crate::session::Session;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::time::sleep;

const SECOND: Duration = Duration::from_secs(1);

fn fixture() -> Fixture {
    let mut routes = Routes::new("Test", ());
    routes.get("/user", "", async |session: Session| {
        format!("{} at {}.", session.identity().principal.name(), session.base_url())
    });
    routes.post("/length", "", async |body: RequestBody| format!("{} bytes.", body.len()));
    routes.post("/keep", "", async |mut body: BodyStream| {
        let mut length = 0;
        while let Some(piece) = body.next().await? {
            length += piece.len();
            body.hold(length);
        }
        Ok::<_, ApiError>(format!("{length} bytes."))
    });
    routes.get("/zeros/{count}", "", async |Path(count): Path<usize>| vec![0; count]);
    routes.get("/slow", "", async || {
        sleep(SECOND).await;
        "done."
    });
    routes.get("/events", "", async |session: Session| {
        let (sender, response) = response::stream("text/event-stream");
        tokio::spawn(async move {
            sender.send("first.").await.unwrap();
            session.stopping().await;
            sender.end(Ok(()));
        });
        response
    });
    Fixture::with_routes(routes.finish())
}

/// Sends a request as alice, to `localhost`.
async fn send(stream: &mut DuplexStream, line: &str, headers: &str) {
    let head = format!("{line} HTTP/1.1\r\nHost: localhost:9092\r\nAuthorization: alice\r\n{headers}\r\n");
    stream.write_all(head.as_bytes()).await.unwrap();
}

async fn open(fixture: &Fixture, line: &str, headers: &str) -> DuplexStream {
    let mut stream = fixture.connect();
    send(&mut stream, line, headers).await;
    stream
}

/// Reads until the text contains `end`, or the connection is closed.
async fn read_until(stream: &mut DuplexStream, end: &str) -> String {
    let mut bytes = Vec::new();
    while !String::from_utf8_lossy(&bytes).contains(end) && stream.read_buf(&mut bytes).await.unwrap() > 0 {}
    String::from_utf8(bytes).unwrap()
}

/// Reads until the connection is closed, and returns the text and the seconds that it took.
async fn read_all(stream: &mut DuplexStream) -> (String, u64) {
    let (mut text, began) = (String::new(), tokio::time::Instant::now());
    stream.read_to_string(&mut text).await.unwrap();
    (text, began.elapsed().as_secs())
}

/// The response to `request`, after which the node must close the connection at once.
async fn last_response(fixture: &Fixture, request: &str) -> String {
    let mut stream = fixture.connect();
    stream.write_all(request.as_bytes()).await.unwrap();
    let (text, seconds) = read_all(&mut stream).await;
    assert_eq!(seconds, 0, "{request}");
    text
}

#[track_caller]
fn expect(text: &str, status: u16, part: &str) {
    assert!(text.starts_with(&format!("HTTP/1.1 {status} ")) && text.contains(part), "{text}");
}

#[test]
fn method_is_detected_from_the_first_four_bytes() {
    assert!([b"GET ", b"HEAD", b"POST", b"PUT ", b"DELE"].iter().all(|prefix| is_request(**prefix)));
    assert!([b"AMQP", b"GETS", &[0xff; 4]].iter().all(|prefix| !is_request(**prefix)));
}

#[test]
fn head_is_parsed_without_the_query_string_and_by_whole_header_names() {
    let head = b"GET /metrics?name[]=x HTTP/1.0\r\nAuthorization-Hint: a\r\nauthorization:  Basic b \r\n\r\n";
    assert_eq!(request_line(head), (&b"GET"[..], &b"/metrics"[..]));
    assert_eq!(header(head, "Authorization"), Some(&b"Basic b"[..]));
    assert_eq!(header(head, "Host"), None);
}

#[tokio::test(start_paused = true)]
async fn monitoring_needs_no_routes_and_accepts_any_host() {
    let fixture = Fixture::new(MockNode::default());
    for (request, status, part) in [
        ("GET /health HTTP/1.0\r\nHost: other.example", 200, "\r\n\r\nalive\n"),
        ("GET /ready HTTP/1.1", 200, "\r\n\r\nready\n"),
        ("GET /metrics HTTP/1.1", 401, "WWW-Authenticate: Basic\r\n"),
        ("GET /metrics HTTP/1.1\r\nAuthorization: alice", 403, "Describe"),
        ("GET /metrics HTTP/1.1\r\nAuthorization: admin", 200, "\r\n\r\nup 1\n"),
        (&format!("GET /{}", "x".repeat(20_000)), 431, "too long\n"),
    ] {
        expect(&last_response(&fixture, &format!("{request}\r\n\r\n")).await, status, part);
    }
    assert!(last_response(&fixture, "HEAD /health HTTP/1.1\r\n\r\n").await.ends_with("close\r\n\r\n"));
    assert!(!fixture.service.routes.initialized());
}

#[tokio::test(start_paused = true)]
async fn disabled_api_leaves_only_monitoring() {
    let fixture = Fixture::with_config(MockNode::default(), Config { serves_api: false, ..config() });
    let text = last_response(&fixture, "GET /openapi.json HTTP/1.1\r\nAuthorization: alice\r\n\r\n").await;
    expect(&text, 404, "there are /metrics, /health, /ready and /caught-up\n");
}

#[tokio::test(start_paused = true)]
async fn starting_node_responds_with_the_reason() {
    let mut node = MockNode::default();
    node.is_open = false;
    expect(&last_response(&Fixture::new(node), "GET /openapi.json HTTP/1.1\r\n\r\n").await, 503, "starting");
}

#[tokio::test(start_paused = true)]
async fn connection_serves_many_requests_and_logs_each_one_in() {
    let fixture = fixture();
    let mut stream = open(&fixture, "GET //user/?x=1", "").await;
    let text = read_until(&mut stream, "9092.").await;
    expect(&text, 200, "alice at http://localhost:9092.");
    assert!(!text.contains("Date:") && text.contains("nosniff"), "{text}");
    send(&mut stream, "PUT /user", "").await;
    expect(&read_until(&mut stream, "}").await, 405, r#""error_code":405"#);
    stream.write_all(b"GET /user HTTP/1.1\r\nAuthorization: bob\r\n\r\n").await.unwrap();
    expect(&read_until(&mut stream, "at .").await, 200, "bob");
    // Monitoring responds even if the client has closed its side.
    stream.write_all(b"GET /metrics HTTP/1.1\r\nAuthorization: admin\r\n\r\n").await.unwrap();
    stream.shutdown().await.unwrap();
    expect(&read_all(&mut stream).await.0, 200, "up 1\n");
    sleep(SECOND).await;
    assert_eq!(fixture.service.stats().responses(), [("2xx", 3), ("4xx", 1), ("5xx", 0)]);
    assert_eq!(fixture.service.stats().connections(), 0);
}

#[tokio::test(start_paused = true)]
async fn request_near_the_send_limit_gets_its_response_with_connection_close() {
    let mut stream = fixture().connect_failing(1, runtime::SEND_LIMIT);
    send(&mut stream, "GET /slow", "").await;
    let (text, seconds) = read_all(&mut stream).await;
    expect(&text, 200, "Connection: close\r\n");
    assert!(text.ends_with("done.") && seconds == 1, "{text}");
}

#[tokio::test(start_paused = true)]
async fn request_that_is_rejected_before_its_route_ends_the_connection() {
    let fixture = fixture();
    for (request, status, part) in [
        (
            "GET /other HTTP/1.1\r\nHost: other.example",
            404,
            r#"{"error_code":404,"message":"HTTP 404 Not Found"}"#,
        ),
        ("GET /user HTTP/1.1\r\nHost: other.example", 403, "tidemark.http.allowed.hosts"),
        ("POST /length HTTP/1.1\r\nHost: localhost\r\nOrigin: http://other.example", 403, "web page"),
        ("POST /length HTTP/1.1\r\nContent-Length: 10", 401, "Authenticate: Basic\r\n"),
        ("GET /user HTTP/1.1\r\nno colon", 400, ""),
    ] {
        expect(&last_response(&fixture, &format!("{request}\r\n\r\n")).await, status, part);
    }
    let mut stream = open(&fixture, "GET /user", "").await;
    read_until(&mut stream, "9092.").await;
    send(&mut stream, "GET /user", &format!("Cookie: {}\r\n", "x".repeat(20_000))).await;
    expect(&read_all(&mut stream).await.0, 431, "");
}

#[tokio::test(start_paused = true)]
async fn slow_head_idle_connection_and_missing_body_time_out() {
    let fixture = fixture();
    for (more, seconds) in [("", 600), ("GET /us", 10)] {
        let mut stream = open(&fixture, "GET /user", "").await;
        read_until(&mut stream, "9092.").await;
        stream.write_all(more.as_bytes()).await.unwrap();
        assert_eq!(read_all(&mut stream).await, (String::new(), seconds));
    }
    assert_eq!(read_all(&mut fixture.connect()).await, (String::new(), 10));
    assert_eq!(fixture.service.stats().stalled_connections(), 2);
    let (text, seconds) = read_all(&mut open(&fixture, "POST /length", "Content-Length: 1\r\n").await).await;
    expect(&text, 408, "in time");
    assert_eq!(seconds, 120);
}

#[tokio::test(start_paused = true)]
async fn body_over_the_limit_is_rejected_and_the_client_can_finish_sending() {
    let fixture = fixture();
    let length = BODY_BYTES_MAX + 1;
    for (headers, first) in [
        (format!("Content-Length: {length}\r\n"), String::new()),
        ("Transfer-Encoding: chunked\r\n".to_owned(), format!("{length:x}\r\n")),
    ] {
        let mut stream = open(&fixture, "POST /length", &headers).await;
        stream.write_all(&[first.into_bytes(), vec![b'x'; length]].concat()).await.unwrap();
        expect(&read_until(&mut stream, "}").await, 413, "tidemark.http.max.request.bytes");
    }
}

#[tokio::test(start_paused = true)]
async fn stalled_bodies_lose_their_memory_to_a_client_that_sends() {
    for path in ["POST /length", "POST /keep"] {
        let fixture = fixture();
        let (headers, body) = (format!("Content-Length: {BODY_BYTES_MAX}\r\n"), vec![b'x'; BODY_BYTES_MAX]);
        let mut stalled = Vec::new();
        for _ in 0..4 {
            stalled.push(open(&fixture, path, &headers).await);
            stalled.last_mut().unwrap().write_all(&body[1..]).await.unwrap();
        }
        let began = fixture.node.now();
        let mut stream = open(&fixture, "POST /length", &headers).await;
        stream.write_all(&body).await.unwrap();
        expect(&read_until(&mut stream, "bytes.").await, 200, &format!("{BODY_BYTES_MAX} bytes."));
        assert!(fixture.node.now() < began + SECOND);
        let mut evicted = 0;
        for stream in &mut stalled {
            evicted += usize::from(read_until(stream, "}").await.contains("need its memory"));
        }
        assert_eq!((evicted, fixture.service.stats().pools()[0].used), (1, 0), "{path}");
    }
}

#[tokio::test(start_paused = true)]
async fn unread_responses_stay_within_their_memory_and_time_out() {
    let fixture = fixture();
    let mut unread = Vec::new();
    for _ in 0..8 {
        unread.push(open(&fixture, &format!("GET /zeros/{BODY_BYTES_MAX}"), "").await);
    }
    sleep(SECOND).await;
    let stats = fixture.service.stats();
    assert_eq!((stats.connections(), stats.pools()[1].used), (4, 4 * BODY_BYTES_MAX));
    let mut reading = open(&fixture, &format!("GET /zeros/{BODY_BYTES_MAX}"), "Connection: close\r\n").await;
    assert!(read_all(&mut reading).await.0.len() > BODY_BYTES_MAX);
    sleep(60 * SECOND).await;
    assert_eq!((stats.connections(), stats.stalled_connections(), stats.pools()[1].used), (0, 8, 0));
}

#[tokio::test(start_paused = true)]
async fn shutdown_completes_requests_in_progress_and_closes_idle_connections() {
    let fixture = fixture();
    let (mut idle, mut events) =
        (open(&fixture, "GET /user", "").await, open(&fixture, "GET /events", "").await);
    read_until(&mut idle, "9092.").await;
    read_until(&mut events, "first.\r\n").await;
    let mut slow = open(&fixture, "GET /slow", "").await;
    sleep(SECOND / 2).await;
    fixture.node.running.close();
    assert_eq!(read_all(&mut idle).await, (String::new(), 0));
    assert_eq!(read_all(&mut events).await, ("0\r\n\r\n".to_owned(), 0));
    fixture.service.drained().await;
    assert_eq!(fixture.service.stats().responses()[0], ("2xx", 3));
    expect(&read_all(&mut slow).await.0, 200, "done.");
}

#[tokio::test(start_paused = true)]
async fn stream_outlives_the_idle_timeout_and_ends_with_its_client() {
    let fixture = fixture();
    let mut events = open(&fixture, "GET /events", "").await;
    read_until(&mut events, "first.").await;
    sleep(3600 * SECOND).await;
    assert_eq!(fixture.service.stats().connections(), 1);
    drop(events);
    sleep(SECOND).await;
    assert_eq!(fixture.service.stats().connections(), 0);
}
