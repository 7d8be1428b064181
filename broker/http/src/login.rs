//! Ends a request with its login.
//!
//! A [`Login`] ends when its credentials would be rejected, for example when a token expires. These checks
//! apply to every route, so no route has to remember them:
//!
//! | what | after the end |
//! |---|---|
//! | the request body (`body`) | reading fails with 401 |
//! | Kafka connections (`session_runtime`) | no request is sent; earlier ones still get their responses |
//! | shared producers (`rest::producers`) | no record is submitted; earlier ones still get their outcomes |
//! | the registry (`session`) | requests fail |
//! | the handler ([`respond_during`]) | a read gets 401; a change has [`CHANGE_TIME_MAX`] to report its result |
//! | a streamed response ([`respond_during`]) | the transfer fails, unless the route sets [`AtLoginEnd`] |

use crate::error::ApiError;
use crate::node::{BoxFuture, Node};
use axum::body::Body;
use axum::extract::Request;
use axum::http::header::CONNECTION;
use axum::http::{HeaderValue, StatusCode};
use axum::response::{IntoResponse, Response};
use bytes::Bytes;
use hyper::body::{Body as _, Frame};
use model::time::Duration;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use sync::Locked;

/// The interval at which a request that is waiting checks its login.
const CHECK_INTERVAL: Duration = Duration::from_secs(1);
/// The time for which the handler of a GET or HEAD continues after it could have seen the end of its login.
const READ_TIME_MAX: Duration = Duration::from_secs(2);
/// The same for other methods. It exceeds the delivery timeout, so every submitted record has an outcome.
const CHANGE_TIME_MAX: Duration = Duration::from_secs(35);

const ENDED: &str = "the login has ended: its token has expired, or its credentials are no longer valid";

/// Whether the credentials of a request are still valid. The default never ends.
#[derive(Clone, Default)]
pub struct Login(Option<Arc<dyn Fn() -> bool + Send + Sync>>);

impl Login {
    /// A login that lasts while `is_valid` returns true. The function must be cheap: each record calls it.
    pub fn new(is_valid: impl Fn() -> bool + Send + Sync + 'static) -> Login {
        Login(Some(Arc::new(is_valid)))
    }

    /// Whether the login has not ended.
    pub fn is_valid(&self) -> bool {
        self.0.as_ref().is_none_or(|is_valid| is_valid())
    }

    /// A login that ends with the first of the two.
    pub fn and(self, other: Login) -> Login {
        match self.may_end() {
            true => Login::new(move || self.is_valid() && other.is_valid()),
            false => other,
        }
    }

    /// Whether anything can end the login.
    pub fn may_end(&self) -> bool {
        self.0.is_some()
    }

    pub(crate) fn check(&self) -> Result<(), ApiError> {
        if self.is_valid() { Ok(()) } else { Err(ended_error()) }
    }

    /// Completes within [`CHECK_INTERVAL`] of the end.
    pub(crate) async fn ended(&self, node: &dyn Node) {
        if self.0.is_none() {
            return std::future::pending().await;
        }
        while self.is_valid() {
            node.sleep_until(node.now() + CHECK_INTERVAL).await;
        }
    }
}

/// The error of a request whose login has ended.
pub(crate) fn ended_error() -> ApiError {
    ApiError::new(StatusCode::UNAUTHORIZED, ENDED)
}

/// Holds the latest of several logins.
#[derive(Clone)]
pub(crate) struct LatestLogin(Arc<Locked<Login>>);

impl LatestLogin {
    pub fn new(first: Login) -> LatestLogin {
        LatestLogin(Arc::new(Locked::new(first)))
    }

    pub fn set(&self, login: Login) {
        self.0.with(|latest| *latest = login);
    }

    /// A login that is valid whenever the latest one is.
    pub fn as_login(&self) -> Login {
        let latest = self.0.clone();
        Login::new(move || latest.with(|latest| latest.clone()).is_valid())
    }
}

/// An extension of a response that replaces the default at the end of its login.
#[derive(Clone)]
pub(crate) enum AtLoginEnd {
    /// The body ends with this chunk, which must make clear that the body is incomplete.
    Send(Bytes),
    /// The response is sent in full. It must contain only what the request read or wrote before the end.
    Finish,
}

/// Runs the `handler` of a request, and ends it and its response with the `login`.
pub(crate) async fn respond_during<F: Future<Output = Response>>(
    node: &Arc<dyn Node>,
    login: Login,
    request: Request,
    handler: impl FnOnce(Request) -> F,
) -> Response {
    let is_read = request.method().is_safe();
    let timeout = async {
        login.ended(&**node).await;
        node.sleep_until(node.now() + if is_read { READ_TIME_MAX } else { CHANGE_TIME_MAX }).await;
    };
    let mut response = tokio::select! { biased;
        response = handler(request) => response,
        () = timeout => return rejection(is_read),
    };
    let last_chunk = match response.extensions_mut().remove() {
        Some(AtLoginEnd::Finish) => return response,
        Some(AtLoginEnd::Send(chunk)) => Some(chunk),
        None => None,
    };
    // A part of the result may be missing, because the handler has lost its access.
    if is_read && !login.is_valid() {
        return rejection(is_read);
    }
    if login.0.is_none() || response.body().size_hint().exact().is_some() {
        return response;
    }
    let (node, watched) = (node.clone(), login.clone());
    let ended = Box::pin(async move { watched.ended(&*node).await });
    response.map(|body| Body::new(LoginBody { body: Some(body), login, ended, last_chunk }))
}

fn rejection(is_read: bool) -> Response {
    let mut error = ended_error();
    if !is_read {
        error.message.push_str("; the request may have taken effect");
    }
    ([(CONNECTION, HeaderValue::from_static("close"))], error).into_response()
}

/// A streamed body that ends with its login.
struct LoginBody {
    /// `None` after the end. Dropping the body stops the task that writes it.
    body: Option<Body>,
    login: Login,
    ended: BoxFuture<'static, ()>,
    last_chunk: Option<Bytes>,
}

impl hyper::body::Body for LoginBody {
    type Data = Bytes;
    type Error = axum::Error;

    fn poll_frame(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
    ) -> Poll<Option<Result<Frame<Bytes>, axum::Error>>> {
        let LoginBody { body: remaining, login, ended, last_chunk } = self.get_mut();
        let Some(body) = remaining else { return Poll::Ready(None) };
        match Pin::new(body).poll_frame(cx) {
            Poll::Ready(None) => return Poll::Ready(None),
            Poll::Ready(frame) if login.is_valid() => return Poll::Ready(frame),
            Poll::Pending if ended.as_mut().poll(cx).is_pending() => return Poll::Pending,
            Poll::Ready(_) | Poll::Pending => *remaining = None,
        }
        Poll::Ready(Some(last_chunk.take().map(Frame::data).ok_or_else(|| axum::Error::new(ended_error()))))
    }
}

#[cfg(test)]
#[path = "login_test.rs"]
mod tests;
