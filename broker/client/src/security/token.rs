//! The token for an OAUTHBEARER login: read from a file, or requested with the client credentials grant
//! (RFC 6749, section 4.4; KIP-768).

use super::{Lookup, OpenError, SecurityConfigError, setting};
use crate::environment::ClientRuntime;
use crate::http::{HttpEndpoint, HttpError};
use base64::Engine;
use base64::engine::general_purpose::{STANDARD, URL_SAFE_NO_PAD};
use model::security::Secret;
use model::time::{Duration, Instant};
use serde_json::Value;
use sync::Snapshot;

const URL: &str = "sasl.oauthbearer.token.endpoint.url";
/// Maximum size of a token file, and of the OAuth server's response.
const TOKEN_BYTES_MAX: usize = 256 << 10;
/// Timeout of one request to the OAuth server.
const REQUEST_TIMEOUT: Duration = Duration::from_secs(10);
/// Maximum time for which a token is reused.
const LIFETIME_MAX: Duration = Duration::from_secs(24 * 60 * 60);
/// The share of its lifetime after which a token is replaced. It is below the share of a session after which
/// a connection logs in again, so that the new session gets a new token.
const REFRESH_PERCENT: u32 = 70;

/// Where tokens come from.
pub(super) enum TokenSource {
    /// The file is read at every login, because another process replaces it.
    File(String),
    Server(Box<OAuthServer>),
}

pub(super) struct OAuthServer {
    endpoint: HttpEndpoint,
    authorization: Secret,
    form: String,
    /// Concurrent logins may each request and publish a token. Any of those tokens will do.
    cached: Snapshot<Option<Token>>,
}

struct Token {
    value: Secret,
    refresh_at: Instant,
    expires_at: Instant,
}

impl TokenSource {
    /// `options` are those of the JAAS entry. As in Kafka, its `ssl.*` options apply to the OAuth server.
    pub(super) async fn load(
        runtime: &ClientRuntime,
        lookup: &Lookup<'_>,
        options: &Lookup<'_>,
    ) -> Result<TokenSource, SecurityConfigError> {
        let missing = |name: &str| SecurityConfigError(format!("sasl.mechanism=OAUTHBEARER needs {name}"));
        let url = setting(lookup, URL).ok_or_else(|| missing(URL))?;
        if let Some(path) = url.strip_prefix("file:") {
            return Ok(TokenSource::File(path.strip_prefix("//").unwrap_or(path).to_owned()));
        }
        // The Java client's property, librdkafka's property, and the JAAS option.
        let first = |java: &str, librdkafka: &str, option: &str| {
            setting(lookup, java).or_else(|| setting(lookup, librdkafka)).or_else(|| setting(options, option))
        };
        let required =
            |java, librdkafka, option| first(java, librdkafka, option).ok_or_else(|| missing(java));
        let id = required(
            "sasl.oauthbearer.client.credentials.client.id",
            "sasl.oauthbearer.client.id",
            "clientId",
        )?;
        let secret = required(
            "sasl.oauthbearer.client.credentials.client.secret",
            "sasl.oauthbearer.client.secret",
            "clientSecret",
        )?;
        let encodes = setting(lookup, "sasl.oauthbearer.header.urlencode")
            .is_some_and(|it| it.eq_ignore_ascii_case("true"));
        let pair = match encodes {
            true => format!("{}:{}", form_encode(&id), form_encode(&secret)),
            false => format!("{id}:{secret}"),
        };
        let mut form = "grant_type=client_credentials".to_owned();
        if let Some(scope) = setting(lookup, "sasl.oauthbearer.scope").or_else(|| setting(options, "scope")) {
            form += &format!("&scope={}", form_encode(&scope));
        }
        let authorities = setting(lookup, "https.ca.location");
        let ssl = |name: &str| match (&authorities, name) {
            (Some(path), "ssl.truststore.location") => Some(path.clone()),
            (Some(_), "ssl.truststore.type") => Some("PEM".to_owned()),
            _ if name.starts_with("tidemark.") => lookup(name),
            _ => options(name),
        };
        let endpoint = HttpEndpoint::load(runtime, &url, &ssl).await;
        Ok(TokenSource::Server(Box::new(OAuthServer {
            endpoint: endpoint
                .map_err(|error| SecurityConfigError(format!("{URL}: {}", error.for_oauth())))?,
            authorization: Secret::new(format!("Basic {}", STANDARD.encode(pair))),
            form,
            cached: Snapshot::default(),
        })))
    }

