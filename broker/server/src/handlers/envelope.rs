//! Envelope (key 58): a request that a broker passes on to the active controller, in the name of its client (KIP-590).
//!
//! * The controller serves every request that a Tidemark or Kafka broker forwards, if it offers that API. Any other
//!   request, an envelope included, gets UNKNOWN_SERVER_ERROR. A request that cannot be parsed gets INVALID_REQUEST.
//! * A node that is not the active controller answers NOT_CONTROLLER, and the broker asks another one.
//! * The controller has no authorizer, so it accepts any principal, and an envelope without one.

use super::forward::is_forwarded;
use super::{Answer, Asked, LENGTH_LEN, Later, Outcome, Side, controller, encode, parse};
use crate::context::Context;
use bytes::{Bytes, BytesMut};
use model::Instant;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ApiKey, ErrorCode};
use std::sync::Arc;

pub(super) async fn apply(
    context: &Arc<Context>,
    asked: Asked,
    request: EnvelopeRequest,
) -> Result<Outcome, String> {
    let response = match open(context.clone(), asked.arrived, request.request_data).await {
        Ok(answer) => EnvelopeResponse { response_data: Some(answer), error_code: 0 },
        Err(code) => EnvelopeResponse { response_data: None, error_code: code as i16 },
    };
    Ok(Outcome::Ready(encode(&asked, &response, Vec::new())))
}

/// Serves the request that is in the envelope. Boxed: what the controller serves includes envelopes.
fn open(context: Arc<Context>, arrived: Instant, request: Bytes) -> Later<Result<Bytes, ErrorCode>> {
    Box::pin(async move {
        if context.metadata.leadership().leader != Some(context.settings.node_id) {
            return Err(ErrorCode::NotController);
        }
        let parsed = parse(request).map_err(|_| ErrorCode::InvalidRequest)?;
        let offered = Side::Controller.offers().iter().find(|range| range.key as i16 == parsed.api);
        let api = ApiKey::from_key(parsed.api).filter(|api| is_forwardable(*api));
        let api = api.ok_or(ErrorCode::UnknownServerError)?;
        if !offered.is_some_and(|range| range.accepts(parsed.version)) {
            return Err(ErrorCode::UnsupportedVersion);
        }
        let served = controller(&context, api, parsed, arrived).await;
        let answered = match served.map_err(|_| ErrorCode::InvalidRequest)? {
            Outcome::Ready(answered) => answered,
            Outcome::Later(answered) => answered.await,
            Outcome::Silent(_) => return Err(ErrorCode::UnknownServerError),
        };
        let Answer { parts, not_controller, .. } = answered.map_err(|_| ErrorCode::UnknownServerError)?;
        if not_controller {
            return Err(ErrorCode::NotController);
        }
        Ok(without_length(&parts))
    })
}

/// Whether a broker may forward requests of `api`. Kafka's brokers forward more than Tidemark's do.
fn is_forwardable(api: ApiKey) -> bool {
    is_forwarded(api) || matches!(api, ApiKey::ListPartitionReassignments | ApiKey::AllocateProducerIds)
}

/// A frame without its length, in one piece.
fn without_length(parts: &[Bytes]) -> Bytes {
    let mut frame = BytesMut::with_capacity(parts.iter().map(Bytes::len).sum());
    parts.iter().for_each(|part| frame.extend_from_slice(part));
    frame.freeze().slice(LENGTH_LEN..)
}
