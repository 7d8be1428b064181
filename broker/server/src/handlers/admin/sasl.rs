//! SaslHandshake (key 17) and SaslAuthenticate (key 36) outside a login: on a listener without SASL, or in a
//! session that cannot re-authenticate now. As in Kafka, both get ILLEGAL_SASL_STATE.
//!
//! `network/login` responds to the requests of a login.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, encode};
use protocol::ErrorCode;
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use std::sync::Arc;

pub(crate) fn handshake(
    _: &Arc<Context>,
    request_ctx: RequestContext,
    _: SaslHandshakeRequest,
) -> Result<Outcome, RequestError> {
    let response =
        SaslHandshakeResponse { error_code: ErrorCode::IllegalSaslState as i16, mechanisms: Vec::new() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) fn authenticate(
    _: &Arc<Context>,
    request_ctx: RequestContext,
    _: SaslAuthenticateRequest,
) -> Result<Outcome, RequestError> {
    let response = SaslAuthenticateResponse {
        error_code: ErrorCode::IllegalSaslState as i16,
        error_message: Some("SaslAuthenticate request received after successful authentication".to_owned()),
        ..SaslAuthenticateResponse::default()
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}
