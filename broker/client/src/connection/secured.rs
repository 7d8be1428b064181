//! Opens a connection with TLS or SASL, and renews its SASL session (KIP-368).
//!
//! ```text
//! connect ─▶ TLS handshake ─▶ login ─▶ requests ─▶ login ─▶ requests ─▶ …
//! ```
//!
//! The writer task logs in again between two requests. The broker first responds to the requests that are
//! already in flight, and later ones wait in the queue, so none is lost or reordered.

use super::{Connection, Expected, Outgoing, write_frame};
use crate::environment::{ClientRuntime, ToClientRuntime};
use crate::error::ConnectError;
use crate::security::login::{Transport, call, log_in};
use crate::security::{OpenError, Security};
use crate::socket::Socket;
use bytes::Bytes;
use futures_util::future::BoxFuture;
use model::security::SecurityProtocol;
use model::time::Instant;
use protocol::messages::api_versions::ApiVersionsRequest;
use runtime::Stream;
use std::io;
use std::net::SocketAddr;
use tls::{HandshakeError, MaybeTls};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, AsyncWriteExt};
use tokio::sync::{mpsc, oneshot};

/// Maximum size of a response before the login has completed.
const SETUP_RESPONSE_BYTES_MAX: usize = 512 << 10;

impl Connection {
    /// Like [`Connection::open`], with the TLS handshake and the login that `security` asks for. The broker's
    /// certificate must name `host`.
    pub fn open_secured<'a>(
        runtime: &'a dyn ToClientRuntime,
        addr: SocketAddr,
        host: &'a str,
        client_id: &'a str,
        security: &'a Security,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<Connection, OpenError>> {
        Box::pin(async move {
            let runtime = &runtime.to_client_runtime();
            let stream = Self::connect(runtime, addr, deadline).await?;
            Self::open_on(runtime, stream, host, client_id, security, deadline).await
        })
    }

    /// Like [`Connection::open_secured`], on a stream that is already connected.
    pub fn open_on<'a>(
        runtime: &'a ClientRuntime,
        stream: Socket,
        host: &'a str,
        client_id: &'a str,
        security: &'a Security,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<Connection, OpenError>> {
        Box::pin(async move {
            if security.protocol() == SecurityProtocol::Plaintext {
                return Ok(Connection::start_plaintext(runtime, client_id, stream));
            }
            // The box keeps the futures of plaintext connections small.
            let setting_up = Box::pin(set_up(runtime, stream, host, client_id, security));
            let (stream, renew_at) = tokio::select! {
                biased;
                done = setting_up => done.inspect_err(|error| security.record_failure(error))?,
                () = runtime.sleep_until(deadline) => return Err(ConnectError::TimedOut.into()),
            };
            let (reader, to) = stream.into_split();
            let session = Session {
                runtime: runtime.clone(),
                client_id: client_id.to_owned(),
                security: security.clone(),
                renew_at,
            };
            let mut connection = Connection::start(runtime, client_id, reader, |outgoing, expect| {
                session.write(Writer { to, expect }, outgoing)
            });
            connection.is_secured = true;
            Ok(connection)
        })
    }
}

/// Returns the stream, and the time at which to log in again if the session expires.
pub(super) async fn set_up(
    runtime: &ClientRuntime,
    stream: Socket,
    host: &str,
    client_id: &str,
    security: &Security,
) -> Result<(MaybeTls<Socket>, Option<Instant>), OpenError> {
    let mut stream = Unsplit(match security.connector() {
        Some(tls) => runtime.start_tls(&tls, host, stream).await.map_err(|error| handshake_error(&error))?,
        None => MaybeTls::Plain(stream),
    });
    if !security.protocol().uses_sasl() {
        // With TLS 1.3, the client learns of a rejected client certificate only when it reads.
        call(&mut stream, client_id, 0, &ApiVersionsRequest::default()).await?;
    }
    let renew_at = log_in(runtime, security, client_id, &mut stream).await?;
    Ok((stream.0, renew_at))
}

fn handshake_error(error: &HandshakeError) -> OpenError {
    match error.is_disconnect() {
        true => OpenError::Interrupted(error.to_string()),
        false => OpenError::rejected(error),
    }
}

