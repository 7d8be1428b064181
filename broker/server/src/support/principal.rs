//! The identity on whose behalf a request runs, and its encoding in an Envelope request (KIP-590).

use bytes::Bytes;
use records::codec::{DecodeError, Reader, Writer};
use std::sync::Arc;

const USER: &str = "User";
const ANONYMOUS: &str = "ANONYMOUS";

/// Kafka's `KafkaPrincipal`. Cheap to clone.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Principal {
    /// `User:ANONYMOUS`, the principal of a client that is not authenticated.
    Anonymous,
    /// A client that the forwarding broker has authenticated.
    Authenticated(Arc<AuthenticatedPrincipal>),
}

/// The fields of Kafka's `DefaultPrincipalData`.
#[derive(Debug, PartialEq, Eq)]
pub struct AuthenticatedPrincipal {
    principal_type: String,
    name: String,
    token_authenticated: bool,
}

impl Principal {
    /// The name by which user quotas refer to the principal.
    pub fn name(&self) -> &str {
        self.fields().1
    }

    fn fields(&self) -> (&str, &str, bool) {
        match self {
            Principal::Anonymous => (USER, ANONYMOUS, false),
            Principal::Authenticated(user) => (&user.principal_type, &user.name, user.token_authenticated),
        }
    }

    /// Serializes the principal as Kafka's default principal builder does: version 0 of
    /// `DefaultPrincipalData`.
    pub fn encode(&self) -> Bytes {
        let (principal_type, name, token_authenticated) = self.fields();
        let mut writer = Writer::new();
        writer.i16(0);
        for text in [principal_type, name] {
            let fits = writer.string_length(Some(text.len()), true);
            assert!(fits, "a principal's strings were decoded with the same length limit");
            writer.raw(text.as_bytes());
        }
        writer.bool(token_authenticated);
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
        let principal = Principal::Authenticated(Arc::new(read_fields(&mut reader).ok()?));
        Some(if principal.fields() == Principal::Anonymous.fields() {
            Principal::Anonymous
        } else {
            principal
        })
    }
}

fn read_fields(reader: &mut Reader) -> Result<AuthenticatedPrincipal, DecodeError> {
    let (principal_type, name) = (reader.string(true)?, reader.string(true)?);
    let token_authenticated = reader.bool()?;
    reader.skip_tagged_fields()?;
    Ok(AuthenticatedPrincipal { principal_type, name, token_authenticated })
}

#[cfg(test)]
#[path = "principal_test.rs"]
mod tests;
