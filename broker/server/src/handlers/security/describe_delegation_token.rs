//! DescribeDelegationToken (key 41): lists tokens, with the HMACs that log in as their owners.
//!
//! A client sees the tokens of which it is the owner, the requester or a renewer. It sees another token if it
//! has Describe on that token, or DescribeTokens on its owner.

use crate::context::Context;
use crate::handlers::common::{Outcome, RequestContext, RequestError, check_entry_count, respond_lazily};
use crate::quotas::throttle_ms;
use model::CollectByInsert;
use model::security::{AclOperation, DelegationToken, KafkaPrincipal, ResourceType, Secret};
use protocol::ErrorCode;
use protocol::messages::describe_delegation_token::{
    DescribeDelegationTokenRequest, DescribeDelegationTokenResponse, DescribedDelegationToken,
    DescribedDelegationTokenRenewer,
};
use sasl::scram::token_hmac;
use std::collections::BTreeSet;
use std::sync::Arc;

/// The first version whose response names the requester.
const REQUESTER_VERSION: i16 = 3;

pub(crate) fn apply(
    context: &Arc<Context>,
    request_ctx: RequestContext,
    request: DescribeDelegationTokenRequest,
) -> Result<Outcome, RequestError> {
    let access = request_ctx.access();
    check_entry_count(request.owners.iter().flatten().map(|_| 0))?;
    let (client, version) = (request_ctx.principal.clone(), request_ctx.version);
    let (is_allowed, throttle_time_ms) =
        (request_ctx.may_use_token_apis(), throttle_ms(request_ctx.throttle));
    Ok(respond_lazily(context, request_ctx, move |context| {
        let response = |error: ErrorCode, tokens| DescribeDelegationTokenResponse {
            error_code: error as i16,
            tokens,
            throttle_time_ms,
        };
        if !is_allowed {
            return response(ErrorCode::DelegationTokenRequestNotAllowed, Vec::new());
        }
        let Ok(key) = context.metadata.token_key() else {
            return response(ErrorCode::DelegationTokenAuthDisabled, Vec::new());
        };
        let owners: Option<BTreeSet<_>> = request.owners.map(|owners| {
            owners
                .iter()
                .map(|it| KafkaPrincipal::new(&it.principal_type, &it.principal_name))
                .collect_by_insert()
        });
        let is_requested = |token: &&DelegationToken| {
            owners.as_ref().is_none_or(|owners| principals(token).any(|it| owners.contains(it)))
        };
        let is_visible = |token: &&DelegationToken| {
            principals(token).any(|it| it.as_str() == client.as_str())
                || access.allows(AclOperation::Describe, ResourceType::DelegationToken, &token.id)
                || access.allows(AclOperation::DescribeTokens, ResourceType::User, token.owner.as_str())
        };
        let image = context.image();
        let tokens = image.delegation_tokens().filter(is_requested).filter(is_visible);
        response(ErrorCode::None, tokens.map(|token| describe(token, key, version)).collect())
    }))
}

fn principals(token: &DelegationToken) -> impl Iterator<Item = &KafkaPrincipal> {
    [&token.owner, &token.requester].into_iter().chain(&token.renewers)
}

fn describe(token: &DelegationToken, key: &Secret, version: i16) -> DescribedDelegationToken {
    let requester = (version >= REQUESTER_VERSION).then_some(&token.requester);
    let renewers = token.renewers.iter().map(|renewer| DescribedDelegationTokenRenewer {
        principal_type: renewer.principal_type().to_owned(),
        principal_name: renewer.name().to_owned(),
    });
    DescribedDelegationToken {
        principal_type: token.owner.principal_type().to_owned(),
        principal_name: token.owner.name().to_owned(),
        token_requester_principal_type: requester.map_or("", KafkaPrincipal::principal_type).to_owned(),
        token_requester_principal_name: requester.map_or("", KafkaPrincipal::name).to_owned(),
        issue_timestamp: token.issued_ms,
        expiry_timestamp: token.expires_ms,
        max_timestamp: token.expires_ms_max,
        token_id: token.id.clone(),
        hmac: token_hmac(key, &token.id).expose().clone().into(),
        renewers: renewers.collect(),
    }
}
