//! The result of a handler, and the encoding of responses.

use super::RequestError;
use super::request::RequestContext;
use crate::context::Context;
use crate::handlers::common::client_quota::RequestCharge;
use crate::handlers::common::throttle_time;
use bytes::Bytes;
use protocol::{ErrorCounts, Frame, Response};
use runtime::Event;
use shard::file_records::FileRecords;
use std::future::Future;
use std::pin::Pin;
use std::sync::Arc;
use sync::Lease;

/// Bytes of a frame's length prefix.
pub(crate) const LENGTH_LEN: usize = 4;

/// An encoded response, with the events and resources that belong to it.
pub struct EncodedResponse {
    /// The frame, including its length prefix.
    pub parts: Vec<Bytes>,
    /// The records that take the place of the empty parts, in order.
    pub files: Vec<FileRecords>,
    /// The events to record when the response is sent.
    pub events: Vec<Event>,
    /// The errors in the frame, for metrics. The active controller counts those of a forwarded request.
    pub errors: ErrorCounts,
    /// Whether the request failed only because this node is not the active controller. The forwarding broker
    /// then retries.
    pub not_controller: bool,
    /// The memory that the response holds until it is written.
    pub lease: Option<Lease>,
    /// The request's thread time, if the client has a request quota.
    pub charge: Option<Box<RequestCharge>>,
}

/// A response, or an error that closes the connection.
pub type ResponseResult = Result<EncodedResponse, RequestError>;

/// A boxed future.
pub type BoxFuture<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// The result of applying a request.
pub enum Outcome {
    /// The response is ready.
    Ready(ResponseResult),
    /// The response must be awaited.
    Delayed(BoxFuture<ResponseResult>),
    /// There is no response (acks=0), but the request keeps its queue position and memory until it completes.
    NoResponse(BoxFuture<()>),
}

/// Encodes the response to a request.
pub fn encode<T: Response>(request_ctx: &RequestContext, response: &T, events: Vec<Event>) -> ResponseResult {
    let (mut parts, errors) =
        Frame::response_with_errors(request_ctx.correlation_id, request_ctx.version, response)?;
    if !request_ctx.throttle.is_zero() && throttle_time::is_first_field::<T>(request_ctx.version) {
        throttle_time::raise_throttle_time(&mut parts, T::KEY, request_ctx.version, request_ctx.throttle);
    }
    Ok(EncodedResponse {
        parts,
        files: Vec::new(),
        events,
        errors,
        not_controller: false,
        lease: None,
        charge: None,
    })
}

/// Encodes a controller's response. `not_controller` is true if the request must be retried on another
/// controller.
pub fn encode_controller_response<T: Response>(
    request_ctx: &RequestContext,
    response: &T,
    not_controller: bool,
) -> ResponseResult {
    Ok(EncodedResponse { not_controller, ..encode(request_ctx, response, Vec::new())? })
}

/// Defers building a response until the connection is ready to send it, so a queued response uses no more
/// memory than its request.
pub fn respond_lazily<T: Response>(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    respond: impl FnOnce(&Context) -> T + Send + 'static,
) -> Outcome {
    let context = context.clone();
    Outcome::Delayed(Box::pin(async move { encode(&request_ctx, &respond(&context), Vec::new()) }))
}
