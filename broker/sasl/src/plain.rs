//! The PLAIN mechanism (RFC 4616).

use crate::{Cause, Credentials, Failure, Login};
use model::security::{SaslMechanism, Secret};
use ring::digest::{SHA256, digest};
use subtle::ConstantTimeEq;

/// Compares a client's password with a user's. `expected` is `None` for an unknown user.
///
/// The function compares digests in constant time, so its duration reveals neither a matching prefix nor
/// whether the lengths are equal.
pub fn verify_password(expected: Option<&Secret>, password: &str) -> Result<(), Cause> {
    let hash = |text: &str| digest(&SHA256, text.as_bytes());
    let stored = hash(expected.map_or("", |expected| expected.expose()));
    let equal = bool::from(stored.as_ref().ct_eq(hash(password).as_ref()));
    match expected {
        _ if password.is_empty() => Err(Cause::EmptyPassword),
        None => Err(Cause::UnknownUser),
        Some(_) if equal => Ok(()),
        Some(_) => Err(Cause::WrongPassword),
    }
}

/// The client's only message.
pub(crate) fn message(user: &str, password: &Secret) -> String {
    format!("\0{user}\0{}", password.expose())
}

/// Verifies the client's only message.
pub(crate) fn authenticate(message: &str, credentials: &dyn Credentials) -> Result<Login, Failure> {
    let fields: Vec<&str> = message.splitn(4, '\0').collect();
    let [authorization_id, user, password] = fields[..] else {
        // Any of the fields may be the password, so the failure names no user.
        return Err(Failure::new(SaslMechanism::Plain, Cause::FieldCount(fields.len()), None));
    };
    let failure = |cause| Failure::new(SaslMechanism::Plain, cause, Some(user));
    if user.is_empty() {
        return Err(failure(Cause::EmptyUser));
    }
    verify_password(credentials.plain_password(user).as_ref(), password).map_err(failure)?;
    if !authorization_id.is_empty() && authorization_id != user {
        return Err(failure(Cause::AuthorizationId));
    }
    Ok(Login::with_password(user))
}

#[cfg(test)]
#[path = "plain_test.rs"]
mod tests;
