//! The SASL state of one connection, without I/O: the first login, and re-authentication (KIP-368).
//!
//! ```text
//!  ApiVersions ↺            SaslAuthenticate, or a bare token ↺
//!  Handshake ──SaslHandshake──▶ Exchange ──────────────────────▶ LoggedIn
//!                                  ▲                                │
//!                                  └───────SaslHandshake v1─────────┘  only if the session can expire
//! ```
//!
//! Any other request before the login, during an exchange or after the session's end closes the connection.

use crate::security::listener::EnabledMechanism;
use crate::support::principal::Principal;
use bytes::Bytes;
use model::Instant;
use model::security::{KafkaPrincipal, SaslMechanism};
use model::time::Duration;
use protocol::messages::api_versions::{ApiVersionsRequest, ApiVersionsResponse};
use protocol::messages::sasl_authenticate::{SaslAuthenticateRequest, SaslAuthenticateResponse};
use protocol::messages::sasl_handshake::{SaslHandshakeRequest, SaslHandshakeResponse};
use protocol::{ApiKey, ErrorCode, Frame, Message, Request, RequestHeader, Response};
use sasl::{Cause, Credentials, Failure, Random, SaslServer, ServerStep};
use std::sync::Arc;

/// Maximum ApiVersions requests before the handshake. A client needs a second one after UNSUPPORTED_VERSION.
const API_VERSIONS_MAX: u8 = 3;

/// Minimum interval between two re-authentications, as in Kafka.
const REAUTH_INTERVAL_MIN: Duration = Duration::from_secs(1);

/// What a step needs besides the request.
pub(super) struct Inputs<'a> {
    pub(super) credentials: &'a dyn Credentials,
    pub(super) now: Instant,
    pub(super) wall_ms: i64,
    pub(super) random: &'a Random,
}

/// What the connection does with a request.
#[derive(Debug, PartialEq, Eq)]
pub(super) enum Step {
    /// The ordinary handler responds.
    Serve,
    /// Send this, and read the next request.
    Send(Vec<Bytes>),
    /// Send this. The client has logged in.
    LoggedIn(Vec<Bytes>, Principal),
    /// Log the cause, send the response after a delay, and close the connection.
    Reject(Rejection),
}

/// A failed login.
#[derive(Debug, Default, PartialEq, Eq)]
pub(super) struct Rejection {
    /// Empty where the protocol has no response.
    pub(super) response: Vec<Bytes>,
    /// The cause, for the audit log.
    pub(super) cause: String,
    /// The user that the client claimed to be.
    pub(super) user: Option<String>,
    /// Whether newer metadata could make the same login succeed.
    pub(super) depends_on_metadata: bool,
}

impl Rejection {
    pub(super) fn new(cause: impl ToString) -> Rejection {
        Rejection { cause: cause.to_string(), ..Rejection::default() }
    }
}

#[derive(Clone, Debug)]
enum State {
    Handshake {
        versions_left: u8,
    },
    /// After SaslHandshake v0, the messages are bare frames.
    Exchange {
        server: SaslServer,
        is_bare: bool,
    },
    LoggedIn,
}

/// The last successful login.
#[derive(Clone, Debug)]
struct Identity {
    mechanism: SaslMechanism,
    user: KafkaPrincipal,
    expires_at: Option<Instant>,
}

/// The SASL state of one connection.
#[derive(Clone, Debug)]
pub(super) struct SaslSession {
    enabled: Arc<[EnabledMechanism]>,
    state: State,
    identity: Option<Identity>,
    reauthenticated_at: Option<Instant>,
}

impl SaslSession {
    pub(super) fn new(enabled: Arc<[EnabledMechanism]>) -> SaslSession {
        let state = State::Handshake { versions_left: API_VERSIONS_MAX };
        SaslSession { enabled, state, identity: None, reauthenticated_at: None }
    }

    /// The mechanism of the exchange in progress, or else of the last login.
    pub(super) fn mechanism(&self) -> Option<SaslMechanism> {
        match &self.state {
            State::Exchange { server, .. } => Some(server.mechanism()),
            State::Handshake { .. } | State::LoggedIn => self.identity.as_ref().map(|it| it.mechanism),
        }
    }

    /// The failure of a rejected bearer token, which the client has yet to acknowledge.
    pub(super) fn pending_failure(&self) -> Option<&Failure> {
        match &self.state {
            State::Exchange { server, .. } => server.pending_failure(),
            State::Handshake { .. } | State::LoggedIn => None,
        }
    }

    /// Whether `frame` is an ordinary request of a valid session, for which [`SaslSession::step`] would
    /// return [`Step::Serve`].
    pub(super) fn admits(&self, frame: &[u8], now: Instant) -> bool {
        matches!(self.state, State::LoggedIn)
            && !frame.starts_with(&(ApiKey::SaslHandshake as i16).to_be_bytes())
            && !self.has_expired(now)
    }

