//! Tests that a client can tell a streamed body that has ended early from a complete one.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use crate::error::ApiError;
use crate::extract::Path;
use crate::fixture::Fixture;
use crate::response;
use crate::routes::Routes;
use std::time::Duration;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::sleep;

const LAST_CHUNK: &str = "\r\n0\r\n\r\n";

/// The response, which the client begins to read after `pause` seconds, and whether a reset follows it.
async fn exchange(line: &str, pause: u64) -> (String, bool) {
    let mut routes = Routes::new("Test", ());
    routes.get("/{ending}/{rows}", "", async |Path((ending, rows)): Path<(String, usize)>| {
        let (sender, response) = response::stream("text/csv");
        tokio::spawn(async move {
            let _ = sender.send("row,".repeat(rows)).await;
            match &*ending {
                "at-once" => return sender.end(Ok(())),
                _ => sleep(Duration::from_secs(1)).await,
            }
            match &*ending {
                "complete" => sender.end(Ok(())),
                "failed" => sender.end(Err(ApiError::bad_request("no column"))),
                _ => drop(sender),
            }
        });
        response
    });
    let fixture = Fixture::with_routes(routes.finish());
    let ((mut stream, resets), mut text) = (fixture.connect_resettable(), String::new());
    let request = format!("{line}\r\nAuthorization: alice\r\nConnection: close\r\n\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    sleep(Duration::from_secs(pause)).await;
    stream.read_to_string(&mut text).await.unwrap();
    (text, resets.with(|resets| *resets))
}

#[tokio::test(start_paused = true)]
async fn complete_body_ends_without_a_reset() {
    for (line, end) in [
        ("GET /complete/1 HTTP/1.1", LAST_CHUNK),
        ("GET /complete/1 HTTP/1.0", "\r\n\r\nrow,"),
        ("GET /at-once/100000 HTTP/1.0", "row,row,"),
        ("HEAD /failed/1 HTTP/1.0", "\r\n\r\n"),
    ] {
        let (text, is_reset) = exchange(line, 2).await;
        assert!(text.ends_with(end) && !is_reset, "{line}: {text:.200}");
    }
}

#[tokio::test(start_paused = true)]
async fn failed_or_cancelled_body_lacks_the_last_chunk_or_has_an_error_line_and_a_reset() {
    for (ending, error) in [
        ("failed", r#"{"error_code":400,"message":"no column"}"#),
        ("cancelled", r#"{"error_code":500,"message":"the response is incomplete"}"#),
    ] {
        let (text, _) = exchange(&format!("GET /{ending}/1 HTTP/1.1"), 0).await;
        assert!(text.ends_with("row,\r\n"), "{text}");
        let (text, is_reset) = exchange(&format!("GET /{ending}/1 HTTP/1.0"), 0).await;
        assert!(text.ends_with(&format!("row,\n{error}\n")) && is_reset, "{text}");
    }
}

#[tokio::test(start_paused = true)]
async fn client_that_reads_too_late_gets_a_reset_even_if_the_route_has_finished() {
    for ending in ["at-once", "complete"] {
        let (text, is_reset) = exchange(&format!("GET /{ending}/100000 HTTP/1.0"), 120).await;
        assert!(text.len() < 400_000 && is_reset, "{ending}");
    }
}
