//! CreateDelegationToken (key 38): issues a token, through the controller (KIP-48).
//!
//! * An anonymous client, and one that has logged in with a token, gets DELEGATION_TOKEN_REQUEST_NOT_ALLOWED.
//! * A token for another owner needs CreateTokens on that user (KIP-373).

use crate::handlers::common::{
    Outcome, RequestContext, RequestError, check_entry_count, encode_controller_response,
};
use kraft::{Handle, error_codes};
use model::security::{AclOperation, KafkaPrincipal, ResourceType};
use protocol::ErrorCode;
use protocol::messages::create_delegation_token::{
    CreateDelegationTokenRequest, CreateDelegationTokenResponse,
};
use tracing::debug;

/// The first version whose response names the requester.
const REQUESTER_VERSION: i16 = 3;

pub(crate) async fn apply(
    metadata: &Handle,
    request_ctx: RequestContext,
    request: CreateDelegationTokenRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.renewers.iter().map(|_| 0))?;
    let requester = &request_ctx.principal.as_kafka().into_owned();
    let owner = match request.owner_principal_name.as_deref() {
        None | Some("") => requester.clone(),
        Some(name) => KafkaPrincipal::new(request.owner_principal_type.as_deref().unwrap_or_default(), name),
    };
    let renewers: Vec<_> = request
        .renewers
        .iter()
        .map(|it| KafkaPrincipal::new(&it.principal_type, &it.principal_name))
        .collect();
    let mut response = CreateDelegationTokenResponse {
        principal_type: owner.principal_type().to_owned(),
        principal_name: owner.name().to_owned(),
        ..Default::default()
    };
    if request_ctx.version >= REQUESTER_VERSION {
        response.token_requester_principal_type = requester.principal_type().to_owned();
        response.token_requester_principal_name = requester.name().to_owned();
    }
    let rejection = if !request_ctx.may_use_token_apis() {
        Some(ErrorCode::DelegationTokenRequestNotAllowed)
    } else if owner != *requester
        && !access.authorize(AclOperation::CreateTokens, ResourceType::User, owner.as_str())
    {
        Some(ErrorCode::DelegationTokenAuthorizationFailed)
    } else if owner.principal_type().is_empty()
        || renewers.iter().any(|it| it.principal_type() != KafkaPrincipal::USER)
    {
        Some(ErrorCode::InvalidPrincipalType)
    } else {
        None
    };
    if let Some(code) = rejection {
        response.error_code = code as i16;
        (response.issue_timestamp_ms, response.expiry_timestamp_ms, response.max_timestamp_ms) = (-1, -1, -1);
        return Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, false)));
    }
    let created = metadata.create_token(owner, requester.clone(), renewers, request.max_lifetime_ms).await;
    let not_controller = error_codes::is_not_controller(&created);
    match created {
        Ok((token, hmac)) => {
            response.issue_timestamp_ms = token.issued_ms;
            response.expiry_timestamp_ms = token.expires_ms;
            response.max_timestamp_ms = token.expires_ms_max;
            response.token_id = token.id;
            response.hmac = hmac.expose().clone().into();
        }
        Err(error) => {
            // The response has no field for the message, which names the limit. Any user can cause this line
            // at any rate, so it is no warning.
            if error.reason == controller::Reason::PolicyViolation {
                debug!(requester = ?requester.as_str(), "rejected a new delegation token: {}", error.message);
            }
            response.error_code = error_codes::controller(error.reason) as i16;
        }
    }
    Ok(Outcome::Ready(encode_controller_response(&request_ctx, &response, not_controller)))
}
