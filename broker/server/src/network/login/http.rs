//! The login of an HTTP request on a secured listener, with the credentials of its Kafka clients.
//!
//! | listener | the request's principal comes from |
//! |---|---|
//! | SSL | the client certificate, or `User:ANONYMOUS` without one |
//! | PLAIN or SCRAM | `Authorization: Basic` |
//! | OAUTHBEARER | `Authorization: Bearer` |
//!
//! A password check with SCRAM takes milliseconds. So a connection remembers its last valid header, until the
//! login ends or [`REMEMBER_FOR`] has passed. A login ends when its credential is withdrawn (`proof`) or its
//! token expires. Until then a request continues, like a Kafka client that re-authenticates.
//!
//! This file knows nothing about routes or about how requests are read.

use super::LoginClient;
use super::users::{self, Lookups, Users};
use crate::context::Context;
use crate::security::listener::{EnabledMechanism, SecuredListener};
use crate::support::principal::Principal;
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use http::Login;
use model::Instant;
use model::security::{KafkaPrincipal, SaslMechanism, Secret};
use model::time::Duration;
use sasl::{Cause, Credentials, JwtError};
use std::sync::Arc;
use sync::Snapshot;

/// Maximum time for which a connection accepts the same header without a new check.
const REMEMBER_FOR: Duration = Duration::from_secs(60);

/// The value of an `Authorization` header.
#[derive(Debug, PartialEq, Eq)]
enum Authorization {
    Basic { user: String, password: Secret },
    Bearer(Secret),
}

impl Authorization {
    fn parse(header: &[u8]) -> Option<Authorization> {
        let (scheme, value) = str::from_utf8(header).ok()?.trim().split_once(' ')?;
        if scheme.eq_ignore_ascii_case("Bearer") {
            return Some(Authorization::Bearer(Secret::new(value.trim().to_owned())));
        }
        let decoded = STANDARD.decode(value.trim()).ok().filter(|_| scheme.eq_ignore_ascii_case("Basic"))?;
        let (user, password) = str::from_utf8(&decoded).ok()?.split_once(':')?;
        Some(Authorization::Basic { user: user.to_owned(), password: Secret::new(password.to_owned()) })
    }

    /// The user's name, if the credentials are valid.
    fn verify(
        &self,
        enabled: &[EnabledMechanism],
        users: &dyn Credentials,
        now_ms: i64,
    ) -> Result<String, Cause> {
        let (user, password) = match self {
            Authorization::Basic { user, password } => (user, password.expose()),
            Authorization::Bearer(_)
                if enabled.iter().all(|it| it.mechanism != SaslMechanism::OAuthBearer) =>
            {
                return Err(Cause::Malformed("the listener does not enable OAUTHBEARER"));
            }
            Authorization::Bearer(token) => {
                let valid =
                    users.validate_bearer_token(token.expose(), now_ms).map_err(Cause::BearerToken)?;
                // The clock skew admits such a token, but its session has already ended.
                let expired = Cause::BearerToken(JwtError::Expired);
                return if now_ms < valid.expires_ms { Ok(valid.subject) } else { Err(expired) };
            }
        };
        let mut cause = Cause::UnknownUser;
        for enabled in enabled {
            let verified = match enabled.mechanism {
                SaslMechanism::Plain => {
                    sasl::plain::verify_password(users.plain_password(user).as_ref(), password)
                }
                SaslMechanism::Scram(hash) => {
                    sasl::scram::verify_password(hash, users.scram_credential(hash, user).as_ref(), password)
                }
                SaslMechanism::OAuthBearer => continue,
            };
            match verified {
                Ok(()) => return Ok(user.clone()),
                Err(Cause::UnknownUser) => {}
                Err(other) => cause = other,
            }
        }
        Err(cause)
    }
}

/// A header that was valid.
struct Remembered {
    header: Secret,
    principal: Principal,
    login: Login,
    until: Instant,
}

impl Remembered {
    /// Whether a request with `header` may use this login.
    fn applies(&self, header: &str, now: Instant) -> bool {
        now < self.until
            // This comparison takes constant time.
            && sasl::plain::verify_password(Some(&self.header), header).is_ok()
            && self.login.is_valid()
    }
}

