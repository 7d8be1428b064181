//! Creation, renewal and expiry of delegation tokens (KIP-48).
//!
//! Clients name a token by its HMAC. The server, which has the key, translates that to the token's id. All
//! times are milliseconds of the wall clock.

use crate::decision::{ApiError, Decision, Reason};
use crate::image::ClusterImage;
use crate::image::credentials::token_record;
use model::security::{DelegationToken, KafkaPrincipal};
use records::metadata::{MetadataRecord, RemoveDelegationTokenRecord};

/// Maximum number of tokens in a cluster. The search for an HMAC computes that of each token.
const TOKENS_MAX: usize = 20_000;
/// Maximum number of tokens that one principal has requested, so that it cannot use up [`TOKENS_MAX`].
const TOKENS_PER_REQUESTER_MAX: usize = 5_000;
/// Maximum size of a token's owner, requester and renewers together.
const PRINCIPAL_BYTES_MAX: usize = 4096;

/// A request for a new token.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct NewToken {
    /// A random id.
    pub id: String,
    /// The principal as which the token logs in.
    pub owner: KafkaPrincipal,
    /// The principal that sent the request.
    pub requester: KafkaPrincipal,
    /// The other principals that may renew or expire the token.
    pub renewers: Vec<KafkaPrincipal>,
    /// The time after which the token cannot be renewed.
    pub lifetime_ms: i64,
    /// The time after which the token expires unless it is renewed.
    pub period_ms: i64,
}

/// A request that changes when a token expires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenExpiry {
    /// The token's id.
    pub id: String,
    /// The principal that sent the request.
    pub requester: KafkaPrincipal,
    /// The time from now until the token expires. A negative time removes the token.
    pub period_ms: i64,
}

pub(crate) fn create(
    image: &ClusterImage,
    request: NewToken,
    now_ms: i64,
) -> Result<Decision<DelegationToken>, ApiError> {
    let NewToken { id, owner, requester, renewers, lifetime_ms, period_ms } = request;
    if image.delegation_token(&id).is_some() {
        return Err(ApiError::new(Reason::Unexpected, "The random token id is in use."));
    }
    let bytes: usize =
        renewers.iter().chain([&owner, &requester]).map(|principal| principal.as_str().len()).sum();
    let requested = image.delegation_tokens().filter(|token| token.requester == requester).count();
    for (count, limit, what) in [
        (bytes, PRINCIPAL_BYTES_MAX, "bytes of principals in a token"),
        (requested + 1, TOKENS_PER_REQUESTER_MAX, "tokens for one requester"),
        (image.tokens.len() + 1, TOKENS_MAX, "tokens in the cluster"),
    ] {
        if count > limit {
            return Err(ApiError::new(Reason::PolicyViolation, format!("The limit is {limit} {what}.")));
        }
    }
    let expires_ms_max = now_ms.saturating_add(lifetime_ms);
    let expires_ms = now_ms.saturating_add(period_ms).min(expires_ms_max);
    let token =
        DelegationToken { id, owner, requester, renewers, issued_ms: now_ms, expires_ms, expires_ms_max };
    Ok(Decision::atomic(vec![token_record(&token).into()], token))
}

/// Renews a token. It differs from [`expire`] in one error: an expired token is reported as such to every
/// requester.
pub(crate) fn renew(
    image: &ClusterImage,
    request: &TokenExpiry,
    now_ms: i64,
) -> Result<Decision<i64>, ApiError> {
    check_unexpired(find(image, &request.id)?, now_ms)?;
    expire(image, request, now_ms)
}

/// Sets a token's expiry time, and replies with it.
pub(crate) fn expire(
    image: &ClusterImage,
    request: &TokenExpiry,
    now_ms: i64,
) -> Result<Decision<i64>, ApiError> {
    let token = find(image, &request.id)?;
    if token.owner != request.requester && !token.renewers.contains(&request.requester) {
        return Err(ApiError::new(Reason::TokenOwnerMismatch, "The requester is neither owner nor renewer."));
    }
    if request.period_ms < 0 {
        return Ok(Decision::atomic(vec![removal(token)], now_ms));
    }
    check_unexpired(token, now_ms)?;
    let expires_ms = now_ms.saturating_add(request.period_ms).min(token.expires_ms_max);
    let record = token_record(&DelegationToken { expires_ms, ..token.clone() });
    Ok(Decision::atomic(vec![record.into()], expires_ms))
}

/// Removes the expired tokens, and replies with their number.
pub(crate) fn remove_expired(image: &ClusterImage, now_ms: i64) -> Decision<usize> {
    let expired = image.delegation_tokens().filter(|token| has_expired(token, now_ms));
    let records: Vec<_> = expired.map(removal).collect();
    let removed = records.len();
    Decision::prefixes(records, removed)
}

fn find<'a>(image: &'a ClusterImage, id: &str) -> Result<&'a DelegationToken, ApiError> {
    image.delegation_token(id).ok_or_else(|| ApiError::new(Reason::TokenNotFound, "There is no such token."))
}

fn has_expired(token: &DelegationToken, now_ms: i64) -> bool {
    token.expires_ms.min(token.expires_ms_max) < now_ms
}

fn check_unexpired(token: &DelegationToken, now_ms: i64) -> Result<(), ApiError> {
    match has_expired(token, now_ms) {
        true => Err(ApiError::new(Reason::TokenExpired, "The token has expired.")),
        false => Ok(()),
    }
}

pub(super) fn removal(token: &DelegationToken) -> MetadataRecord {
    RemoveDelegationTokenRecord { token_id: token.id.clone() }.into()
}

#[cfg(test)]
#[path = "tokens_test.rs"]
mod tests;
