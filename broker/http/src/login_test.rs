//! Tests that routes which ignore their login still end with it.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use super::*;
use crate::body::RequestBody;
use crate::extract::Path;
use crate::fixture::{Fixture, MockNode};
use crate::response;
use crate::routes::Routes;
use crate::session::Session;
use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::time::{Instant, sleep};

const SECOND: Duration = Duration::from_secs(1);
const LAST_CHUNK: &str = "\r\n0\r\n\r\n";

/// Sends `<0>` to `<4>`, with a pause after each.
fn count(pause: u64, at_end: Option<AtLoginEnd>) -> Response {
    let (sender, mut response) = response::stream("text/plain");
    at_end.map(|at_end| response.extensions_mut().insert(at_end));
    tokio::spawn(async move {
        for number in 0..5 {
            sender.send(format!("<{number}>")).await?;
            sleep(Duration::from_secs(pause)).await;
        }
        sender.end(Ok(()));
        Ok::<(), response::Closed>(())
    });
    response
}

/// The response to a request whose login ends after 3 s, and the seconds until the connection is closed.
async fn exchange(line: &str, rest: &str) -> (String, u64) {
    let mut routes = Routes::new("Test", ());
    routes.get("/count/{pause}", "", async |Path(pause): Path<u64>| count(pause, None));
    routes.get("/events", "", async || count(2, Some(AtLoginEnd::Send("<error>".into()))));
    routes.get("/outcomes", "", async || count(2, Some(AtLoginEnd::Finish)));
    routes.post("/body", "", async |_: RequestBody| "done");
    let slow = async |Path(seconds): Path<u64>| {
        sleep(Duration::from_secs(seconds)).await;
        "done"
    };
    routes.get("/slow/{seconds}", "", slow);
    routes.post("/slow/{seconds}", "", slow);
    let mut fixture = Fixture::with_routes(routes.finish());
    fixture.log_in_for(3);
    let (mut stream, mut text, began) = (fixture.connect(), String::new(), Instant::now());
    let request = format!("{line}\r\nAuthorization: alice\r\nConnection: close\r\n{rest}\r\n");
    stream.write_all(request.as_bytes()).await.unwrap();
    stream.read_to_string(&mut text).await.unwrap();
    (text, began.elapsed().as_secs())
}

#[tokio::test(start_paused = true)]
async fn streamed_response_is_left_incomplete() {
    for (pause, last, next) in [(2, "<1>", "<2>"), (600, "<0>", "<1>")] {
        let (text, seconds) = exchange(&format!("GET /count/{pause} HTTP/1.1"), "").await;
        assert!(text.contains(last) && !text.contains(next) && !text.ends_with(LAST_CHUNK), "{text}");
        assert_eq!(seconds, 3);
    }
    let (text, _) = exchange("GET /count/0 HTTP/1.1", "").await;
    assert!(text.contains("<4>") && text.ends_with(LAST_CHUNK), "{text}");
}

#[tokio::test(start_paused = true)]
async fn response_without_chunks_ends_with_the_error() {
    let (text, _) = exchange("GET /count/2 HTTP/1.0", "").await;
    assert!(text.ends_with(&format!("<0><1>\n{}\n", ended_error().to_json())), "{text}");
}

#[tokio::test(start_paused = true)]
async fn route_chooses_how_its_stream_ends() {
    let (text, _) = exchange("GET /events HTTP/1.1", "").await;
    assert!(!text.contains("<2>") && text.ends_with(&format!("<error>{LAST_CHUNK}")), "{text}");
    let (text, _) = exchange("GET /outcomes HTTP/1.1", "").await;
    assert!(text.ends_with(&format!("<4>{LAST_CHUNK}")), "{text}");
}

#[tokio::test(start_paused = true)]
async fn read_and_slow_body_get_401_and_a_change_reports_its_result() {
    for (line, rest, status, part, expected_seconds) in [
        ("GET /slow/2", "", 200, "done", 2),
        ("GET /slow/4", "", 401, ENDED, 4),
        ("GET /slow/600", "", 401, ENDED, 5),
        ("POST /slow/33", "", 200, "done", 33),
        ("POST /slow/600", "", 401, "may have taken effect", 38),
        ("POST /body", "Content-Length: 9\r\n", 401, ENDED, 3),
    ] {
        let (text, seconds) = exchange(&format!("{line} HTTP/1.1"), rest).await;
        assert!(text.starts_with(&format!("HTTP/1.1 {status} ")) && text.contains(part), "{line}: {text}");
        assert_eq!(seconds, expected_seconds, "{line}");
    }
}

#[tokio::test(start_paused = true)]
async fn session_loses_the_brokers_and_the_registry_until_its_next_login() {
    let mut fixture = Fixture::new(MockNode::default().with_brokers(|_, _, stream| {
        let (mut reader, mut writer) = tokio::io::split(stream);
        tokio::spawn(async move { tokio::io::copy(&mut reader, &mut writer).await });
    }));
    fixture.log_in_for(1);
    let (latest, alice) = (LatestLogin::new(fixture.login.clone()), crate::fixture::identity("alice"));
    let session = Session::new(fixture.node.clone(), alice, latest.as_login(), false, None);
    let runtime = session.runtime();
    let broker = runtime.resolve("localhost", 9091).await.unwrap()[0];
    let mut connection = runtime.connect(broker).await.unwrap();
    connection.write_u8(7).await.unwrap();

    sleep(SECOND).await;
    assert!(connection.write_u8(8).await.is_err() && runtime.connect(broker).await.is_err());
    assert_eq!(connection.read_u8().await.unwrap(), 7);
    assert!(matches!(session.latest_schema("a").await, Err(::registry::Error::Forbidden(_))));

    latest.set(Login::default());
    assert!(runtime.connect(broker).await.is_ok() && session.latest_schema("a").await.is_ok());
}