fn lost(error: io::Error) -> OpenError {
    match HandshakeError::of(&error) {
        Some(error) => handshake_error(error),
        None => OpenError::Interrupted(format!("connection lost during authentication: {}", error.kind())),
    }
}

/// A stream that no task serves yet.
pub(super) struct Unsplit<S>(pub(super) S);

impl<S: AsyncRead + AsyncWrite + Send + Unpin> Transport for Unsplit<S> {
    async fn round_trip(&mut self, _: i32, frame: Vec<Bytes>) -> Result<Bytes, OpenError> {
        // If the broker has closed the connection, the read may still return a TLS alert with its reason.
        let written = write_frame(&mut self.0, frame).await;
        let mut prefix = [0; 4];
        self.0.read_exact(&mut prefix).await.map_err(lost)?;
        written.map_err(lost)?;
        if tls::is_tls_record(&prefix) {
            return Err(OpenError::rejected(
                "the listener uses TLS: set security.protocol to SASL_SSL or SSL",
            ));
        }
        let length = u32::from_be_bytes(prefix) as usize;
        if length > SETUP_RESPONSE_BYTES_MAX {
            let why = format!("invalid response length of {length} bytes: is it a Kafka listener?");
            return Err(OpenError::Interrupted(why));
        }
        let mut response = Vec::new();
        (&mut self.0).take(length as u64).read_to_end(&mut response).await.map_err(lost)?;
        if response.len() < length {
            return Err(lost(io::ErrorKind::UnexpectedEof.into()));
        }
        Ok(response.into())
    }
}

/// The write half of a connection whose reader task is running.
struct Writer<W> {
    to: W,
    expect: mpsc::Sender<Expected>,
}

impl<W: AsyncWrite + Send + Unpin> Writer<W> {
    async fn send(&mut self, Outgoing { frame, expected }: Outgoing) -> io::Result<()> {
        if let Some(expected) = expected {
            self.expect.send(expected).await.map_err(|_| io::ErrorKind::BrokenPipe)?;
        }
        write_frame(&mut self.to, frame).await
    }
}

impl<W: AsyncWrite + Send + Unpin> Transport for Writer<W> {
    /// It has no timeout: a caller whose request waits behind it drops the connection at its own deadline.
    async fn round_trip(&mut self, correlation_id: i32, frame: Vec<Bytes>) -> Result<Bytes, OpenError> {
        let (response, received) = oneshot::channel();
        self.send(Outgoing { frame, expected: Some(Expected { correlation_id, response }) })
            .await
            .map_err(lost)?;
        received.await.ok().and_then(Result::ok).ok_or_else(|| lost(io::ErrorKind::UnexpectedEof.into()))
    }
}

/// What the writer task needs to log in again.
struct Session {
    runtime: ClientRuntime,
    client_id: String,
    security: Security,
    renew_at: Option<Instant>,
}

impl Session {
    /// Writes frames in order. After a failed login it closes the connection, so that the owner's next
    /// connection reports the cause.
    async fn write(
        mut self,
        mut writer: Writer<impl AsyncWrite + Send + Unpin>,
        mut outgoing: mpsc::Receiver<Outgoing>,
    ) {
        loop {
            let renew_at = self.renew_at;
            if renew_at.is_some_and(|at| at <= self.runtime.now()) {
                match Box::pin(log_in(&self.runtime, &self.security, &self.client_id, &mut writer)).await {
                    Ok(renew_at) => self.renew_at = renew_at,
                    Err(error) => break self.security.record_failure(&error),
                }
                // One request follows each login, so that even the shortest sessions make progress.
                if let Ok(next) = outgoing.try_recv()
                    && writer.send(next).await.is_err()
                {
                    break;
                }
                continue;
            }
            let next = tokio::select! {
                biased;
                () = async { self.runtime.sleep_until(renew_at.unwrap_or_default()).await }, if renew_at.is_some() => continue,
                next = outgoing.recv() => next,
            };
            let Some(next) = next else { break };
            if writer.send(next).await.is_err() {
                break;
            }
        }
        drop(outgoing);
        // The connection may already be closed.
        let _ = writer.to.shutdown().await;
    }
}

#[cfg(test)]
#[path = "secured_test.rs"]
mod tests;
