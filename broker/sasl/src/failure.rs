//! Why a login failed: one text for the client, and the real cause for the audit log.

use crate::JwtError;
use model::security::SaslMechanism;

/// The most characters of a client's text that a [`Failure`] or a [`JwtError`] keeps.
const QUOTED_CHARS_MAX: usize = 256;

/// The error of RFC 7628 with which the server rejects a bearer token.
pub(crate) const INVALID_TOKEN: &str = r#"{"status":"invalid_token"}"#;

/// The cause of a failed login. It is for the audit log: the client must not learn it.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Cause {
    /// The message does not follow the mechanism's grammar.
    #[error("invalid SASL message: {0}")]
    Malformed(&'static str),
    /// A PLAIN message has this many fields instead of three. Counting stops at four.
    #[error("invalid SASL message: it has {0} fields instead of 3")]
    FieldCount(usize),
    /// A PLAIN message has no user name.
    #[error("the user name is empty")]
    EmptyUser,
    /// A PLAIN message has no password.
    #[error("the password is empty")]
    EmptyPassword,
    /// The user has no credential for the mechanism.
    #[error("unknown user")]
    UnknownUser,
    /// The password, or the proof of it, is wrong.
    #[error("wrong password")]
    WrongPassword,
    /// The client asked to act as another user.
    #[error("the authorization id differs from the user name")]
    AuthorizationId,
    /// The final SCRAM message does not repeat the server's nonce.
    #[error("the nonce of the final SCRAM message is wrong")]
    WrongNonce,
    /// The stored credential has fewer iterations than Kafka allows.
    #[error("the stored credential has too few iterations")]
    WeakCredential,
    /// No delegation token has this id, or tokens are disabled.
    #[error("unknown delegation token")]
    UnknownDelegationToken,
    /// The delegation token has expired.
    #[error("the delegation token has expired")]
    ExpiredDelegationToken,
    /// The bearer token is invalid.
    #[error("invalid bearer token: {0}")]
    BearerToken(JwtError),
}

/// A failed login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// The mechanism of the exchange.
    pub mechanism: SaslMechanism,
    /// The cause, for the audit log.
    pub cause: Cause,
    /// The user name or token id that the client claimed, cut to 256 characters. It is not escaped.
    pub user: Option<String>,
}

impl Failure {
    pub(crate) fn new(mechanism: SaslMechanism, cause: Cause, user: Option<&str>) -> Failure {
        Failure { mechanism, cause, user: user.filter(|user| !user.is_empty()).map(shortened) }
    }

    /// Kafka's error message for the client. It does not reveal whether the user exists.
    pub fn client_message(&self, reauthenticating: bool) -> String {
        let reason = match (&self.cause, self.mechanism) {
            (Cause::FieldCount(count), _) => {
                return format!("Invalid SASL/PLAIN response: expected 3 tokens, got {count}");
            }
            (Cause::BearerToken(_), _) => return INVALID_TOKEN.to_owned(),
            (Cause::EmptyUser, _) => "username not specified",
            (Cause::EmptyPassword, _) => "password not specified",
            (Cause::AuthorizationId, _) => {
                "Client requested an authorization id that is different from username"
            }
            (_, SaslMechanism::Plain) => "Invalid username or password",
            (_, mechanism) => {
                let phase = if reauthenticating { "re-authentication" } else { "authentication" };
                return format!(
                    "Authentication failed during {phase} due to invalid credentials with SASL mechanism \
                     {mechanism}"
                );
            }
        };
        format!("Authentication failed: {reason}")
    }
}

/// The start of a text that came from the other side of a connection.
pub(crate) fn shortened(text: &str) -> String {
    text.chars().take(QUOTED_CHARS_MAX).collect()
}
