//! Validates JSON Web Tokens (RFC 7519) that an identity provider has signed (RFC 7515).
//!
//! The jsonwebtoken crate rejects a JWKS key with base64 padding, which Kafka accepts, so it is not used.

mod keys;

pub use keys::{Jwks, JwksError};

use crate::encoding::from_base64_url;
use crate::failure::shortened;
use serde_json::{Map, Value};

/// The longest token.
const TOKEN_BYTES_MAX: usize = 64 << 10;

/// Why a token is invalid. The texts in it come from the token, and `Display` escapes them.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum JwtError {
    /// The token is not a signed JWT.
    #[error("{0}")]
    Malformed(&'static str),
    /// The token has no signature, or uses a shared secret or an unknown algorithm.
    #[error("the signature algorithm {0:?} is not accepted")]
    Algorithm(String),
    /// The JWKS has no key with the token's `kid`. The provider may have added it since the last refresh.
    #[error("the JWKS has no key with the id {0:?}")]
    UnknownKey(String),
    /// No key of the JWKS verifies the signature.
    #[error("the signature is wrong")]
    Signature,
    /// The claim with this name is missing or has the wrong type.
    #[error("the claim {0:?} is missing or invalid")]
    Claim(String),
    /// The token has this issuer instead of the expected one.
    #[error("the issuer {0:?} is not sasl.oauthbearer.expected.issuer")]
    Issuer(String),
    /// The token is not meant for this cluster.
    #[error("none of its audiences is in sasl.oauthbearer.expected.audience")]
    Audience,
    /// The time `exp` has passed.
    #[error("it has expired")]
    Expired,
    /// The time `nbf` has not come.
    #[error("it is not valid yet")]
    NotYetValid,
}

/// What a valid token grants.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ValidJwt {
    /// The user's name.
    pub subject: String,
    /// The end of a session with this token: `exp`, in milliseconds since the Unix epoch. It is in the past
    /// if only the clock skew admits the token.
    pub expires_ms: i64,
}

/// The claims that a listener requires.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct JwtRules {
    /// `sasl.oauthbearer.expected.issuer`. `None` admits any `iss`, or none.
    pub issuer: Option<String>,
    /// `sasl.oauthbearer.expected.audience`. A token must name one of them. `None` admits any `aud`, or none.
    pub audiences: Option<Vec<String>>,
    /// `sasl.oauthbearer.sub.claim.name`.
    pub subject_claim: String,
    /// `sasl.oauthbearer.clock.skew.seconds`, in milliseconds.
    pub clock_skew_ms: i64,
}

impl JwtRules {
    /// Checks a token's signature and then its claims. `now_ms` counts from the Unix epoch.
    pub fn validate(&self, token: &str, jwks: &Jwks, now_ms: i64) -> Result<ValidJwt, JwtError> {
        let claims = json_object(verified_payload(token, jwks)?);
        let claims = claims.ok_or(JwtError::Malformed("its payload is not a JSON object"))?;
        self.check_claims(&claims, now_ms)
    }

    fn check_claims(&self, claims: &Map<String, Value>, now_ms: i64) -> Result<ValidJwt, JwtError> {
        let invalid = |name: &str| JwtError::Claim(name.to_owned());
        let text = |name: &str| {
            let text = claims.get(name).and_then(Value::as_str).map(str::trim);
            text.filter(|text| !text.is_empty()).ok_or_else(|| invalid(name))
        };
        // The conversion from a float saturates.
        let time_ms = |name: &str| {
            let seconds = claims.get(name).and_then(Value::as_f64);
            seconds.map(|seconds| (seconds * 1000.0) as i64).ok_or_else(|| invalid(name))
        };

        if let Some(expected) = &self.issuer {
            let issuer = claims.get("iss").and_then(Value::as_str).ok_or_else(|| invalid("iss"))?;
            if issuer != expected {
                return Err(JwtError::Issuer(shortened(issuer)));
            }
        }
        if let Some(expected) = &self.audiences {
            let audiences = match claims.get("aud").ok_or_else(|| invalid("aud"))? {
                Value::Array(audiences) => &audiences[..],
                audience => std::slice::from_ref(audience),
            };
            if !audiences.iter().any(|audience| expected.iter().any(|expected| audience == expected)) {
                return Err(JwtError::Audience);
            }
        }
        let expires_ms = time_ms("exp")?;
        if expires_ms.saturating_add(self.clock_skew_ms) <= now_ms {
            return Err(JwtError::Expired);
        }
        if claims.contains_key("nbf") && now_ms.saturating_add(self.clock_skew_ms) < time_ms("nbf")? {
            return Err(JwtError::NotYetValid);
        }
        Ok(ValidJwt { subject: text(&self.subject_claim)?.to_owned(), expires_ms })
    }
}

/// Verifies the signature, and returns the payload in base 64. Keys and URLs in the header are ignored.
fn verified_payload<'a>(token: &'a str, jwks: &Jwks) -> Result<&'a str, JwtError> {
    if token.len() > TOKEN_BYTES_MAX {
        return Err(JwtError::Malformed("it is longer than 64 KiB"));
    }
    let [header, payload, signature] = token.splitn(4, '.').collect::<Vec<_>>()[..] else {
        return Err(JwtError::Malformed("it does not have the three parts of a signed JWT"));
    };
    let signed = &token[..header.len() + 1 + payload.len()];
    let header = json_object(header).ok_or(JwtError::Malformed("its header is not a JSON object"))?;
    if header.contains_key("crit") {
        return Err(JwtError::Malformed("its header requires an extension"));
    }
    let algorithm =
        header.get("alg").and_then(Value::as_str).ok_or(JwtError::Malformed("it has no algorithm"))?;
    let key_id =
        header.get("kid").map(|id| id.as_str().ok_or(JwtError::Malformed("its key id is not a string")));
    let signature = from_base64_url(signature).ok_or(JwtError::Malformed("its signature is not base 64"))?;
    jwks.verify(algorithm, key_id.transpose()?, signed.as_bytes(), &signature)?;
    Ok(payload)
}

fn json_object(encoded: &str) -> Option<Map<String, Value>> {
    serde_json::from_slice(&from_base64_url(encoded)?).ok()
}

#[cfg(test)]
#[path = "jwt_test.rs"]
mod tests;

#[cfg(test)]
#[path = "jwt_prop.rs"]
mod props;
