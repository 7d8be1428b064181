//! The server's side of a SASL exchange, for all mechanisms.

use crate::failure::INVALID_TOKEN;
use crate::{Cause, Failure, JwtError, MESSAGE_BYTES_MAX, Random, ValidJwt, oauth_bearer, plain, scram};
use model::security::{DelegationToken, KafkaPrincipal, SaslMechanism};
use model::security::{ScramCredential, ScramMechanism, Secret};

/// What a listener knows about its users. The server looks a user up at each step, so a credential that is
/// deleted in the middle of an exchange no longer works.
pub trait Credentials {
    /// The password of a PLAIN user.
    fn plain_password(&self, user: &str) -> Option<Secret>;

    /// The credential of a SCRAM user.
    fn scram_credential(&self, mechanism: ScramMechanism, user: &str) -> Option<ScramCredential>;

    /// A delegation token and its [HMAC](scram::token_hmac). `None` if tokens are disabled.
    fn delegation_token(&self, id: &str) -> Option<(DelegationToken, Secret<Vec<u8>>)>;

    /// Validates a bearer token, usually with [`JwtRules::validate`](crate::JwtRules::validate).
    fn validate_bearer_token(&self, token: &str, now_ms: i64) -> Result<ValidJwt, JwtError>;

    /// The key from which the server derives the salt that it sends for an unknown SCRAM user.
    ///
    /// A real user has the same salt on every node and after a restart, so this key must not change either.
    /// A client that knows the key can tell which users exist.
    fn unknown_user_key(&self) -> Vec<u8>;
}

/// The delegation token with which a client logged in.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct TokenLogin {
    /// The token's id.
    pub id: String,
    /// The token's owner.
    pub owner: KafkaPrincipal,
}

/// A successful login.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Login {
    /// The user's name. For a delegation token, it is the name of the owner.
    pub user: String,
    /// The delegation token, if the client used one.
    pub token: Option<TokenLogin>,
    /// When the delegation token or bearer token expires, in milliseconds since the Unix epoch. The allowed
    /// clock skew admits a bearer token shortly after that time.
    pub expires_ms: Option<i64>,
}

impl Login {
    pub(crate) fn with_password(user: &str) -> Login {
        Login { user: user.to_owned(), token: None, expires_ms: None }
    }

    /// The principal of the connection.
    pub fn principal(&self) -> KafkaPrincipal {
        KafkaPrincipal::user(&self.user)
    }
}

/// What the server does after a message from the client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ServerStep {
    /// Send these bytes, and wait for the client's next message.
    Challenge(Vec<u8>),
    /// The client has logged in.
    Done {
        /// The last bytes to send. They may be empty.
        response: Vec<u8>,
        /// The client's identity.
        login: Login,
    },
    /// Send the error, and close the connection.
    Failed(Failure),
}

#[derive(Clone, Debug)]
enum State {
    Start {
        nonce: String,
    },
    ScramFinal(Box<scram::server::Exchange>),
    /// The server has rejected a bearer token with a challenge, which the client has to acknowledge.
    Rejected(Failure),
    Ended,
}

/// One login on the server.
#[derive(Clone, Debug)]
pub struct SaslServer {
    mechanism: SaslMechanism,
    state: State,
}

impl SaslServer {
    /// Starts an exchange, after the client has chosen `mechanism` in SaslHandshake.
    pub fn new(mechanism: SaslMechanism, random: &Random) -> SaslServer {
        SaslServer::with_nonce(mechanism, crate::encoding::random_text(random))
    }

    pub(crate) fn with_nonce(mechanism: SaslMechanism, nonce: String) -> SaslServer {
        SaslServer { mechanism, state: State::Start { nonce } }
    }

    /// The mechanism of this exchange.
    pub fn mechanism(&self) -> SaslMechanism {
        self.mechanism
    }

    /// The failure that the next step will return. OAUTHBEARER rejects a token with a challenge, and some
    /// clients then disconnect, so the audit log needs the cause before that step.
    pub fn pending_failure(&self) -> Option<&Failure> {
        match &self.state {
            State::Rejected(failure) => Some(failure),
            _ => None,
        }
    }

    /// Processes the client's next message. After `Done` or `Failed`, every message fails.
    pub fn step(&mut self, message: &[u8], credentials: &dyn Credentials, now_ms: i64) -> ServerStep {
        self.try_step(message, credentials, now_ms).unwrap_or_else(ServerStep::Failed)
    }

    fn try_step(
        &mut self,
        message: &[u8],
        credentials: &dyn Credentials,
        now_ms: i64,
    ) -> Result<ServerStep, Failure> {
        let mechanism = self.mechanism;
        let malformed = |problem| Failure::new(mechanism, Cause::Malformed(problem), None);
        let text = || match str::from_utf8(message) {
            _ if message.len() > MESSAGE_BYTES_MAX => Err(malformed("it is too long")),
            text => text.map_err(|_| malformed("it is not UTF-8")),
        };
        let done = |login| ServerStep::Done { response: Vec::new(), login };
        match (std::mem::replace(&mut self.state, State::Ended), mechanism) {
            (State::Start { .. }, SaslMechanism::Plain) => {
                plain::authenticate(text()?, credentials).map(done)
            }
            (State::Start { .. }, SaslMechanism::OAuthBearer) => {
                match oauth_bearer::authenticate(text()?, credentials, now_ms) {
                    Err(failure @ Failure { cause: Cause::BearerToken(_), .. }) => {
                        self.state = State::Rejected(failure);
                        Ok(ServerStep::Challenge(INVALID_TOKEN.into()))
                    }
                    result => result.map(done),
                }
            }
            (State::Start { nonce }, SaslMechanism::Scram(hash)) => {
                let exchange = scram::server::Exchange::start(hash, text()?, &nonce, credentials)?;
                let challenge = exchange.server_first().into();
                self.state = State::ScramFinal(Box::new(exchange));
                Ok(ServerStep::Challenge(challenge))
            }
            (State::ScramFinal(exchange), _) => {
                let (response, login) = exchange.finish(text()?, credentials, now_ms)?;
                Ok(ServerStep::Done { response: response.into(), login })
            }
            (State::Rejected(failure), _) => Err(failure),
            (State::Ended, _) => Err(malformed("the exchange has ended")),
        }
    }
}

#[cfg(test)]
#[path = "server_prop.rs"]
mod props;