    /// The token for a login that starts now.
    pub(super) async fn token(&self, runtime: &ClientRuntime) -> Result<Secret, OpenError> {
        match self {
            TokenSource::Server(server) => server.token(runtime).await,
            TokenSource::File(path) => {
                let read = runtime.read_file(path, TOKEN_BYTES_MAX).await;
                let failed =
                    |error| OpenError::rejected(format!("cannot read the OAuth token in {path}: {error}"));
                Ok(Secret::new(String::from_utf8_lossy(&read.map_err(failed)?).trim().to_owned()))
            }
        }
    }

    /// Discards the cached token after a broker has rejected it.
    pub(super) fn discard(&self) {
        if let TokenSource::Server(server) = self {
            server.cached.publish(None);
        }
    }
}

impl OAuthServer {
    async fn token(&self, runtime: &ClientRuntime) -> Result<Secret, OpenError> {
        let cached = self.cached.load();
        if let Some(token) = cached.as_ref().as_ref().filter(|token| runtime.now() < token.refresh_at) {
            return Ok(token.value.clone());
        }
        match (self.request(runtime).await, &*cached) {
            (Ok(token), _) => {
                let value = token.value.clone();
                self.cached.publish(Some(token));
                Ok(value)
            }
            (Err(_), Some(token)) if runtime.now() < token.expires_at => Ok(token.value.clone()),
            (Err(error), _) => Err(error),
        }
    }

    async fn request(&self, runtime: &ClientRuntime) -> Result<Token, OpenError> {
        let sent_at = runtime.now();
        let deadline = sent_at + REQUEST_TIMEOUT;
        let message =
            |why: &dyn std::fmt::Display| format!("cannot get an OAuth token from {}: {why}", self.endpoint);
        let body = self
            .endpoint
            .post_form(runtime, &self.authorization, &self.form, TOKEN_BYTES_MAX, deadline)
            .await;
        let body = body.map_err(|error| match error {
            HttpError::Failed(_)
            | HttpError::TimedOut
            | HttpError::Status { status: 408 | 429 | 500.., .. } => OpenError::Interrupted(message(&error)),
            _ => OpenError::rejected(message(&error.for_oauth())),
        })?;
        let response: Value = serde_json::from_slice(&body).unwrap_or_default();
        let Some(value) = response["access_token"].as_str().or(response["id_token"].as_str()) else {
            return Err(OpenError::rejected(message(&"the response has no access_token")));
        };
        // A token with no known lifetime is used once.
        let stated = response["expires_in"].as_u64().map(Duration::from_secs);
        let lifetime = stated.into_iter().chain(jwt_lifetime(value, runtime.wall_ms())).min();
        let lifetime = lifetime.unwrap_or_default().min(LIFETIME_MAX);
        Ok(Token {
            value: Secret::new(value.to_owned()),
            refresh_at: sent_at + lifetime * REFRESH_PERCENT / 100,
            expires_at: sent_at + lifetime,
        })
    }
}

/// The time until the `exp` claim, if the token is a JWT. The broker verifies the token, not the client.
fn jwt_lifetime(token: &str, wall_ms: i64) -> Option<Duration> {
    let claims: Value =
        serde_json::from_slice(&URL_SAFE_NO_PAD.decode(token.split('.').nth(1)?).ok()?).ok()?;
    let left_ms = claims["exp"].as_i64()?.saturating_mul(1_000).saturating_sub(wall_ms);
    Some(Duration::from_millis(left_ms.max(0).unsigned_abs()))
}

/// Encodes a value of an `application/x-www-form-urlencoded` form.
fn form_encode(text: &str) -> String {
    let encode = |byte: u8| match byte {
        b' ' => "+".to_owned(),
        _ if byte.is_ascii_alphanumeric() || b"*-._".contains(&byte) => char::from(byte).to_string(),
        _ => format!("%{byte:02X}"),
    };
    text.bytes().map(encode).collect()
}

#[cfg(test)]
#[path = "token_test.rs"]
mod tests;
