//! DescribeDelegationToken and DescribeUserScramCredentials (keys 41 and 50) on a controller listener.
//!
//! Kafka's controllers advertise both APIs, but have no handler for them, so every client gets
//! UNKNOWN_SERVER_ERROR. Tidemark responds in the same way. Only brokers describe tokens and credentials.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, encode};
use protocol::ErrorCode;
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse,
};
use protocol::messages::describe_user_scram_credentials::{
    DescribeUserScramCredentialsRequest, DescribeUserScramCredentialsResponse,
    DescribeUserScramCredentialsResult,
};
use std::sync::Arc;

const ERROR_CODE: i16 = ErrorCode::UnknownServerError as i16;

pub(crate) fn describe_tokens(
    _: &Arc<Context>,
    request_ctx: RequestContext,
    _: DescribeDelegationTokenRequest,
) -> Result<Outcome, RequestError> {
    let response = DescribeDelegationTokenResponse { error_code: ERROR_CODE, ..Default::default() };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}

pub(crate) fn describe_credentials(
    _: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeUserScramCredentialsRequest,
) -> Result<Outcome, RequestError> {
    let users = request.users.unwrap_or_default();
    check_entry_count(users.iter().map(|_| 0))?;
    let result = DescribeUserScramCredentialsResult {
        error_code: ERROR_CODE,
        error_message: None,
        ..Default::default()
    };
    let response = DescribeUserScramCredentialsResponse {
        error_code: ERROR_CODE,
        error_message: None,
        results: vec![result; users.len()],
        ..Default::default()
    };
    Ok(Outcome::Ready(encode(&request_ctx, &response, Vec::new())))
}
