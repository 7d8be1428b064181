//! Builds responses: complete ones, and ones that a task writes piece by piece.

use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use hyper::body::Frame;
use serde::Serialize;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::sync::mpsc;

pub(crate) const JSON: &str = "application/json";

/// A response with this body.
pub(crate) fn bytes(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Response {
    with_body(status, content_type, Body::from(body.into()))
}

/// A response with `value` as JSON. A map in `value` must have strings or numbers as its keys.
pub(crate) fn json(status: StatusCode, content_type: &'static str, value: &impl Serialize) -> Response {
    bytes(status, content_type, serde_json::to_vec(value).expect("a response type serializes to JSON"))
}

/// A 200 response of unknown length, and the sender of its body. The body ends when the sender is dropped.
pub fn streamed(content_type: &'static str) -> (BodySender, Response) {
    // With room for one chunk, a client that reads slowly makes the sender wait and holds little memory.
    let (sender, chunks) = mpsc::channel(1);
    (BodySender(sender), with_body(StatusCode::OK, content_type, Body::new(Streamed(chunks))))
}

fn with_body(status: StatusCode, content_type: &'static str, body: Body) -> Response {
    let mut response = Response::new(body);
    *response.status_mut() = status;
    response.headers_mut().insert(CONTENT_TYPE, HeaderValue::from_static(content_type));
    response
}

/// The connection of a streamed response has closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("the connection has closed")]
pub struct Closed;

/// Writes the body of a streamed response.
pub struct BodySender(mpsc::Sender<Result<Bytes, Closed>>);

impl BodySender {
    /// Sends a chunk, once the connection has taken the previous one.
    pub async fn send(&self, chunk: impl Into<Bytes>) -> Result<(), Closed> {
        self.0.send(Ok(chunk.into())).await.map_err(|_| Closed)
    }

    /// Completes when the connection has closed.
    pub async fn closed(&self) {
        self.0.closed().await;
    }

    /// Closes the connection without ending the body, so that the client knows that it is incomplete.
    pub async fn abort(self) {
        // The send fails if the connection has already closed.
        let _ = self.0.send(Err(Closed)).await;
    }
}

struct Streamed(mpsc::Receiver<Result<Bytes, Closed>>);

impl hyper::body::Body for Streamed {
    type Data = Bytes;
    type Error = Closed;

    fn poll_frame(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<Option<Result<Frame<Bytes>, Closed>>> {
        self.0.poll_recv(cx).map(|chunk| chunk.map(|chunk| chunk.map(Frame::data)))
    }
}
