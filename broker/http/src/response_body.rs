//! The body of a response, as hyper takes it. It reports its memory and its end to the connection.
//!
//! If a streamed body fails, hyper closes the connection before the last chunk. HTTP/1.0 has no chunks, so
//! there the error becomes the last line of the body, and `transport` then resets the connection.

use crate::response;
use crate::transport::{BodyEnd, Watch};
use axum::body::Body;
use bytes::Bytes;
use hyper::body::{Body as _, Frame, SizeHint};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};

pub(crate) struct ResponseBody {
    body: Body,
    watch: Arc<Watch>,
    /// Whether the body ends with the connection, and has not failed.
    ends_by_close: bool,
}

impl ResponseBody {
    /// `lacks_chunks` says that a body of unknown length ends with the connection.
    pub fn new(body: Body, watch: Arc<Watch>, lacks_chunks: bool) -> ResponseBody {
        let ends_by_close = lacks_chunks && body.size_hint().exact().is_none();
        if ends_by_close {
            watch.set_body_end(BodyEnd::Close { is_complete: false });
        }
        ResponseBody { body, watch, ends_by_close }
    }
}

impl hyper::body::Body for ResponseBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let mut frame = ready!(Pin::new(&mut self.body).poll_frame(cx));
        match &frame {
            Some(Ok(frame)) => self.watch.hold(frame.data_ref().map_or(0, Bytes::len)),
            Some(Err(error)) if self.ends_by_close => {
                (self.body, self.ends_by_close) = (Body::empty(), false);
                frame = Some(Ok(Frame::data(response::error_line(error))));
            }
            None if self.ends_by_close => self.watch.set_body_end(BodyEnd::Close { is_complete: true }),
            Some(Err(_)) | None => {}
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        !self.ends_by_close && self.body.is_end_stream()
    }

    fn size_hint(&self) -> SizeHint {
        self.body.size_hint()
    }
}

impl Drop for ResponseBody {
    fn drop(&mut self) {
        self.watch.end_response();
    }
}

#[cfg(test)]
#[path = "response_body_test.rs"]
mod tests;
