//! Envelope (key 58) on a broker listener: a registry request from another broker.
//!
//! The sender needs ClusterAction, which every client has if there is no authorizer. So, as for
//! `bind_session`, the request must also arrive on the inter-broker listener and name this broker's
//! incarnation ID. Nothing is parsed before that. The ACLs of subjects then apply to the principal and the
//! address in the envelope. Any other envelope closes the connection, as in Kafka.

use super::leader;
use super::routing::check_enabled;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, decode, encode};
use crate::handlers::parsed_request::Request;
use crate::registry::{Caller, Failure, PeerRequest, PeerResponse, Query, TopicView};
use crate::support::principal::Principal;
use model::Uuid;
use model::security::AclOperation;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ApiKey, ErrorCode};
use std::net::IpAddr;
use std::sync::Arc;

pub(in crate::handlers) fn apply(context: &Arc<Context>, request: Request) -> Result<Outcome, RequestError> {
    let Request { context: request_ctx, body, .. } = request;
    let envelope = (request_ctx.version == 0).then(|| decode::<EnvelopeRequest>(body, 0).ok()).flatten();
    let opened = envelope.as_ref().and_then(|envelope| Some((envelope, PeerRequest::split(envelope)?)));
    let (envelope, (incarnation, json)) = opened.ok_or(RequestError::UnsupportedApi(ApiKey::Envelope))?;
    let respond =
        |response: EnvelopeResponse| Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())));
    let caller = match check_sender(context, &request_ctx, incarnation).and_then(|()| caller(envelope)) {
        Ok(caller) => caller,
        Err(code) => return respond(EnvelopeResponse { response_data: None, error_code: code as i16 }),
    };
    if json.is_empty() {
        return respond(PeerResponse::View(TopicView::of(&context.image())).envelope());
    }
    let query = match check_enabled(context).and_then(|()| Query::decode(json)) {
        Ok(query) => query,
        Err(error) => return respond(PeerResponse::Query(Err(Failure::Final(error))).envelope()),
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = PeerResponse::Query(leader::serve(&context, caller.as_ref(), query).await);
        encode(&request_ctx, &response.envelope(), Vec::new())
    })))
}

/// Checks that the sender is a broker of this cluster.
pub(in crate::handlers) fn check_sender(
    context: &Context,
    request_ctx: &RequestContext,
    incarnation: Uuid,
) -> Result<(), ErrorCode> {
    if request_ctx.listener_name(context) != context.settings.inter_broker_listener
        || !request_ctx.access().authorize_cluster(AclOperation::ClusterAction)
    {
        return Err(ErrorCode::ClusterAuthorizationFailed);
    }
    // One operation on whole numbers, so that its time does not depend on the bytes that match.
    let is_named = |own: Uuid| u128::from_ne_bytes(own.0) ^ u128::from_ne_bytes(incarnation.0) == 0;
    match context.image().broker(context.settings.node_id) {
        Some(me) if is_named(me.incarnation) => Ok(()),
        _ => Err(ErrorCode::StaleBrokerEpoch),
    }
}

/// The client in the envelope, or `None` for the sender's own request.
pub(in crate::handlers) fn caller(envelope: &EnvelopeRequest) -> Result<Option<Caller>, ErrorCode> {
    let Some(principal) = envelope.request_principal.clone() else { return Ok(None) };
    let bytes = &envelope.client_host_address[..];
    let address =
        <[u8; 4]>::try_from(bytes).map(IpAddr::from).or(<[u8; 16]>::try_from(bytes).map(IpAddr::from));
    let (principal, address) =
        Principal::decode(principal).zip(address.ok()).ok_or(ErrorCode::InvalidRequest)?;
    Ok(Some(Caller { principal, address }))
}
