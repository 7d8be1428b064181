//! Envelope (key 58) on a broker listener: a registry request from another broker.
//!
//! The sender needs ClusterAction. The ACLs of subjects then apply to the principal and the address in the
//! envelope. Any other envelope closes the connection, as in Kafka.

use super::leader;
use crate::context::Context;
use crate::handlers::common::{Outcome, RequestError, decode, encode};
use crate::handlers::parsed_request::Request;
use crate::registry::{Caller, PeerRequest, PeerResponse, TopicView};
use crate::support::principal::Principal;
use model::security::AclOperation;
use protocol::messages::envelope::{EnvelopeRequest, EnvelopeResponse};
use protocol::{ApiKey, ErrorCode};
use std::net::IpAddr;
use std::sync::Arc;

pub(in crate::handlers) fn apply(context: &Arc<Context>, request: Request) -> Result<Outcome, RequestError> {
    let Request { context: request_ctx, body, .. } = request;
    let envelope = (request_ctx.version == 0).then(|| decode::<EnvelopeRequest>(body, 0).ok()).flatten();
    let envelope =
        envelope.filter(PeerRequest::is_in).ok_or(RequestError::UnsupportedApi(ApiKey::Envelope))?;
    let opened = match request_ctx.access().authorize_cluster(AclOperation::ClusterAction) {
        true => open(&envelope).ok_or(ErrorCode::InvalidRequest),
        false => Err(ErrorCode::ClusterAuthorizationFailed),
    };
    let context = context.clone();
    Ok(Outcome::Delayed(Box::pin(async move {
        let response = match opened {
            Ok((_, PeerRequest::View)) => PeerResponse::View(TopicView::of(&context.image())).envelope(),
            Ok((caller, PeerRequest::Query(query))) => {
                PeerResponse::Query(leader::serve(&context, caller.as_ref(), query).await).envelope()
            }
            Err(code) => EnvelopeResponse { response_data: None, error_code: code as i16 },
        };
        encode(&request_ctx, &response, Vec::new())
    })))
}

fn open(envelope: &EnvelopeRequest) -> Option<(Option<Caller>, PeerRequest)> {
    let request = PeerRequest::decode(envelope)?;
    let Some(principal) = envelope.request_principal.clone() else { return Some((None, request)) };
    let bytes = &envelope.client_host_address[..];
    let address =
        <[u8; 4]>::try_from(bytes).map(IpAddr::from).or(<[u8; 16]>::try_from(bytes).map(IpAddr::from));
    Some((Some(Caller { principal: Principal::decode(principal)?, address: address.ok()? }), request))
}