    /// The time after which the client must re-authenticate.
    pub(super) fn end(&self) -> Option<Instant> {
        self.identity.as_ref()?.expires_at
    }

    fn has_expired(&self, now: Instant) -> bool {
        self.identity.as_ref().and_then(|identity| identity.expires_at).is_some_and(|at| now > at)
    }

    /// Processes one frame, without its length prefix.
    pub(super) fn step(&mut self, frame: Bytes, inputs: &Inputs<'_>) -> Step {
        self.try_step(frame, inputs).unwrap_or_else(Step::Reject)
    }

    fn try_step(&mut self, frame: Bytes, inputs: &Inputs<'_>) -> Result<Step, Rejection> {
        if self.admits(&frame, inputs.now) {
            return Ok(Step::Serve);
        }
        if let State::Exchange { is_bare: true, .. } = self.state {
            return self.exchange(&frame, None, inputs);
        }
        let (header, body) = RequestHeader::decode(frame).map_err(Rejection::new)?;
        let api = ApiKey::from_key(header.api_key);
        let name = || api.map_or_else(|| format!("API {}", header.api_key), |api| format!("{api:?}"));
        let has_expired = self.has_expired(inputs.now);
        let may_reauthenticate = header.api_version >= 1
            && self.identity.as_ref().is_some_and(|identity| identity.expires_at.is_some())
            && self.reauthenticated_at.is_none_or(|at| inputs.now >= at + REAUTH_INTERVAL_MIN);
        match (&mut self.state, api) {
            (State::Handshake { versions_left: left @ 1.. }, Some(ApiKey::ApiVersions)) => {
                *left -= 1;
                Ok(Step::Serve)
            }
            (State::Handshake { .. }, Some(ApiKey::SaslHandshake)) => self.handshake(&header, body, inputs),
            (State::Handshake { .. }, _) => Err(Rejection::new(format!(
                "the client sent {} without logging in; its security.protocol may lack SASL",
                name()
            ))),
            (State::Exchange { .. }, Some(ApiKey::SaslAuthenticate)) => {
                let request: SaslAuthenticateRequest = decode(&header, body, 2)?;
                self.exchange(&request.auth_bytes, Some(&header), inputs)
            }
            (State::Exchange { .. }, _) => {
                let error_code = ErrorCode::IllegalSaslState as i16;
                let response = match api {
                    Some(ApiKey::SaslHandshake) if (0..=1).contains(&header.api_version) => {
                        encode(&header, &SaslHandshakeResponse { error_code, mechanisms: Vec::new() })?
                    }
                    Some(ApiKey::ApiVersions)
                        if ApiVersionsRequest::SCHEMA.versions.contains(header.api_version) =>
                    {
                        encode(&header, &ApiVersionsResponse { error_code, ..Default::default() })?
                    }
                    _ => Vec::new(),
                };
                let cause = format!("the client sent {} during the SASL exchange", name());
                Err(Rejection { response, ..Rejection::new(cause) })
            }
            (State::LoggedIn, Some(ApiKey::SaslHandshake)) if may_reauthenticate => {
                self.reauthenticated_at = Some(inputs.now);
                self.handshake(&header, body, inputs)
            }
            (State::LoggedIn, _) if has_expired => Err(Rejection {
                user: self.identity.as_ref().map(|identity| identity.user.name().to_owned()),
                ..Rejection::new("the session has expired, and the client did not re-authenticate")
            }),
            (State::LoggedIn, _) => Ok(Step::Serve),
        }
    }

    fn handshake(
        &mut self,
        header: &RequestHeader,
        body: Bytes,
        inputs: &Inputs<'_>,
    ) -> Result<Step, Rejection> {
        let request: SaslHandshakeRequest = decode(header, body, 1)?;
        let enabled = || self.enabled.iter().map(|enabled| enabled.mechanism);
        let mechanisms: Vec<String> = enabled().map(|mechanism| mechanism.name().to_owned()).collect();
        let Some(mechanism) = enabled().find(|mechanism| mechanism.name() == request.mechanism) else {
            // SASL allows 20 characters.
            let asked: String = request.mechanism.chars().take(20).collect();
            let cause = format!("the mechanism {asked:?} is not one of {}", mechanisms.join(", "));
            let error_code = ErrorCode::UnsupportedSaslMechanism as i16;
            let response = encode(header, &SaslHandshakeResponse { error_code, mechanisms })?;
            return Err(Rejection { response, ..Rejection::new(cause) });
        };
        let server = SaslServer::new(mechanism, inputs.random);
        self.state = State::Exchange { server, is_bare: header.api_version == 0 };
        encode(header, &SaslHandshakeResponse { error_code: 0, mechanisms }).map(Step::Send)
    }

