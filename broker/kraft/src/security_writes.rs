//! The controller writes that change ACLs, SCRAM credentials and delegation tokens. This broker has applied
//! a change when its call returns.

use super::handle::{Handle, WriteContext};
use controller::{
    AclFilter, AlteredCredential, ApiError, ClusterImage, CredentialOutcomes, NewToken, Reason, TokenExpiry,
};
use model::Uuid;
use model::config::DelegationTokenSettings;
use model::security::{AclBinding, DelegationToken, KafkaPrincipal, Secret};
use model::time::Duration;
use runtime::Runtime;
use sasl::scram::{token_hmac, token_hmac_matches};
use tracing::info;

/// Size of a token's HMAC, which uses SHA-512.
const HMAC_LEN: usize = 64;
/// The HMACs that a search for a token computes before it lets other tasks run.
const HMACS_PER_YIELD: usize = 128;

impl Handle {
    /// Whether this node has an authorizer.
    pub fn has_authorizer(&self) -> bool {
        self.security.authorizer.is_some()
    }

    /// The key of the tokens' HMACs, unless tokens are disabled.
    pub fn token_key(&self) -> Result<&Secret, ApiError> {
        let disabled = || ApiError {
            reason: Reason::TokensDisabled,
            message: "delegation.token.secret.key is not set.".to_owned(),
        };
        self.security.tokens.secret_key.as_ref().ok_or_else(disabled)
    }

    /// Creates ACLs, and returns the outcome for each.
    pub async fn create_acls(
        &self,
        bindings: Vec<AclBinding>,
    ) -> Result<Vec<Result<(), ApiError>>, ApiError> {
        let enabled = self.check_authorizer();
        self.change(move |context| {
            enabled.and_then(|()| context.controller.create_acls(&bindings, context.random))
        })
        .await
    }

    /// Deletes ACLs, and returns those of each filter.
    pub async fn delete_acls(&self, filters: Vec<AclFilter>) -> Result<Vec<Vec<AclBinding>>, ApiError> {
        let enabled = self.check_authorizer();
        self.change(move |context| enabled.and_then(|()| context.controller.delete_acls(&filters))).await
    }

    /// The writes return this error from inside the task, so that a handle that rejects writes takes
    /// precedence: the active controller may have an authorizer.
    fn check_authorizer(&self) -> Result<(), ApiError> {
        let disabled = || ApiError {
            reason: Reason::SecurityDisabled,
            message: "No Authorizer is configured.".to_owned(),
        };
        self.has_authorizer().then_some(()).ok_or_else(disabled)
    }

    /// Sets and deletes SCRAM credentials.
    pub async fn alter_scram_credentials(
        &self,
        changes: Vec<AlteredCredential>,
    ) -> Result<CredentialOutcomes, ApiError> {
        self.change(move |context| context.controller.alter_scram_credentials(&changes)).await
    }

