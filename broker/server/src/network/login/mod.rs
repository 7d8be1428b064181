//! The start of a connection to a secured listener: the TLS handshake, then the SASL login.
//!
//! Until it has logged in, a client has [`LOGIN_TIMEOUT`], little memory (`frames`), a share of the CPU
//! (`security::login_limits`) and a place that a new connection may take (`pending`). Its connection has one
//! task, which reads a request and writes the response in turn.

mod authenticator;
mod frames;
pub(super) mod http;
pub(super) mod pending;
mod proof;
mod session;
mod users;

pub(super) use authenticator::Reply;

use super::connection::{Accepted, Port};
use super::http::HttpConnection;
use crate::context::Context;
use crate::handlers::{self, ConnectionState, ListenerType, Outcome};
use crate::security::audit::FailedLogin;
use crate::security::listener::SecuredListener;
use crate::security::login_limits::AddressQueue;
use crate::support::principal::Principal;
use ::http::Login;
use authenticator::Authenticator;
use bytes::Bytes;
use frames::ReadError;
use model::Instant;
use model::security::KafkaPrincipal;
use model::time::Duration;
use pending::PendingLogin;
use proof::Proof;
use runtime::{Runtime, Stream};
use sasl::Random;
use std::fmt::Display;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::Arc;
use tls::{HandshakeError, MaybeTls};
use tokio::io::{AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tracing::debug;

/// The time for the TLS handshake and the login together. Kafka's clients give up after the same time.
const LOGIN_TIMEOUT: Duration = Duration::from_secs(10);

/// The client of a secured listener.
pub(crate) struct LoginClient {
    listener: Arc<SecuredListener>,
    address: IpAddr,
    queue: AddressQueue,
    /// The principal that TLS gives on an SSL listener.
    certificate_principal: Principal,
    /// Ends when the client's certificate expires, or the listener no longer trusts it.
    certificate_login: Login,
}

impl LoginClient {
    pub(super) fn new(
        listener: Arc<SecuredListener>,
        peer: SocketAddr,
        pending: &PendingLogin,
    ) -> LoginClient {
        LoginClient {
            listener,
            address: peer.ip().to_canonical(),
            queue: pending.queue.clone(),
            certificate_principal: Principal::Anonymous,
            certificate_login: Login::default(),
        }
    }

    /// The login that ends when `proof` or the client's certificate is withdrawn.
    fn login(&self, context: &Arc<Context>, proof: Option<Proof>) -> Login {
        let login = proof.map(|proof| proof.login(context, &self.listener)).unwrap_or_default();
        login.and(self.certificate_login.clone())
    }

    fn log_failure(&self, context: &Context, mechanism: &str, user: Option<&str>, cause: &dyn Display) {
        let (listener, address) = (&self.listener.name, self.address);
        context.audit.login_failed(&FailedLogin { listener, address, mechanism, user, reason: cause });
    }

    fn log_success(&self, context: &Context, mechanism: &str, principal: &Principal) {
        context.audit.logged_in(&self.listener.name, self.address, mechanism, principal.as_str());
    }
}

/// The login of a connection that serves requests.
pub(super) struct Session {
    pub(super) client: LoginClient,
    /// Set on a SASL listener.
    sasl: Option<Authenticator>,
}

impl Session {
    /// Whether `frame` is an ordinary request of a valid session. Every other frame must go through
    /// [`Session::process`].
    pub(super) fn admits(&self, frame: &[u8], now: Instant) -> bool {
        self.sasl.as_ref().is_none_or(|sasl| sasl.admits(frame, now))
    }

    /// The time after which the client must re-authenticate.
    pub(super) fn end(&self) -> Option<Instant> {
        self.sasl.as_ref()?.session_end()
    }

    /// The login, which ends when one of the client's credentials is withdrawn.
    pub(super) fn login(&self) -> &Login {
        self.sasl.as_ref().map_or(&self.client.certificate_login, |sasl| &sasl.login)
    }

    /// Processes a frame of a login or a re-authentication.
    pub(super) async fn process<R: Runtime>(
        &mut self,
        rt: &R,
        context: &Arc<Context>,
        frame: Bytes,
    ) -> Reply {
        let Some(sasl) = &mut self.sasl else { return Reply::Serve };
        let mut random = Random::default();
        random.chunks_exact_mut(8).for_each(|chunk| chunk.copy_from_slice(&rt.draw().to_le_bytes()));
        sasl.process(context, &self.client, frame, random).await
    }
}

/// Why a connection ended before it served requests.
#[derive(Debug, thiserror::Error)]
enum Ended {
    /// This also happens to health checks and liveness probes, so it is not a failed login.
    #[error("{0}")]
    Disconnected(String),
    #[error("{1}")]
    Failed(&'static str, String),
    /// The client got its response, and any failure is logged.
    #[error("the last response is sent")]
    Responded,
}

impl From<io::Error> for Ended {
    fn from(error: io::Error) -> Ended {
        HandshakeError::of(&error).map_or_else(|| Ended::Disconnected(error.to_string()), Ended::of_tls)
    }
}

impl Ended {
    fn log(self, context: &Context, client: &LoginClient) {
        match self {
            Ended::Failed(mechanism, cause) => client.log_failure(context, mechanism, None, &cause),
            end => debug!(address = %client.address, %end, "connection closed before a login"),
        }
    }

    fn of_tls(error: &HandshakeError) -> Ended {
        match error.is_disconnect() {
            true => Ended::Disconnected(error.to_string()),
            false => Ended::Failed("TLS", error.to_string()),
        }
    }
}

/// How a connection continues.
pub(super) enum Protocol<S: Stream> {
    /// With Kafka requests, of which these bytes have been read. On a secured listener, its client has logged
    /// in.
    Kafka(MaybeTls<S>, Vec<u8>, Option<Box<Session>>),
    /// With HTTP requests, each of which logs in.
    Http(Box<HttpConnection>),
}

/// The result of the steps before a connection serves requests.
enum Start {
    /// These bytes of the client's next request have been read.
    LoggedIn(Principal, Vec<u8>),
    /// The client speaks HTTP, and these bytes of its request have been read.
    Http(Vec<u8>),
}

/// Authenticates a new connection and sets its principal. Returns `None` if the connection has ended.
pub(super) async fn log_in<R: Runtime>(
    rt: &R,
    accepted: Accepted<R::Stream>,
    context: &Arc<Context>,
    Port { listener_type, is_http_only, .. }: Port,
    connection: &mut ConnectionState,
    (client, pending): (LoginClient, PendingLogin),
) -> Option<Protocol<R::Stream>> {
    let sasl = client.listener.protocol.uses_sasl().then(|| Authenticator::new(&client));
    let mut session = Box::new(Session { client, sasl });
    let deadline = rt.now() + LOGIN_TIMEOUT + context.logins.failure_delay;
    let steps = async {
        let (mut stream, ahead) = match accepted {
            Accepted::New(stream) => (handshake(rt, stream, context, &mut session.client).await?, Vec::new()),
            Accepted::Started(stream, ahead) => (stream, ahead),
        };
        let start = match session.sasl.is_some() {
            _ if is_http_only => Start::Http(ahead),
            true => {
                exchange(rt, &mut stream, &ahead, context, listener_type, connection, &mut session).await?
            }
            false => Start::LoggedIn(session.client.certificate_principal.clone(), ahead),
        };
        Ok::<_, Ended>((stream, start))
    };
    let ended = tokio::select! { biased;
        () = context.closing() => Ended::Disconnected("the broker is shutting down".to_owned()),
        result = steps => match result {
            Ok((stream, Start::LoggedIn(principal, ahead))) => {
                connection.set_principal(principal);
                return Some(Protocol::Kafka(stream, ahead, Some(session)));
            }
            Ok((stream, Start::Http(ahead))) => {
                let mut handed_over = HttpConnection::new(stream, ahead);
                (handed_over.login, handed_over.pending) = (Some(session.client), Some(pending));
                return Some(Protocol::Http(handed_over));
            }
            Err(ended) => ended,
        },
        () = pending.evicted() => Ended::Failed("none", "too many connections are waiting to log in".to_owned()),
        () = rt.sleep_until(deadline) => match listener_type == ListenerType::Broker && !context.is_open() {
            true => Ended::Disconnected("the broker has not joined the cluster yet".to_owned()),
            false => Ended::Failed("none", format!("the client did not log in within {LOGIN_TIMEOUT:?}")),
        },
    };
    ended.log(context, &session.client);
    None
}

/// Runs only the TLS handshake, for a connection that is not admitted yet. Returns `None` if it has ended.
pub(super) async fn start_tls<R: Runtime>(
    rt: &R,
    stream: R::Stream,
    context: &Context,
    client: &mut LoginClient,
) -> Option<MaybeTls<R::Stream>> {
    handshake(rt, stream, context, client).await.map_err(|ended| ended.log(context, client)).ok()
}

/// Runs the TLS handshake if the listener has TLS, and maps the client's certificate to its principal.
async fn handshake<R: Runtime>(
    rt: &R,
    stream: R::Stream,
    context: &Context,
    client: &mut LoginClient,
) -> Result<MaybeTls<R::Stream>, Ended> {
    let Some(tls) = &client.listener.tls else { return Ok(MaybeTls::Plain(stream)) };
    let acceptor = tls.acceptor.load();
    let accepted = context.logins.limits.compute(&client.queue, acceptor.accept(rt, stream)).await;
    let (stream, certificate) = accepted.map_err(|error| Ended::of_tls(&error))?;
    let Some(certificate) = certificate else { return Ok(stream) };
    if !client.listener.protocol.uses_sasl() {
        let subject = &certificate.subject;
        let user = tls.mapper.map(subject).map(|user| KafkaPrincipal::user(&user));
        let Some(principal) = user.and_then(|user| Principal::new(user, false)) else {
            return Err(Ended::Failed(
                "TLS",
                format!("no rule of ssl.principal.mapping.rules maps {subject}"),
            ));
        };
        client.log_success(context, "TLS", &principal);
        client.certificate_principal = principal;
    }
    let clock = rt.clone();
    client.certificate_login =
        proof::certificate_login(certificate, move || clock.wall_ms(), acceptor, tls.acceptor.clone());
    Ok(stream)
}

/// Reads requests until the SASL login is complete, or the client turns out to speak HTTP. `ahead` has
/// been read already, and is longer than a length prefix only for HTTP.
async fn exchange<R: Runtime>(
    rt: &R,
    stream: &mut MaybeTls<R::Stream>,
    mut ahead: &[u8],
    context: &Arc<Context>,
    listener_type: ListenerType,
    connection: &mut ConnectionState,
    session: &mut Session,
) -> Result<Start, Ended> {
    let failed = |cause: &dyn Display| Ended::Failed("SASL", cause.to_string());
    loop {
        let mut prefix = [0; 4];
        AsyncReadExt::chain(&mut ahead, &mut *stream).read_exact(&mut prefix).await?;
        let (claimed, max) = (i32::from_be_bytes(prefix), session.client.listener.login_bytes_max);
        if ::http::is_request(prefix) {
            return Ok(Start::Http([&prefix, ahead].concat()));
        }
        let Some(length) = usize::try_from(claimed).ok().filter(|length| *length <= max) else {
            return Err(match tls::is_tls_record(&prefix) {
                true => failed(&"the client uses TLS, but the listener is SASL_PLAINTEXT"),
                false => failed(&format!(
                    "a request claims {claimed} bytes; sasl.server.max.receive.size is {max}"
                )),
            });
        };
        let (frame, _charge) = match frames::read_body(stream, length, &context.logins.limits.memory).await {
            Ok(read) => read,
            Err(ReadError::Io(error)) => return Err(error.into()),
            Err(error) => return Err(failed(&error)),
        };
        // As on a PLAINTEXT listener, requests wait until the broker has joined the cluster. It then has the
        // cluster's credentials.
        if listener_type == ListenerType::Broker {
            context.opened().await;
        }
        match session.process(rt, context, frame.clone()).await {
            Reply::Serve => {
                let parsed = handlers::parse(frame).map_err(|error| failed(&error))?;
                match handlers::apply(context, connection, parsed, rt.now()).await {
                    Ok(Outcome::Ready(Ok(response))) => send(stream, response.parts).await?,
                    Ok(Outcome::Ready(Err(error))) | Err(error) => return Err(failed(&error)),
                    Ok(_) => unreachable!("the response to ApiVersions is ready at once"),
                }
            }
            Reply::Send(response) => send(stream, response).await?,
            Reply::LoggedIn(response, principal) => {
                send(stream, response).await?;
                return Ok(Start::LoggedIn(principal, Vec::new()));
            }
            Reply::Close(response) => {
                send(stream, response).await?;
                return Err(Ended::Responded);
            }
        }
    }
}

async fn send<S: AsyncWrite + Unpin>(stream: &mut S, parts: Vec<Bytes>) -> io::Result<()> {
    for part in parts {
        stream.write_all(&part).await?;
    }
    stream.flush().await
}
