//! BindSession: another broker makes its connection run as one of its HTTP clients.
//!
//! The request is Tidemark's own, and no listener advertises it. It is an Envelope (key 58) with the client's
//! principal and address. Its data has a marker in the place of an API key, then the receiver's incarnation
//! ID and the name of the client's listener.
//!
//! The sender needs ClusterAction, but every client has that if there is no authorizer. So the request must
//! also arrive on the inter-broker listener, and name the incarnation ID of the receiver's registration. That
//! ID is random, and only the metadata log shows it. A binding lasts until the connection ends.

use super::common::{Outcome, RequestContext, RequestError, decode, encode};
use super::connection_state::ConnectionState;
use super::parsed_request::Origin;
use crate::cluster::forwarding::envelope;
use crate::context::Context;
use crate::support::principal::Principal;
use bytes::Bytes;
use model::Uuid;
use protocol::ErrorCode;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use std::net::IpAddr;
use std::sync::Arc;

/// The start of the envelope's data. No API has a negative key.
const MARKER: [u8; 2] = (-34i16).to_be_bytes();

/// The content of the request.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Binding {
    /// The incarnation ID of the broker that receives the request.
    pub incarnation: Uuid,
    /// The client's principal.
    pub principal: Principal,
    /// The client's address.
    pub address: IpAddr,
    /// The client's listener, whose endpoints the responses name.
    pub listener: String,
}

impl Binding {
    pub fn encode(&self) -> EnvelopeRequest {
        let data = [&MARKER[..], &self.incarnation.0, self.listener.as_bytes()].concat();
        envelope(data.into(), &self.principal, self.address)
    }

    fn decode(request: &EnvelopeRequest) -> Option<Binding> {
        let (incarnation, listener) = request.request_data.strip_prefix(&MARKER)?.split_first_chunk()?;
        let address = &request.client_host_address[..];
        let v4 = <[u8; 4]>::try_from(address).map(IpAddr::from);
        Some(Binding {
            incarnation: Uuid(*incarnation),
            principal: Principal::decode(request.request_principal.clone()?)?,
            address: v4.or(<[u8; 16]>::try_from(address).map(IpAddr::from)).ok()?,
            listener: str::from_utf8(listener).ok()?.to_owned(),
        })
    }

    /// Whether the sender has shown that it is a broker.
    fn is_from_broker(&self, is_inter_broker_listener: bool, registered: Option<Uuid>) -> bool {
        // One operation on whole numbers, so that its time does not depend on the bytes that match.
        let differences = |own: Uuid| u128::from_ne_bytes(own.0) ^ u128::from_ne_bytes(self.incarnation.0);
        is_inter_broker_listener && registered.is_some_and(|own| differences(own) == 0)
    }
}

/// Whether the body of an Envelope request is this request.
pub(super) fn is_in(version: i16, body: &Bytes) -> bool {
    version == 0
        && decode::<EnvelopeRequest>(body.clone(), 0).is_ok_and(|it| it.request_data.starts_with(&MARKER))
}

pub(super) async fn handle(
    context: &Arc<Context>,
    connection: &mut ConnectionState,
    request_ctx: RequestContext,
    body: Bytes,
) -> Result<Outcome, RequestError> {
    let bound = origin(context, &request_ctx, &decode(body, request_ctx.version)?)
        .and_then(|origin| connection.bind(origin).then_some(()).ok_or(ErrorCode::InvalidRequest));
    let response =
        EnvelopeResponse { response_data: None, error_code: bound.err().map_or(0, |code| code as i16) };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

/// The client that the request names.
fn origin(
    context: &Context,
    request_ctx: &RequestContext,
    request: &EnvelopeRequest,
) -> Result<Origin, ErrorCode> {
    let (settings, binding) = (&context.settings, Binding::decode(request).ok_or(ErrorCode::InvalidRequest)?);
    let registered = context.image().broker(settings.node_id).map(|broker| broker.incarnation);
    if !binding
        .is_from_broker(request_ctx.listener_name(context) == settings.inter_broker_listener, registered)
    {
        return Err(ErrorCode::ClusterAuthorizationFailed);
    }
    let listener = settings.listeners.iter().position(|listener| listener.name == binding.listener);
    Ok(Origin {
        principal: binding.principal,
        peer: binding.address,
        listener_type: request_ctx.listener_type,
        listener: listener.ok_or(ErrorCode::ListenerNotFound)?,
    })
}

#[cfg(test)]
#[path = "bind_session_test.rs"]
mod tests;
