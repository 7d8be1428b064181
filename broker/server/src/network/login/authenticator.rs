//! Runs a connection's [`SaslSession`] with this node's credentials, limits and audit log.
//!
//! Clients treat a failed login as fatal. So a SCRAM login fails only once this node has confirmed that its
//! credentials are current. If it cannot, it closes the connection without a response, and the client
//! retries.

use super::LoginClient;
use super::proof::Proof;
use super::session::{Inputs, Rejection, SaslSession, Step};
use super::users::{self, Lookups, Users};
use crate::context::Context;
use crate::support::principal::Principal;
use bytes::Bytes;
use http::Login;
use model::Instant;
use model::security::{SaslMechanism, ScramCredential};
use sasl::Random;
use std::sync::Arc;

/// What the connection does with a request.
pub(crate) enum Reply {
    /// The ordinary handler responds.
    Serve,
    /// Send this, and read the next request.
    Send(Vec<Bytes>),
    /// Send this. The connection now has this principal.
    LoggedIn(Vec<Bytes>, Principal),
    /// Send this, which may be empty, and close the connection.
    Close(Vec<Bytes>),
}

/// The SASL logins of one connection.
pub(crate) struct Authenticator {
    session: SaslSession,
    /// The SCRAM credential whose salt the client has received.
    offered: Option<ScramCredential>,
    /// Ends when a credential of the last login is withdrawn.
    pub(super) login: Login,
}

impl Authenticator {
    pub(super) fn new(client: &LoginClient) -> Authenticator {
        let session = SaslSession::new(client.listener.mechanisms.clone());
        Authenticator { session, offered: None, login: Login::default() }
    }

    /// Whether `frame` is an ordinary request of a valid session. Every other frame must go through
    /// [`Authenticator::process`].
    pub(super) fn admits(&self, frame: &[u8], now: Instant) -> bool {
        self.session.admits(frame, now)
    }

    /// The time after which the client must re-authenticate.
    pub(super) fn session_end(&self) -> Option<Instant> {
        self.session.end()
    }

    /// Processes a frame. If the login fails, this returns after `connection.failed.authentication.delay.ms`.
    pub(super) async fn process(
        &mut self,
        context: &Arc<Context>,
        client: &LoginClient,
        frame: Bytes,
        random: Random,
    ) -> Reply {
        let (arrived, before) = (context.now(), self.session.clone());
        let (mut step, mut lookups) = self.attempt(context, client, &frame, &random).await;
        if let Some(tokens) = client.listener.bearer_tokens.as_ref().filter(|_| lookups.unknown_key) {
            tokens.refresh().await;
            self.session = before.clone();
            (step, lookups) = self.attempt(context, client, &frame, &random).await;
        }
        let mut is_certain = true;
        if let Step::Reject(Rejection { depends_on_metadata: true, .. }) = step {
            is_certain = users::are_current(context, arrived).await;
            if is_certain {
                self.session = before.clone();
                (step, lookups) = self.attempt(context, client, &frame, &random).await;
                // The client's proof is for the salt that it received.
                is_certain = lookups.credential == self.offered;
            }
        }
        self.offered = lookups.credential;
        let mechanism = self.session.mechanism().map_or("SASL", SaslMechanism::name);
        let mut rejection = match step {
            Step::Serve => return Reply::Serve,
            Step::Send(response) => {
                // Some clients disconnect instead of acknowledging the rejection of their token.
                if let Some(failure) = self.session.pending_failure() {
                    client.log_failure(context, mechanism, failure.user.as_deref(), &failure.cause);
                    context.sleep_until(context.now() + context.logins.failure_delay).await;
                }
                return Reply::Send(response);
            }
            Step::LoggedIn(response, principal) => {
                if !lookups.before_loading || users::may_log_in_before_loading(context, &principal) {
                    self.offered = None;
                    self.login =
                        client.login(context, lookups.proof.map(|proof| spare_nodes(context, proof)));
                    client.log_success(context, mechanism, &principal);
                    return Reply::LoggedIn(response, principal);
                }
                let cause = "only super users may log in before this node has loaded the metadata";
                Rejection { user: Some(principal.name().to_owned()), ..Rejection::new(cause) }
            }
            Step::Reject(rejection) => rejection,
        };
        if !is_certain {
            rejection.response.clear();
            rejection
                .cause
                .push_str("; this node's credentials may have been stale, so the client may retry");
        }
        if before.pending_failure().is_none() {
            client.log_failure(context, mechanism, rejection.user.as_deref(), &rejection.cause);
        }
        context.sleep_until(context.now() + context.logins.failure_delay).await;
        Reply::Close(rejection.response)
    }

    async fn attempt(
        &mut self,
        context: &Context,
        client: &LoginClient,
        frame: &Bytes,
        random: &Random,
    ) -> (Step, Lookups) {
        let work = async {
            let users = Users::of(context, &client.listener);
            let inputs =
                Inputs { credentials: &users, now: context.now(), wall_ms: context.wall().0, random };
            (self.session.step(frame.clone(), &inputs), users.into_lookups())
        };
        context.logins.limits.compute(&client.queue, work).await
    }
}

/// Nodes learn a new password only when they restart. So the connections of the user as which this node logs
/// in outlast a change of its password, until this node restarts.
fn spare_nodes(context: &Context, proof: Proof) -> Proof {
    match proof {
        Proof::Scram { user, mechanism, .. } if context.logins.node_users.contains(&user) => {
            Proof::Scram { user, mechanism, credential: None }
        }
        proof => proof,
    }
}
