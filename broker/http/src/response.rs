//! Builds responses: complete ones, and ones that a task writes piece by piece.

use crate::error::ApiError;
use axum::body::Body;
use axum::http::header::CONTENT_TYPE;
use axum::http::{HeaderValue, StatusCode};
use axum::response::Response;
use bytes::Bytes;
use hyper::body::Frame;
use serde::Serialize;
use std::error::Error;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::sync::{mpsc, oneshot};

pub(crate) const JSON: &str = "application/json";

/// A response with this body.
pub(crate) fn bytes(status: StatusCode, content_type: &'static str, body: impl Into<Bytes>) -> Response {
    with_body(status, content_type, Body::from(body.into()))
}

/// A response with `value` as JSON. A map in `value` must have strings or numbers as its keys.
pub(crate) fn json(status: StatusCode, content_type: &'static str, value: &impl Serialize) -> Response {
    bytes(status, content_type, serde_json::to_vec(value).expect("a response type serializes to JSON"))
}

/// A 200 response of unknown length, and the sender of its body. The body is complete only after
/// [`BodySender::end`], so a task that is cancelled cannot leave a part that looks like the whole.
pub fn stream(content_type: &'static str) -> (BodySender, Response) {
    // With room for one chunk, a client that reads slowly makes the sender wait and holds little memory.
    let ((chunk_sender, chunks), (end_sender, end)) = (mpsc::channel(1), oneshot::channel());
    let body = Body::new(Streamed { chunks, end: Some(end) });
    (BodySender { chunks: chunk_sender, end: end_sender }, with_body(StatusCode::OK, content_type, body))
}

fn incomplete() -> ApiError {
    ApiError::new(StatusCode::INTERNAL_SERVER_ERROR, "the response is incomplete")
}

/// The line that tells a client why the body of a response has failed.
pub(crate) fn error_line(error: &axum::Error) -> Bytes {
    let mut causes = std::iter::successors(error.source(), |cause| (*cause).source());
    let error = causes.find_map(|cause| cause.downcast_ref().cloned()).unwrap_or_else(incomplete);
    format!("\n{}\n", error.to_json()).into()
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
pub struct BodySender {
    chunks: mpsc::Sender<Bytes>,
    end: oneshot::Sender<Result<(), ApiError>>,
}

impl BodySender {
    /// Sends a chunk, once the connection has taken the previous one.
    pub async fn send(&self, chunk: impl Into<Bytes>) -> Result<(), Closed> {
        self.chunks.send(chunk.into()).await.map_err(|_| Closed)
    }

    /// Completes when the connection has closed.
    pub async fn closed(&self) {
        self.chunks.closed().await;
    }

    /// Ends the body after the chunks that were sent. With an error, the client sees a failed transfer.
    pub fn end(self, result: Result<(), ApiError>) {
        // The send fails if the connection has already closed. It precedes the drop of `chunks`.
        let _ = self.end.send(result);
    }
}

struct Streamed {
    chunks: mpsc::Receiver<Bytes>,
    /// `None` after the end.
    end: Option<oneshot::Receiver<Result<(), ApiError>>>,
}

impl hyper::body::Body for Streamed {
    type Data = Bytes;
    type Error = ApiError;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context,
    ) -> Poll<Option<Result<Frame<Bytes>, ApiError>>> {
        if let Some(chunk) = ready!(self.chunks.poll_recv(cx)) {
            return Poll::Ready(Some(Ok(Frame::data(chunk))));
        }
        let end = self.end.take().map(|mut end| end.try_recv().unwrap_or_else(|_| Err(incomplete())));
        Poll::Ready(end.and_then(Result::err).map(Err))
    }
}
