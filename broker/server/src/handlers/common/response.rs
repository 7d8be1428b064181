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

/// Bytes of a frame's length.
pub(crate) const LENGTH_LEN: usize = 4;

/// Bytes for the socket, and the facts that they make true.
pub struct Answer {
    /// The frame, length included.
    pub parts: Vec<Bytes>,
    /// What happens by their leaving.
    pub events: Vec<Event>,
    /// It only says that another node has to be asked: whoever passed the request on asks there.
    pub not_controller: bool,
    /// Memory that it takes until it has left.
    pub holds: Option<Lease>,
    /// What it has taken of threads, where its client's use of them is limited.
    pub bill: Option<Box<Bill>>,
}

/// An answer, or why there can be none: then the connection ends.
pub type Answered = Result<Answer, RequestError>;

/// A boxed wait.
pub type Later<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// A request that has taken effect.
pub enum Outcome {
    /// Its answer is known.
    Ready(Answered),
    /// Its answer has to be waited for.
    Later(Later<Answered>),
    /// It wants no answer (acks=0), but keeps its place and its memory until it is done.
    Silent(Later<()>),
}

/// Encodes an answer to `asked`.
pub fn encode<T: Response>(asked: &RequestContext, response: &T, events: Vec<Event>) -> Answered {
    let mut parts = Frame::response(asked.correlation, asked.version, response)?;
    if !asked.throttle.is_zero() && throttle_time::is_first::<T>(asked.version) {
        throttle_time::tell(&mut parts, T::KEY, asked.version, asked.throttle);
    }
    Ok(Answer { parts, events, not_controller: false, holds: None, bill: None })
}

/// Encodes an answer of the controller. `not_controller`: it says that another one has to be asked.
pub fn encode_of_controller<T: Response>(
    asked: &RequestContext,
    response: &T,
    not_controller: bool,
) -> Answered {
    Ok(Answer { not_controller, ..encode(asked, response, Vec::new())? })
}

/// An answer that is made when it is about to leave: one that waits behind others costs what its question does.
pub fn when_leaving<T: Response>(
    context: &Arc<Context>,
    asked: RequestContext,
    respond: impl FnOnce(&Context) -> T + Send + 'static,
) -> Outcome {
    let context = context.clone();
    Outcome::Later(Box::pin(async move { encode(&asked, &respond(&context), Vec::new()) }))
}
