//! The credential with which a client has logged in, and whether it has been withdrawn since.
//!
//! Kafka checks a credential only at a login. Here a Kafka connection and an HTTP request both end with it.

use super::users::Users;
use crate::context::Context;
use crate::security::listener::SecuredListener;
use http::Login;
use model::security::{ScramCredential, ScramMechanism, Secret};
use sasl::Credentials;
use std::sync::Arc;
use sync::{Locked, Snapshot};
use tls::{Acceptor, ClientCertificate};

/// A credential that can be withdrawn. The users of PLAIN do not change while the node runs.
pub(super) enum Proof {
    /// Without a `credential`, the login outlasts a change of the password.
    Scram { user: String, mechanism: ScramMechanism, credential: Option<ScramCredential> },
    /// The token's id.
    DelegationToken(String),
    /// A token that was valid at `at_ms`, with this version of the JWKS. Its expiry ends the session instead,
    /// which a client prevents by re-authenticating.
    Bearer { token: Secret, at_ms: i64, keys_version: Locked<u64> },
}

impl Proof {
    /// Whether the credential is still valid. `current_keys` is the version of the listener's JWKS.
    fn holds(&self, users: &dyn Credentials, current_keys: u64, now_ms: i64) -> bool {
        match self {
            Proof::Scram { user, mechanism, credential } => (users.scram_credential(*mechanism, user))
                .is_some_and(|current| credential.as_ref().is_none_or(|used| *used == current)),
            Proof::DelegationToken(id) => {
                users.delegation_token(id).is_some_and(|(token, _)| now_ms < token.expires_ms)
            }
            Proof::Bearer { token, at_ms, keys_version } => keys_version.with(|verified| {
                let holds =
                    *verified == current_keys || users.validate_bearer_token(token.expose(), *at_ms).is_ok();
                if holds {
                    *verified = current_keys;
                }
                holds
            }),
        }
    }

    /// The login that lasts until the credential is withdrawn.
    pub(super) fn login(self, context: &Arc<Context>, listener: &Arc<SecuredListener>) -> Login {
        let (context, listener) = (context.clone(), listener.clone());
        Login::new(move || {
            let keys_version = listener.bearer_tokens.as_ref().map_or(0, |tokens| tokens.keys_version());
            self.holds(&Users::of(&context, &listener), keys_version, context.wall().0)
        })
    }
}

/// The login that lasts while the `current` truststore admits a certificate, which `acceptor` has just
/// admitted, and until the certificate expires by the clock `wall_ms`.
pub(super) fn certificate_login(
    certificate: ClientCertificate,
    wall_ms: impl Fn() -> i64 + Send + Sync + 'static,
    acceptor: Arc<Acceptor>,
    current: Arc<Snapshot<Acceptor>>,
) -> Login {
    let (checked, at_ms) = (Locked::new((acceptor, true)), wall_ms());
    Login::new(move || {
        let current = current.load();
        checked.with(|(acceptor, is_trusted)| {
            if !Arc::ptr_eq(acceptor, &current) {
                (*is_trusted, *acceptor) = (current.trusts(&certificate, at_ms), current);
            }
            *is_trusted && wall_ms() < certificate.expired_ms
        })
    })
}

#[cfg(test)]
#[path = "proof_test.rs"]
mod tests;
