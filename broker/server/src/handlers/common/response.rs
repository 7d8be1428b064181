//! The result of a handler, and the encoding of responses.

use super::RequestError;
use super::request::RequestContext;
use crate::context::Context;
use crate::handlers::common::client_quota::Bill;
use crate::handlers::common::throttle_time;
use bytes::Bytes;
use protocol::Frame;
use protocol::Response;
use runtime::Event;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use sync::Lease;

/// Bytes of a frame's length prefix.
pub(crate) const LENGTH_LEN: usize = 4;

/// An encoded response, with the events and resources that belong to it.
pub struct Answer {
    /// The frame, including its length prefix.
    pub parts: Vec<Bytes>,
    /// The events to record when the response is sent.
    pub events: Vec<Event>,
    /// Whether the request failed only because this node is not the active controller. The forwarding broker
    /// then retries.
    pub not_controller: bool,
    /// The memory that the response holds until it is written.
    pub holds: Option<Lease>,
    /// The request's thread time, if the client has a request quota.
    pub bill: Option<Box<Bill>>,
}

/// A response, or an error that closes the connection.
pub type Answered = Result<Answer, RequestError>;

/// A boxed future.
pub type Later<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// The result of applying a request.
pub enum Outcome {
    /// The response is ready.
    Ready(Answered),
    /// The response must be awaited.
    Later(Later<Answered>),
    /// There is no response (acks=0), but the request keeps its queue position and memory until it completes.
    Silent(Later<()>),
}

/// Encodes the response to a request.
pub fn encode<T: Response>(asked: &RequestContext, response: &T, events: Vec<Event>) -> Answered {
    let mut parts = Frame::response(asked.correlation, asked.version, response)?;
    if !asked.throttle.is_zero() && throttle_time::is_first::<T>(asked.version) {
        throttle_time::tell(&mut parts, T::KEY, asked.version, asked.throttle);
    }
    Ok(Answer { parts, events, not_controller: false, holds: None, bill: None })
}

/// Encodes a controller's response. `not_controller` is true if the request must be retried on another
/// controller.
pub fn encode_of_controller<T: Response>(
    asked: &RequestContext,
    response: &T,
    not_controller: bool,
) -> Answered {
    Ok(Answer { not_controller, ..encode(asked, response, Vec::new())? })
}

/// Defers building a response until the connection is ready to send it, so a queued response uses no more
/// memory than its request.
pub fn when_leaving<T: Response>(
    context: &Arc<Context>,
    asked: RequestContext,
    respond: impl FnOnce(&Context) -> T + Send + 'static,
) -> Outcome {
    let context = context.clone();
    Outcome::Later(Box::pin(async move { encode(&asked, &respond(&context), Vec::new()) }))
}
