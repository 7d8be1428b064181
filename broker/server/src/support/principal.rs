//! The identity on whose behalf a request runs, and its encoding in an Envelope request (KIP-590).

use bytes::Bytes;
use model::security::KafkaPrincipal;
use records::codec::{Reader, Writer};
use std::borrow::Cow;
use std::sync::Arc;

/// Maximum bytes of a principal's type and of its name: the limit of a string in an envelope.
const FIELD_BYTES_MAX: usize = i16::MAX as usize;

const ANONYMOUS: &str = "User:ANONYMOUS";
const ANONYMOUS_NAME: &str = "ANONYMOUS";

/// The principal of a request. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Principal {
    /// `User:ANONYMOUS`, the principal of a client that is not authenticated.
    Anonymous,
    /// A client that this node or the forwarding broker has authenticated.
    Authenticated(Arc<AuthenticatedPrincipal>),
}

/// The fields of Kafka's `DefaultPrincipalData`.
#[derive(Debug, PartialEq, Eq)]
pub struct AuthenticatedPrincipal {
    principal: KafkaPrincipal,
    token_authenticated: bool,
}

impl Principal {
    /// The principal of a login. After a login with a delegation token, `principal` is the token's owner.
    /// Returns `None` if the name is too long to be forwarded, in which case the login must fail.
    pub fn new(principal: KafkaPrincipal, token_authenticated: bool) -> Option<Principal> {
        if principal.principal_type().len().max(principal.name().len()) > FIELD_BYTES_MAX {
            return None;
        }
        Some(match principal.as_str() == ANONYMOUS && !token_authenticated {
            true => Principal::Anonymous,
            false => {
                Principal::Authenticated(Arc::new(AuthenticatedPrincipal { principal, token_authenticated }))
            }
        })
    }

    /// The principal that ACLs, `super.users` and delegation tokens refer to.
    pub fn as_kafka(&self) -> Cow<'_, KafkaPrincipal> {
        match self {
            Principal::Anonymous => Cow::Owned(KafkaPrincipal::user(ANONYMOUS_NAME)),
            Principal::Authenticated(user) => Cow::Borrowed(&user.principal),
        }
    }

    /// `type:name`, without an allocation.
    pub fn as_str(&self) -> &str {
        match self {
            Principal::Anonymous => ANONYMOUS,
            Principal::Authenticated(user) => user.principal.as_str(),
        }
    }

    /// The name by which user quotas refer to the principal. Kafka percent-encodes both this name and that of
    /// the quota's entity before it compares them, which gives the same result.
    pub fn name(&self) -> &str {
        match self {
            Principal::Anonymous => ANONYMOUS_NAME,
            Principal::Authenticated(user) => user.principal.name(),
        }
    }

    /// Whether the client logged in with a delegation token.
    pub fn is_token_authenticated(&self) -> bool {
        matches!(self, Principal::Authenticated(user) if user.token_authenticated)
    }

    /// Serializes the principal as Kafka's default principal builder does: version 0 of
    /// `DefaultPrincipalData`.
    pub fn encode(&self) -> Bytes {
        let mut writer = Writer::new();
        writer.i16(0);
        for text in [self.as_kafka().principal_type(), self.name()] {
            let fits = writer.string_length(Some(text.len()), true);
            assert!(fits, "`Principal::new` limits the length");
            writer.raw(text.as_bytes());
        }
        writer.bool(self.is_token_authenticated());
        // No tagged fields.
        writer.uvarint(0);
        writer.into_bytes()
    }

    /// Parses what [`Principal::encode`] or Kafka wrote. Returns `None` for any other format, such as that of
    /// a custom principal builder.
    pub fn decode(bytes: Bytes) -> Option<Principal> {
        let mut reader = Reader::new(bytes);
        if reader.i16().ok()? != 0 {
            return None;
        }
        let (principal_type, name) = (reader.string(true).ok()?, reader.string(true).ok()?);
        let token_authenticated = reader.bool().ok()?;
        reader.skip_tagged_fields().ok()?;
        Principal::new(KafkaPrincipal::new(&principal_type, &name), token_authenticated)
    }
}

#[cfg(test)]
#[path = "principal_test.rs"]
mod tests;
