//! The users that a listener knows at one moment, and whether this node's view of them is current.
//!
//! SCRAM credentials and delegation tokens are in the metadata log. Controllers must log in to each other
//! before they can commit any of it, so a node that has not loaded the metadata uses the credentials on its
//! disk. Those may have been deleted meanwhile, so with an authorizer only super users get in that way.

use super::proof::Proof;
use crate::context::Context;
use crate::security::listener::SecuredListener;
use crate::support::principal::Principal;
use controller::ClusterImage;
use model::Instant;
use model::security::{DelegationToken, ScramCredential, ScramMechanism, Secret};
use model::time::Duration;
use sasl::{Credentials, JwtError, ValidJwt};
use std::cell::Cell;
use std::sync::Arc;
use sync::Locked;

/// Maximum wait for the confirmation that this node's credentials are current.
const CONFIRM_TIMEOUT: Duration = Duration::from_secs(3);

/// What one step of a login has looked up.
#[derive(Default)]
pub(super) struct Lookups {
    /// The SCRAM credential that it found.
    pub(super) credential: Option<ScramCredential>,
    /// The last credential that it found, if that can be withdrawn.
    pub(super) proof: Option<Proof>,
    /// Whether a bearer token named a key that is not in the JWKS.
    pub(super) unknown_key: bool,
    /// When the bearer token that it accepted expires.
    pub(super) token_expires_ms: Option<i64>,
    /// Whether it used the credentials on disk, because the metadata is not loaded.
    pub(super) before_loading: bool,
}

/// The credentials for one step of a login.
pub(super) struct Users<'a> {
    context: &'a Context,
    listener: &'a SecuredListener,
    /// `None` until the metadata is loaded.
    image: Option<Arc<ClusterImage>>,
    lookups: Cell<Lookups>,
}

impl<'a> Users<'a> {
    pub(super) fn of(context: &'a Context, listener: &'a SecuredListener) -> Users<'a> {
        Users { context, listener, image: loaded_image(context), lookups: Cell::default() }
    }

    pub(super) fn into_lookups(self) -> Lookups {
        self.lookups.into_inner()
    }
}

impl Credentials for Users<'_> {
    fn plain_password(&self, user: &str) -> Option<Secret> {
        self.lookups.set(Lookups { proof: None, ..self.lookups.take() });
        self.listener.plain_users.plain_password(user).cloned()
    }

    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential> {
        let credential = match &self.image {
            Some(image) => image.visible().scram_credential(user, mechanism),
            None => self.context.logins.stored_credentials.get(&(user.to_owned(), mechanism)),
        };
        let before_loading = self.image.is_none();
        let proof = Some(Proof::Scram { user: user.to_owned(), mechanism, credential: credential.cloned() });
        self.lookups.set(Lookups {
            credential: credential.cloned(),
            proof,
            before_loading,
            ..self.lookups.take()
        });
        credential.cloned()
    }

    fn delegation_token(&self, id: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)> {
        let key = self.context.logins.token_key.as_ref()?;
        let proof = Some(Proof::DelegationToken(id.to_owned()));
        self.lookups.set(Lookups { proof, ..self.lookups.take() });
        Some((self.image.as_ref()?.visible().delegation_token(id)?.clone(), sasl::scram::token_hmac(key, id)))
    }

    fn validate_bearer_token(&self, token: &str, now_ms: i64) -> Result<ValidJwt, JwtError> {
        let tokens = self.listener.bearer_tokens.as_ref().ok_or(JwtError::Signature)?;
        let keys_version = Locked::new(tokens.keys_version());
        let proof = Some(Proof::Bearer { token: Secret::new(token.to_owned()), at_ms: now_ms, keys_version });
        let result = tokens.validate(token, now_ms);
        let unknown_key = matches!(result, Err(JwtError::UnknownKey(_)));
        let token_expires_ms = result.as_ref().ok().map(|valid| valid.expires_ms);
        self.lookups.set(Lookups { proof, unknown_key, token_expires_ms, ..self.lookups.take() });
        result
    }

    /// No response shows the cluster id before a login.
    fn unknown_user_key(&self) -> Vec<u8> {
        let token_key = self.context.logins.token_key.as_ref().map_or("", |key| key.expose());
        [&*self.context.image().cluster_id().0, token_key].concat().into_bytes()
    }
}

/// The committed image, once it is as new as the cluster was at this node's start and has the cluster's first
/// users.
fn loaded_image(context: &Context) -> Option<Arc<ClusterImage>> {
    context.metadata.security_image().loaded().filter(|image| image.visible().is_bootstrapped())
}

/// Whether a user may log in with a credential from the disk.
pub(super) fn may_log_in_before_loading(context: &Context, principal: &Principal) -> bool {
    context.logins.super_users.as_ref().is_none_or(|users| users.contains(&*principal.as_kafka()))
}

/// Waits until this node has the credentials that the cluster had at `since`. Returns false on timeout.
/// Concurrent callers share one confirmation, so failed logins put little load on the metadata task.
pub(super) async fn are_current(context: &Context, since: Instant) -> bool {
    let confirm = async {
        let _permit = context.logins.confirming.acquire().await.expect("the semaphore is never closed");
        if *context.logins.current_at.load() >= Some(since) {
            return true;
        }
        let now = context.now();
        let is_current = context.is_current(now).await;
        if is_current {
            context.logins.current_at.publish(Some(now));
        }
        is_current
    };
    tokio::select! { biased;
        is_current = confirm => is_current && loaded_image(context).is_some(),
        () = context.sleep_until(context.now() + CONFIRM_TIMEOUT) => false,
    }
}
