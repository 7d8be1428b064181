//! Tests connections whose route responds before it has read the request's body.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use crate::body::{BodyStream, RequestBody};
use crate::fixture::{BODY_BYTES_MAX, Fixture};
use crate::response;
use crate::routes::Routes;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream};
use tokio::time::{sleep, timeout};

const CHUNKED: &str = "Transfer-Encoding: chunked\r\n";
const EXPECT: &str = "Expect: 100-continue\r\n";
const CLOSE: &str = "Connection: close\r\n";
const LAST_CHUNK: &str = "0\r\n\r\n";

/// Sends a POST request, or its start.
async fn post(path: &str, headers: &str, body: &str) -> DuplexStream {
    let mut routes = Routes::new("Test", ());
    routes.post("/ignore", "", async || "ignored");
    routes.post("/read", "", async |_: RequestBody| "read");
    routes.post("/echo-first", "", async |mut body: BodyStream| {
        let (sender, response) = response::stream("text/plain");
        tokio::spawn(async move {
            sleep(Duration::from_millis(10)).await;
            if let Ok(Some(piece)) = body.next().await {
                sender.send(piece).await.unwrap();
            }
            sender.end(Ok(()));
        });
        response
    });
    let mut stream = Fixture::with_routes(routes.finish()).connect();
    let request = format!("POST {path} HTTP/1.1\r\nAuthorization: alice\r\n{headers}\r\n{body}");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream
}

fn length(bytes: usize) -> String {
    format!("Content-Length: {bytes}\r\n")
}

fn chunk(bytes: usize) -> String {
    format!("{bytes:x}\r\n{}\r\n", "x".repeat(bytes))
}

/// What the node sends until it pauses for a second or closes the connection.
async fn read(stream: &mut DuplexStream) -> String {
    let mut bytes = Vec::new();
    while let Ok(Ok(1..)) = timeout(Duration::from_secs(1), stream.read_buf(&mut bytes)).await {}
    String::from_utf8(bytes).unwrap()
}

async fn serves_next_request(stream: &mut DuplexStream) -> bool {
    let request = b"POST /ignore HTTP/1.1\r\nAuthorization: alice\r\n\r\n";
    stream.write_all(request).await.is_ok() && read(stream).await.ends_with("ignored")
}

#[tokio::test(start_paused = true)]
async fn connection_serves_the_next_request_unless_the_response_announces_its_end() {
    let too_long = BODY_BYTES_MAX + 200_000;
    for (path, headers, body, stays_open) in [
        ("/read", length(200_000), "x".repeat(200_000), true),
        ("/read", CHUNKED.to_owned(), chunk(200_000) + LAST_CHUNK, true),
        ("/ignore", length(60_000), "x".repeat(60_000), true),
        ("/ignore", CHUNKED.to_owned(), chunk(5).repeat(9) + LAST_CHUNK, true),
        ("/ignore", length(200_000), "x".repeat(200_000), false),
        ("/ignore", CHUNKED.to_owned(), chunk(200_000) + LAST_CHUNK, false),
        ("/ignore", length(9), "late".to_owned(), false),
        ("/ignore", length(9) + EXPECT, String::new(), false),
        ("/ignore", CHUNKED.to_owned(), "no size\r\n".to_owned(), false),
        ("/read", CHUNKED.to_owned(), "no size\r\n".to_owned(), false),
        ("/read", length(too_long), "x".repeat(too_long), false),
        ("/read", CHUNKED.to_owned(), chunk(too_long) + LAST_CHUNK, false),
    ] {
        let mut stream = post(path, &headers, &body).await;
        let text = read(&mut stream).await;
        assert!(text.starts_with("HTTP/1.1 ") && !text.contains("100 Continue"), "{path} {headers}: {text}");
        let found = (!text.contains(CLOSE), serves_next_request(&mut stream).await);
        assert_eq!(found, (stays_open, stays_open), "{path} {headers}: {text}");
    }
}

#[tokio::test(start_paused = true)]
async fn continue_precedes_a_response_whose_task_reads_the_body() {
    let mut stream = post("/echo-first", &[CHUNKED, EXPECT].concat(), "").await;
    let text = read(&mut stream).await;
    assert!(text.starts_with("HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 200 "), "{text}");
    stream.write_all((chunk(3) + LAST_CHUNK).as_bytes()).await.unwrap();
    assert_eq!(read(&mut stream).await, chunk(3) + LAST_CHUNK);
    assert!(serves_next_request(&mut stream).await);
}

#[tokio::test(start_paused = true)]
async fn rest_of_a_body_is_discarded_for_a_limited_time_after_a_streamed_response() {
    for ends in [true, false] {
        let mut stream = post("/echo-first", CHUNKED, &chunk(3)).await;
        assert!(read(&mut stream).await.ends_with(&(chunk(3) + LAST_CHUNK)));
        stream.write_all((chunk(200_000) + if ends { LAST_CHUNK } else { "" }).as_bytes()).await.unwrap();
        sleep(Duration::from_secs(15)).await;
        assert_eq!(timeout(Duration::ZERO, stream.read_u8()).await.is_err(), ends, "whether it is open");
        assert_eq!(serves_next_request(&mut stream).await, ends);
    }
}
