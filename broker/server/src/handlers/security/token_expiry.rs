//! RenewDelegationToken and ExpireDelegationToken (keys 39 and 40): change when a token expires, through the
//! controller. They need no ACL: the client must be the token's owner or one of its renewers.

use crate::handlers::common::{Outcome, RequestContext, RequestError, encode_controller_response};
use controller::ApiError;
use kraft::{Handle, error_codes};
use protocol::ErrorCode;
use protocol::messages::expire_delegation_token::{
    ExpireDelegationTokenRequest, ExpireDelegationTokenResponse,
};
use protocol::messages::renew_delegation_token::{RenewDelegationTokenRequest, RenewDelegationTokenResponse};

pub(crate) async fn renew(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: RenewDelegationTokenRequest,
) -> Result<Outcome, RequestError> {
    let requester = request_ctx.principal.as_kafka().into_owned();
    let change = metadata.renew_token(&request.hmac, requester, request.renew_period_ms);
    let (error, expiry_timestamp_ms) = if_allowed(&request_ctx, change).await;
    let response =
        RenewDelegationTokenResponse { error_code: error as i16, expiry_timestamp_ms, ..Default::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, error == ErrorCode::NotController)))
}

pub(crate) async fn expire(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: ExpireDelegationTokenRequest,
) -> Result<Outcome, RequestError> {
    let requester = request_ctx.principal.as_kafka().into_owned();
    let change = metadata.expire_token(&request.hmac, requester, request.expiry_time_period_ms);
    let (error, expiry_timestamp_ms) = if_allowed(&request_ctx, change).await;
    let response =
        ExpireDelegationTokenResponse { error_code: error as i16, expiry_timestamp_ms, ..Default::default() };
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, error == ErrorCode::NotController)))
}

/// Runs `change` if the client may use tokens. Returns the error and the expiry time, with Kafka's values for
/// the time after an error.
async fn if_allowed(
    request_ctx: &RequestContext,
    change: impl Future<Output = Result<i64, ApiError>>,
) -> (ErrorCode, i64) {
    if !request_ctx.may_use_token_apis() {
        return (ErrorCode::DelegationTokenRequestNotAllowed, -1);
    }
    match change.await {
        Ok(expires_ms) => (ErrorCode::None, expires_ms),
        Err(error) => (error_codes::controller(error.reason), 0),
    }
}