    /// Processes one SASL message. `header` is `None` for a bare one.
    fn exchange(
        &mut self,
        message: &[u8],
        header: Option<&RequestHeader>,
        inputs: &Inputs<'_>,
    ) -> Result<Step, Rejection> {
        let State::Exchange { server, .. } = &mut self.state else { unreachable!("the caller has checked") };
        let mechanism = server.mechanism();
        let previous = self.identity.as_ref();
        let refuse = |message: String| {
            let user = previous.map(|previous| previous.user.name().to_owned());
            Rejection { response: failed(header, &message), user, ..Rejection::new(message) }
        };
        if let Some(previous) = previous.filter(|previous| previous.mechanism != mechanism) {
            return Err(refuse(format!(
                "SASL mechanism '{mechanism}' requested by client is not supported for re-authentication of \
                 mechanism '{}'",
                previous.mechanism
            )));
        }
        let (response, login) = match server.step(message, inputs.credentials, inputs.wall_ms) {
            ServerStep::Challenge(challenge) => return succeeded(header, challenge, None).map(Step::Send),
            ServerStep::Done { response, login } => (response, login),
            ServerStep::Failed(failure) => {
                return Err(Rejection {
                    response: failed(header, &failure.client_message(previous.is_some())),
                    cause: failure.cause.to_string(),
                    depends_on_metadata: depends_on_metadata(&failure),
                    user: failure.user,
                });
            }
        };
        let user = login.token.as_ref().map_or_else(|| login.principal(), |token| token.owner.clone());
        let Some(principal) = Principal::new(user, login.token.is_some()) else {
            return Err(refuse("The user name is too long".to_owned()));
        };
        let user = principal.as_kafka().into_owned();
        if let Some(previous) = previous.filter(|previous| previous.user != user) {
            let [from, to] =
                [&previous.user, &user].map(|it| format!("{}.{}", it.principal_type(), it.name()));
            return Err(refuse(format!(
                "Cannot change principals during re-authentication from {from}: {to}"
            )));
        }
        let limit = self.enabled.iter().find(|it| it.mechanism == mechanism).and_then(|it| it.reauth_ms);
        // As in Kafka, a token that only the clock skew admits gets a session that has already ended.
        let valid_ms = login.expires_ms.map(|at| at.saturating_sub(inputs.wall_ms).max(0).unsigned_abs());
        let lifetime_ms = limit.into_iter().chain(valid_ms).min();
        let expires_at = lifetime_ms.map(|ms| match ms {
            0 => Instant::default(),
            _ => inputs.now + Duration::from_millis(ms),
        });
        self.identity = Some(Identity { mechanism, user, expires_at });
        self.state = State::LoggedIn;
        Ok(Step::LoggedIn(succeeded(header, response, lifetime_ms)?, principal))
    }
}

fn depends_on_metadata(failure: &Failure) -> bool {
    use Cause::{ExpiredDelegationToken, UnknownDelegationToken, UnknownUser, WrongPassword};
    matches!(failure.mechanism, SaslMechanism::Scram(_))
        && matches!(
            failure.cause,
            UnknownUser | WrongPassword | UnknownDelegationToken | ExpiredDelegationToken
        )
}

fn decode<T: Request>(header: &RequestHeader, body: Bytes, version_max: i16) -> Result<T, Rejection> {
    let version = header.api_version;
    if !(0..=version_max).contains(&version) {
        return Err(Rejection::new(format!("version {version} of {:?} is not supported", T::KEY)));
    }
    T::decode_body(body, version).map_err(Rejection::new)
}

fn encode<T: Response>(header: &RequestHeader, response: &T) -> Result<Vec<Bytes>, Rejection> {
    Frame::response(header.correlation_id, header.api_version, response).map_err(Rejection::new)
}

/// The response that carries the server's next message.
fn succeeded(
    header: Option<&RequestHeader>,
    message: Vec<u8>,
    lifetime_ms: Option<u64>,
) -> Result<Vec<Bytes>, Rejection> {
    let Some(header) = header else {
        let length = u32::try_from(message.len()).expect("a SASL message is short");
        return Ok(vec![[&length.to_be_bytes()[..], &message].concat().into()]);
    };
    let response = SaslAuthenticateResponse {
        error_code: 0,
        error_message: None,
        auth_bytes: message.into(),
        session_lifetime_ms: lifetime_ms.map_or(0, |ms| i64::try_from(ms).unwrap_or(i64::MAX)),
    };
    encode(header, &response)
}

/// The response to a failed login. Bare messages have none.
fn failed(header: Option<&RequestHeader>, message: &str) -> Vec<Bytes> {
    let response = SaslAuthenticateResponse {
        error_code: ErrorCode::SaslAuthenticationFailed as i16,
        error_message: Some(message.to_owned()),
        ..SaslAuthenticateResponse::default()
    };
    header.and_then(|header| encode(header, &response).ok()).unwrap_or_default()
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
