//! The client's side of a SASL exchange, for all mechanisms.

use crate::failure::shortened;
use crate::scram::SaltedPassword;
use crate::{MESSAGE_BYTES_MAX, Random, oauth_bearer, plain, scram};
use model::security::{SaslMechanism, ScramMechanism, Secret};

/// What a client logs in with.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientCredentials {
    /// PLAIN.
    Plain {
        /// The user's name.
        user: String,
        /// The password.
        password: Secret,
    },
    /// SCRAM.
    Scram {
        /// The hash function.
        mechanism: ScramMechanism,
        /// The user's name, or the id of a delegation token.
        user: String,
        /// The password, or the token's HMAC in base 64.
        password: Secret,
        /// Whether `user` is the id of a delegation token (`tokenauth=true`).
        token_auth: bool,
    },
    /// OAUTHBEARER.
    OAuthBearer {
        /// The bearer token.
        token: Secret,
    },
}

impl ClientCredentials {
    /// The mechanism to request in SaslHandshake.
    pub fn mechanism(&self) -> SaslMechanism {
        match self {
            ClientCredentials::Plain { .. } => SaslMechanism::Plain,
            ClientCredentials::Scram { mechanism, .. } => SaslMechanism::Scram(*mechanism),
            ClientCredentials::OAuthBearer { .. } => SaslMechanism::OAuthBearer,
        }
    }
}

/// Why the client ends an exchange.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ClientError {
    /// The server's message does not follow the mechanism's grammar.
    #[error("the server sent an invalid SASL message: {0}")]
    Malformed(&'static str),
    /// The server's iteration count is outside [`ScramMechanism::ITERATIONS`].
    #[error("the server requested {0} SCRAM iterations, but the client allows only 4096 to 16384")]
    Iterations(u64),
    /// The server does not know the user's credential.
    #[error("the server's SCRAM signature is wrong: it does not have this user's credential")]
    ServerSignature,
    /// The server rejected the login with this text.
    #[error("the server rejected the login: {}", .0.escape_debug())]
    Rejected(String),
}

/// What the client does after a message from the server.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ClientStep {
    /// Send these bytes, and pass the response to the next step.
    Send(Vec<u8>),
    /// The client has logged in.
    Done,
}

#[derive(Debug)]
enum State {
    Plain,
    OAuthBearer,
    /// The client has acknowledged this error of an OAUTHBEARER server.
    Rejected(String),
    ScramFirst(scram::client::Exchange),
    ScramFinal {
        server_signature: Secret<Vec<u8>>,
    },
    Ended,
}

/// One login on the client.
#[derive(Debug)]
pub struct SaslClient {
    state: State,
    salted_password: Option<SaltedPassword>,
}

impl SaslClient {
    /// Starts an exchange. Also returns the first message, which may contain the password.
    pub fn start(credentials: &ClientCredentials, random: &Random) -> (SaslClient, Vec<u8>) {
        SaslClient::with_nonce(credentials, crate::encoding::random_text(random))
    }

    pub(crate) fn with_nonce(credentials: &ClientCredentials, nonce: String) -> (SaslClient, Vec<u8>) {
        let (state, message) = match credentials {
            ClientCredentials::Plain { user, password } => (State::Plain, plain::message(user, password)),
            ClientCredentials::OAuthBearer { token } => (State::OAuthBearer, oauth_bearer::message(token)),
            ClientCredentials::Scram { mechanism, user, password, token_auth } => {
                let exchange = scram::client::Exchange::new(*mechanism, user, password, *token_auth, nonce);
                let message = exchange.client_first();
                (State::ScramFirst(exchange), message)
            }
        };
        (SaslClient { state, salted_password: None }, message.into())
    }

    /// Supplies the [`salted_password`](Self::salted_password) of an earlier login. If the password, the salt
    /// and the iteration count are still the same, the client does not hash the password again.
    pub fn reuse(&mut self, salted_password: SaltedPassword) {
        self.salted_password = Some(salted_password);
    }

    /// The salted password of a SCRAM login, for the caller to keep.
    pub fn salted_password(&self) -> Option<&SaltedPassword> {
        self.salted_password.as_ref()
    }

    /// Processes the server's response to the last message. After `Done` or an error, every step fails.
    pub fn step(&mut self, response: &[u8]) -> Result<ClientStep, ClientError> {
        let state = std::mem::replace(&mut self.state, State::Ended);
        if response.len() > MESSAGE_BYTES_MAX {
            return Err(ClientError::Malformed("it is too long"));
        }
        let text = str::from_utf8(response).map_err(|_| ClientError::Malformed("it is not UTF-8"))?;
        match state {
            State::Plain | State::OAuthBearer if text.is_empty() => Ok(ClientStep::Done),
            State::Plain => Err(ClientError::Malformed("PLAIN has no challenge")),
            State::OAuthBearer => {
                self.state = State::Rejected(shortened(text));
                Ok(ClientStep::Send(oauth_bearer::SEPARATOR.into()))
            }
            State::Rejected(error) => Err(ClientError::Rejected(error)),
            State::ScramFirst(exchange) => {
                let (message, server_signature) = exchange.client_final(text, &mut self.salted_password)?;
                self.state = State::ScramFinal { server_signature };
                Ok(ClientStep::Send(message.into()))
            }
            State::ScramFinal { server_signature } => {
                scram::client::verify_server_final(text, &server_signature).map(|()| ClientStep::Done)
            }
            State::Ended => Err(ClientError::Malformed("the exchange has ended")),
        }
    }
}