/// The login of the requests with a header that these lookups have verified.
fn login(context: &Arc<Context>, client: &LoginClient, lookups: Lookups) -> Login {
    let login = client.login(context, lookups.proof);
    let Some(expires_ms) = lookups.token_expires_ms else { return login };
    let context = context.clone();
    login.and(Login::new(move || context.wall().0 < expires_ms))
}

/// The logins of the requests of one connection.
pub(crate) struct RequestLogins {
    client: LoginClient,
    last: Snapshot<Option<Remembered>>,
}

impl RequestLogins {
    pub(crate) fn new(client: LoginClient) -> RequestLogins {
        RequestLogins { client, last: Snapshot::new(None) }
    }

    pub(crate) fn uses_tls(&self) -> bool {
        self.client.listener.tls.is_some()
    }

    /// The principal and the login of a request with this `Authorization` header. On failure, returns the
    /// values of the `WWW-Authenticate` headers for the 401 response, after
    /// `connection.failed.authentication.delay.ms`.
    pub(crate) async fn log_in(
        &self,
        context: &Arc<Context>,
        header: Option<&[u8]>,
    ) -> Result<(Principal, Login), Vec<&'static str>> {
        let (client, listener) = (&self.client, &*self.client.listener);
        if !listener.protocol.uses_sasl() {
            return Ok((client.certificate_principal.clone(), client.certificate_login.clone()));
        }
        // Many clients send credentials only after a first 401, so this is not a failed login.
        let Some(header) = header else { return Err(challenges(listener)) };
        let (text, now) = (str::from_utf8(header).unwrap_or_default(), context.now());
        if let Some(last) = &*self.last.load()
            && last.applies(text, now)
        {
            return Ok((last.principal.clone(), last.login.clone()));
        }
        let authorization = Authorization::parse(header);
        let verified = match &authorization {
            Some(authorization) => verify(context, client, authorization).await,
            None => Err("the Authorization header is not valid Basic or Bearer".to_owned()),
        };
        let cause = match verified {
            Ok((principal, lookups)) => {
                let until = if lookups.before_loading { now } else { now + REMEMBER_FOR };
                let (header, login) = (Secret::new(text.to_owned()), login(context, client, lookups));
                let last = Remembered { header, principal: principal.clone(), login: login.clone(), until };
                self.last.publish(Some(last));
                return Ok((principal, login));
            }
            Err(cause) => cause,
        };
        let user = match &authorization {
            Some(Authorization::Basic { user, .. }) => Some(user.as_str()),
            Some(Authorization::Bearer(_)) | None => None,
        };
        client.log_failure(context, "HTTP", user, &cause);
        context.sleep_until(context.now() + context.logins.failure_delay).await;
        Err(challenges(listener))
    }
}

async fn verify(
    context: &Context,
    client: &LoginClient,
    authorization: &Authorization,
) -> Result<(Principal, Lookups), String> {
    let listener = &*client.listener;
    let attempt = || {
        context.logins.limits.compute(&client.queue, async {
            let users = Users::of(context, listener);
            (authorization.verify(&listener.mechanisms, &users, context.wall().0), users.into_lookups())
        })
    };
    let (mut user, mut lookups): (_, Lookups) = attempt().await;
    if let Some(tokens) = listener.bearer_tokens.as_ref().filter(|_| lookups.unknown_key) {
        tokens.refresh().await;
        (user, lookups) = attempt().await;
    }
    let user = user.map_err(|cause| cause.to_string())?;
    let principal = Principal::new(KafkaPrincipal::user(&user), false).ok_or("the user name is too long")?;
    if lookups.before_loading && !users::may_log_in_before_loading(context, &principal) {
        return Err("only super users may log in before this node has loaded the metadata".to_owned());
    }
    Ok((principal, lookups))
}

fn challenges(listener: &SecuredListener) -> Vec<&'static str> {
    let has_passwords = listener.mechanisms.iter().any(|it| it.mechanism != SaslMechanism::OAuthBearer);
    let basic = has_passwords.then_some("Basic realm=\"tidemark\", charset=\"UTF-8\"");
    let bearer = listener.enables(SaslMechanism::OAuthBearer).then_some("Bearer realm=\"tidemark\"");
    basic.into_iter().chain(bearer).collect()
}

#[cfg(test)]
#[path = "http_test.rs"]
mod tests;
