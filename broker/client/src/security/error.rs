//! Errors of the security settings, the TLS handshake and the login.

use crate::error::ConnectError;
use protocol::ErrorCode;

/// The security settings are invalid, or a file that they name cannot be used. The message has no secrets.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct SecurityConfigError(pub(crate) String);

/// A failed login or certificate check. An immediate retry would fail in the same way.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct AuthenticationError(pub(crate) String);

impl AuthenticationError {
    /// The error code under which the clients report the failure. Kafka has no code for TLS failures, so they
    /// have the same one as a failed login.
    pub fn code(&self) -> ErrorCode {
        ErrorCode::SaslAuthenticationFailed
    }

    /// Adds this cause to the message of a failed call. It takes the place of the code's own text, which
    /// would blame SASL for a rejected certificate.
    pub fn explain(&self, message: &str) -> String {
        let generic = format!("{:?}: {}", self.code(), self.code().description());
        let message = message.replace(&generic, &self.0).replace(generic.trim_end_matches('.'), &self.0);
        if message.contains(&self.0) { message } else { format!("{message}; {self}") }
    }
}

/// A connection with TLS or SASL could not be opened.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OpenError {
    /// The TCP connection failed, or the deadline passed.
    #[error(transparent)]
    Connect(#[from] ConnectError),
    /// The connection was lost during the handshake or the login, or the OAuth server was unavailable. A
    /// retry may succeed.
    #[error("{0}")]
    Interrupted(String),
    /// One side rejected the other's certificate or credentials.
    #[error(transparent)]
    Rejected(AuthenticationError),
}

impl OpenError {
    pub(crate) fn rejected(why: impl ToString) -> OpenError {
        OpenError::Rejected(AuthenticationError(why.to_string()))
    }
}

#[cfg(test)]
#[path = "error_test.rs"]
mod tests;
