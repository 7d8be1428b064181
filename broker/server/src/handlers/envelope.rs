//! Envelope (key 58): a client's request that a broker forwards to the active controller (KIP-590).
//!
//! * The controller serves every request that a Tidemark or Kafka broker forwards, if it supports that API.
//!   Any other request, an envelope included, gets UNKNOWN_SERVER_ERROR. A request that cannot be parsed gets
//!   INVALID_REQUEST.
//! * A node that is not the active controller returns NOT_CONTROLLER, and the broker tries another one.
//! * The broker needs ClusterAction. ACLs and mutation quotas then apply to the principal and the address in
//!   the envelope. With an authorizer, an invalid principal gets PRINCIPAL_DESERIALIZATION_FAILURE and an
//!   invalid address INVALID_REQUEST. Without one, they stand for an anonymous client on the broker's host.

use super::common::response::LENGTH_LEN;
use super::common::{EncodedResponse, ListenerType, Outcome, RequestContext, RequestError, encode};
use super::parsed_request::{Origin, parse};
use super::{api_table, serve_on_controller};
use crate::context::Context;
use crate::support::principal::Principal;
use bytes::{Bytes, BytesMut};
use model::Instant;
use protocol::ErrorCode;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use std::net::IpAddr;
use std::sync::Arc;

pub(super) async fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: EnvelopeRequest,
) -> Result<Outcome, RequestError> {
    let served = match origin(request_ctx.peer, &request, request_ctx.access().is_enforced()) {
        Ok(origin) => open(context, origin, request_ctx.arrived, request.request_data).await,
        Err(code) => Err(code),
    };
    let response = match served {
        Ok(frame) => EnvelopeResponse { response_data: Some(frame), error_code: 0 },
        Err(code) => EnvelopeResponse { response_data: None, error_code: code as i16 },
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

/// The client that sent the request to the forwarding broker.
fn origin(broker: IpAddr, request: &EnvelopeRequest, has_authorizer: bool) -> Result<Origin, ErrorCode> {
    let principal = request.request_principal.clone().and_then(Principal::decode);
    let address = &request.client_host_address[..];
    let peer =
        <[u8; 4]>::try_from(address).map(IpAddr::from).or(<[u8; 16]>::try_from(address).map(IpAddr::from));
    if has_authorizer {
        principal.as_ref().ok_or(ErrorCode::PrincipalDeserializationFailure)?;
        peer.map_err(|_| ErrorCode::InvalidRequest)?;
    }
    Ok(Origin {
        principal: principal.unwrap_or(Principal::Anonymous),
        peer: peer.unwrap_or(broker),
        listener_type: ListenerType::Controller,
        listener: 0,
    })
}

/// Serves the request inside the envelope.
async fn open(
    context: &Arc<Context>,
    origin: Origin,
    arrived: Instant,
    request: Bytes,
) -> Result<Bytes, ErrorCode> {
    if context.metadata.leadership().leader != Some(context.settings.node_id) {
        return Err(ErrorCode::NotController);
    }
    let parsed = parse(request).map_err(|_| ErrorCode::InvalidRequest)?;
    let offered =
        ListenerType::Controller.supported_apis().iter().find(|range| range.key as i16 == parsed.api);
    let api = api_table::find(parsed.api).filter(|api| api.forwardable);
    let api = api.ok_or(ErrorCode::UnknownServerError)?;
    if !offered.is_some_and(|range| range.accepts(parsed.version)) {
        return Err(ErrorCode::UnsupportedVersion);
    }
    let access = origin.access(context, api.key);
    let served = serve_on_controller(context, api, parsed.into_request(origin, access, arrived)).await;
    let response_result = match served.map_err(|_| ErrorCode::InvalidRequest)? {
        Outcome::Ready(response_result) => response_result,
        Outcome::Delayed(response_result) => response_result.await,
        Outcome::NoResponse(_) => return Err(ErrorCode::UnknownServerError),
    };
    let EncodedResponse { parts, errors, not_controller, .. } =
        response_result.map_err(|_| ErrorCode::UnknownServerError)?;
    if not_controller {
        return Err(ErrorCode::NotController);
    }
    context.diagnostics.errors.count(api.key as i16, &errors);
    Ok(without_length(&parts))
}

/// Joins the parts of a frame and removes its length prefix.
fn without_length(parts: &[Bytes]) -> Bytes {
    let mut frame = BytesMut::with_capacity(parts.iter().map(Bytes::len).sum());
    parts.iter().for_each(|part| frame.extend_from_slice(part));
    frame.freeze().slice(LENGTH_LEN..)
}

#[cfg(test)]
#[path = "envelope_test.rs"]
mod tests;
