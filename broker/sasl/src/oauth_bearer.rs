//! The OAUTHBEARER mechanism (RFC 7628). Like Kafka's default validator, the server ignores extensions.

use crate::{Cause, Credentials, Failure, Login, gs2};
use model::security::{SaslMechanism, Secret};

/// Ends each key-value pair. Alone, it is the client's acknowledgement of an error.
pub(crate) const SEPARATOR: &str = "\x01";

/// The client's first message.
pub(crate) fn message(token: &Secret) -> String {
    format!("{}{SEPARATOR}auth=Bearer {}{SEPARATOR}{SEPARATOR}", gs2::HEADER, token.expose())
}

/// Verifies the client's first message.
pub(crate) fn authenticate(
    message: &str,
    credentials: &dyn Credentials,
    now_ms: i64,
) -> Result<Login, Failure> {
    let failure = |cause, user| Failure::new(SaslMechanism::OAuthBearer, cause, user);
    let (authorization_id, pairs) = gs2::split_header(message).map_err(|cause| failure(cause, None))?;
    let claimed = authorization_id.as_deref();
    let token = bearer_token(pairs).map_err(|problem| failure(Cause::Malformed(problem), claimed))?;
    let jwt = credentials
        .validate_bearer_token(token, now_ms)
        .map_err(|error| failure(Cause::BearerToken(error), claimed))?;
    if claimed.is_some_and(|claimed| claimed != jwt.subject) {
        return Err(Failure::new(SaslMechanism::OAuthBearer, Cause::AuthorizationId, Some(&jwt.subject)));
    }
    Ok(Login { user: jwt.subject, token: None, expires_ms: Some(jwt.expires_ms) })
}

/// Finds the token in the key-value pairs.
fn bearer_token(pairs: &str) -> Result<&str, &'static str> {
    let pairs = pairs.strip_prefix(SEPARATOR).and_then(|pairs| pairs.strip_suffix("\x01\x01"));
    let mut auth = None;
    for pair in pairs.ok_or("a separator is missing")?.split(SEPARATOR) {
        let (key, value) = pair.split_once('=').ok_or("a key has no value")?;
        if !consists_of(key, |byte| byte.is_ascii_alphabetic())
            || !consists_of(value, |byte| byte.is_ascii_graphic() || b" \t\r\n".contains(&byte))
        {
            return Err("a key or a value has an invalid character");
        }
        if key == "auth" && auth.replace(value).is_some() {
            return Err("it has two tokens");
        }
    }
    let (scheme, token) = auth.and_then(|auth| auth.split_once(' ')).ok_or("it has no token")?;
    let token = token.trim_start_matches(' ');
    if !scheme.eq_ignore_ascii_case("bearer") {
        return Err("the scheme is not Bearer");
    }
    if !consists_of(token.trim_end_matches('='), |byte| {
        byte.is_ascii_alphanumeric() || b"-._~+/".contains(&byte)
    }) {
        return Err("the token has an invalid character");
    }
    Ok(token)
}

fn consists_of(text: &str, allowed: impl Fn(u8) -> bool) -> bool {
    !text.is_empty() && text.bytes().all(allowed)
}

#[cfg(test)]
#[path = "oauth_bearer_test.rs"]
mod tests;