    /// Creates a token, and returns it with its HMAC. A lifetime that is not positive means the maximum.
    pub async fn create_token(
        &self,
        owner: KafkaPrincipal,
        requester: KafkaPrincipal,
        renewers: Vec<KafkaPrincipal>,
        lifetime_ms: i64,
    ) -> Result<(DelegationToken, Secret<Vec<u8>>), ApiError> {
        let key = self.token_key()?;
        let DelegationTokenSettings { lifetime_ms_max, expiry_ms: period_ms, .. } = self.security.tokens;
        let lifetime_ms = at_most(lifetime_ms, lifetime_ms_max);
        let create = move |context: &mut WriteContext<'_>| {
            let request =
                NewToken { id: token_id(context.random), owner, requester, renewers, lifetime_ms, period_ms };
            context.controller.create_token(request, context.wall.0)
        };
        let token = self.change(create).await?;
        let hmac = token_hmac(key, &token.id);
        Ok((token, hmac))
    }

    /// Renews a token, and returns its expiry time. A period that is not positive means the maximum.
    pub async fn renew_token(
        &self,
        hmac: &[u8],
        requester: KafkaPrincipal,
        period_ms: i64,
    ) -> Result<i64, ApiError> {
        let period_ms = at_most(period_ms, self.security.tokens.expiry_ms);
        let request = TokenExpiry { id: self.find_token(hmac, &requester).await?, requester, period_ms };
        self.change(move |context| context.controller.renew_token(&request, context.wall.0)).await
    }

    /// Sets a token's expiry time, and returns it. A negative period removes the token.
    pub async fn expire_token(
        &self,
        hmac: &[u8],
        requester: KafkaPrincipal,
        period_ms: i64,
    ) -> Result<i64, ApiError> {
        let request = TokenExpiry { id: self.find_token(hmac, &requester).await?, requester, period_ms };
        self.change(move |context| context.controller.expire_token(&request, context.wall.0)).await
    }

    /// The id of the token with this HMAC. The search runs in the caller's task, not in the controller's.
    async fn find_token(&self, hmac: &[u8], requester: &KafkaPrincipal) -> Result<String, ApiError> {
        let key = self.token_key()?;
        let image = self.read(|view| view.controller.active().map(|_| view.controller.speculative().clone()));
        let Some(image) = image.await.flatten() else {
            let message = "This node is not the active controller.".to_owned();
            return Err(ApiError { reason: Reason::NotController, message });
        };
        let not_found =
            || ApiError { reason: Reason::TokenNotFound, message: "There is no such token.".to_owned() };
        token_with_hmac(&image, key, hmac, requester)
            .await
            .map(|token| token.id.clone())
            .ok_or_else(not_found)
    }

    /// Removes expired tokens at each interval, while this node is the active controller. Ends when the
    /// metadata task has stopped.
    pub(super) async fn remove_expired_tokens<R: Runtime>(self, rt: R) {
        let interval = Duration::from_millis(self.security.tokens.check_interval_ms);
        loop {
            tokio::select! { biased;
                () = self.requests.closed() => return,
                () = rt.sleep_until(rt.now() + interval) => {}
            }
            let removed =
                self.decide(|context| context.controller.remove_expired_tokens(context.wall.0)).await;
            if let Some(tokens) = removed.ok().map(|removed| removed.value).filter(|tokens| *tokens > 0) {
                info!(tokens, "removed expired delegation tokens");
            }
        }
    }
}

/// A duration that a client asked for, within the configured maximum.
fn at_most(requested_ms: i64, ms_max: i64) -> i64 {
    if requested_ms > 0 { requested_ms.min(ms_max) } else { ms_max }
}

/// A random id that does not start with `-`, which command lines would parse as an option.
fn token_id(random: &mut dyn FnMut() -> u64) -> String {
    let mut ids = std::iter::repeat_with(|| Uuid::from_random_bits(random(), random()).to_string());
    ids.find(|id| !id.starts_with('-')).expect("the iterator is endless")
}

/// HMACs are not stored, so this computes them: first for the tokens that `requester` may change.
async fn token_with_hmac<'a>(
    image: &'a ClusterImage,
    key: &Secret,
    hmac: &[u8],
    requester: &KafkaPrincipal,
) -> Option<&'a DelegationToken> {
    if hmac.len() != HMAC_LEN {
        return None;
    }
    let is_own = |token: &&DelegationToken| token.owner == *requester || token.renewers.contains(requester);
    let (own, others) =
        (image.delegation_tokens().filter(is_own), image.delegation_tokens().filter(|it| !is_own(it)));
    let tokens: Vec<&DelegationToken> = own.chain(others).collect();
    for tokens in tokens.chunks(HMACS_PER_YIELD) {
        if let Some(token) = tokens.iter().find(|token| token_hmac_matches(key, &token.id, hmac)) {
            return Some(*token);
        }
        runtime::yield_now().await;
    }
    None
}

#[cfg(test)]
#[path = "security_writes_test.rs"]
mod tests;
