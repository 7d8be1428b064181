//! Keeps a connection in a known state if a route responds before it has read its request's body.
//!
//! hyper closes a connection whose body is dropped before its end, and does not announce that. It also sends
//! `100 Continue` only if the body is polled before the response begins.
//!
//! | the body, when the response is ready | action |
//! |---|---|
//! | read to its end | none |
//! | dropped, and the rest is short and arrives at once | the rest is discarded |
//! | dropped otherwise, or malformed | the response gets `Connection: close` |
//! | still in use | `100 Continue` precedes the response; what the route leaves is discarded later |

use crate::body::UNPOOLED_BYTES;
use crate::node::Node;
use crate::transport::Watch;
use axum::body::Body;
use axum::http::Request;
use axum::http::header::EXPECT;
use bytes::Bytes;
use http_body_util::BodyExt;
use hyper::body::{Body as _, Frame, Incoming, SizeHint};
use model::time::Duration;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, ready};
use tokio::sync::oneshot::{self, error::TryRecvError};

/// Maximum time for which a response waits for the rest of a short body.
const SHORT_BODY_TIMEOUT: Duration = Duration::from_millis(50);

/// Maximum time for which a response waits until its route's task begins to read the body.
const FIRST_POLL_TIMEOUT: Duration = Duration::from_secs(1);

/// Maximum time to discard the rest of a body after a streamed response. Then the connection is closed, which
/// a client notices while it still sends that request.
const DISCARD_TIMEOUT: Duration = Duration::from_secs(5);

/// The connection's side of a body that a route has.
pub(crate) struct BodyTracker {
    /// Gets the rest of the body if the route drops it before its end, or `None` if it is malformed.
    rest: oneshot::Receiver<Option<Incoming>>,
    /// Closed when the route first polls the body or drops it. `None` without `Expect: 100-continue`.
    first_poll: Option<oneshot::Receiver<()>>,
}

/// The request for the route, and the tracker of its body if it has one.
pub(crate) fn track(request: Request<Incoming>) -> (Request<Body>, Option<BodyTracker>) {
    if request.body().is_end_stream() {
        return (request.map(Body::new), None);
    }
    let (returned, rest) = oneshot::channel();
    let (polled, first_poll) = request.headers().contains_key(EXPECT).then(oneshot::channel).unzip();
    let request = request.map(|body| Body::new(TrackedBody { unfinished: Some((body, returned)), polled }));
    (request, Some(BodyTracker { rest, first_poll }))
}

impl BodyTracker {
    /// Prepares the connection for the response. Returns whether it can serve another request afterwards.
    pub async fn before_response(mut self, node: &Arc<dyn Node>, watch: &Arc<Watch>) -> bool {
        let mut rest = self.rest.try_recv();
        if let (Err(TryRecvError::Empty), Some(first_poll)) = (&rest, &mut self.first_poll) {
            tokio::select! { biased;
                _ = first_poll => {}
                () = node.sleep_until(node.now() + FIRST_POLL_TIMEOUT) => {}
            }
            // hyper writes the interim response when it next tries to read.
            runtime::yield_now().await;
            rest = self.rest.try_recv();
        }
        match rest {
            Err(TryRecvError::Closed) => true,
            Ok(None) => false,
            Ok(Some(rest)) => {
                // A poll would ask a client that expects 100 for a body that has no use.
                let is_short = rest.size_hint().lower() <= UNPOOLED_BYTES as u64 && self.first_poll.is_none();
                is_short && discard(&**node, rest, UNPOOLED_BYTES, SHORT_BODY_TIMEOUT).await
            }
            Err(TryRecvError::Empty) => {
                let (for_task, watch) = (node.clone(), watch.clone());
                let task = async move {
                    if let Ok(Some(rest)) = self.rest.await
                        && discard(&*for_task, rest, usize::MAX, DISCARD_TIMEOUT).await
                    {
                        watch.end_discarded_body();
                    }
                };
                node.spawn("http-discard", Box::pin(task));
                true
            }
        }
    }
}

/// Returns whether the body has ended within the limits.
async fn discard(node: &dyn Node, mut body: Incoming, bytes_max: usize, timeout: Duration) -> bool {
    let read_all = async {
        let mut bytes = 0usize;
        while let Some(frame) = body.frame().await {
            let Ok(frame) = frame else { return false };
            bytes = bytes.saturating_add(frame.data_ref().map_or(0, Bytes::len));
            if bytes > bytes_max {
                return false;
            }
        }
        true
    };
    tokio::select! { biased;
        () = node.stopping() => false,
        () = node.sleep_until(node.now() + timeout) => false,
        has_ended = read_all => has_ended,
    }
}

/// The route's side of a body.
struct TrackedBody {
    /// The body, and the channel that returns it. `None` after its end.
    unfinished: Option<(Incoming, oneshot::Sender<Option<Incoming>>)>,
    polled: Option<oneshot::Sender<()>>,
}

impl hyper::body::Body for TrackedBody {
    type Data = Bytes;
    type Error = hyper::Error;

    fn poll_frame(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, hyper::Error>>> {
        let Some((body, _)) = &mut self.unfinished else { return Poll::Ready(None) };
        let frame = Pin::new(&mut *body).poll_frame(cx);
        let is_at_length = body.is_end_stream();
        self.polled = None;
        let frame = ready!(frame);
        if let Some((_, returned)) =
            self.unfinished.take_if(|_| is_at_length || !matches!(frame, Some(Ok(_))))
            && matches!(frame, Some(Err(_)))
        {
            let _ = returned.send(None);
        }
        Poll::Ready(frame)
    }

    fn is_end_stream(&self) -> bool {
        self.unfinished.is_none()
    }

    fn size_hint(&self) -> SizeHint {
        self.unfinished.as_ref().map_or(SizeHint::with_exact(0), |(body, _)| body.size_hint())
    }
}

impl Drop for TrackedBody {
    fn drop(&mut self) {
        if let Some((body, returned)) = self.unfinished.take() {
            // The connection may have closed.
            let _ = returned.send(Some(body));
        }
    }
}

#[cfg(test)]
#[path = "request_body_test.rs"]
mod tests;
