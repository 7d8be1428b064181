//! Runs a TLS handshake within a byte limit, and makes sure that the peer learns why it failed.

use crate::handshake_error::{Cause, HandshakeError};
use crate::session::{Session, TlsStream};
use crate::socket::Socket;
use crate::verify::Role;
use model::time::Duration;
use runtime::{Runtime, Stream};
use std::collections::VecDeque;
use std::task::{Context, Poll};
use std::{io, mem};
use tokio::io::{AsyncReadExt, AsyncWriteExt};

/// The bytes that a client may send before its handshake is complete. Java limits a handshake message to
/// this.
const CLIENT_BYTES_MAX: usize = 32 * 1024;

/// The same for a server, which also sends the names of the CAs that it trusts.
const SERVER_BYTES_MAX: usize = 128 * 1024;

/// How long the peer has to read an alert. Closing a socket with unread input resets the connection, and the
/// peer may then report the reset instead of the alert.
pub const LINGER: Duration = Duration::from_millis(100);

const HTTP_RESPONSE: &[u8] =
    b"HTTP/1.1 400 Bad Request\r\nContent-Type: text/plain\r\nContent-Length: 38\r\n\
                               Connection: close\r\n\r\nThis listener uses TLS. Use https://.\n";

/// Whether `prefix`, the first bytes from a peer, starts a TLS alert or handshake record.
pub fn is_tls_record(prefix: &[u8]) -> bool {
    matches!(prefix, [0x15 | 0x16, 3, 0..=4, ..])
}

/// Completes [`LINGER`] after it is first polled.
pub(crate) async fn linger<R: Runtime>(rt: &R) {
    rt.sleep_until(rt.now() + LINGER).await;
}

/// Completes the handshake that `start` begins. After a failure it waits until the peer closes the connection
/// or `linger` completes.
pub(crate) async fn run<
    S: Stream,
    T: Into<Session<S>>,
    F: Future<Output = Result<T, (io::Error, Socket<S>)>>,
>(
    peer: Role,
    stream: S,
    start: impl FnOnce(Socket<S>) -> F,
    linger: impl Future<Output = ()>,
) -> Result<TlsStream<S>, HandshakeError> {
    let address = stream.peer_addr().map_err(|error| error.kind());
    let (reader, writer) = stream.into_split();
    let handshake = Some(Received { peer, bytes: 0, prefix: Vec::new(), reached_limit: false });
    let socket = Socket { reader, writer: Some(writer), unread: VecDeque::new(), wanted: 0, handshake };
    let (error, mut socket) = match start(socket).await.map(T::into) {
        Ok(mut session) => {
            session.get_mut().0.handshake = None;
            return Ok(TlsStream::new(session, peer, address));
        }
        Err(failure) => failure,
    };
    let cause = socket.handshake.take().expect("it ends only with a success").explain(error);
    let is_http = matches!(cause, Cause::Http);
    let close = async {
        if is_http {
            socket.write_all(HTTP_RESPONSE).await?;
        }
        socket.shutdown().await?;
        tokio::io::copy(&mut socket.reader.take(CLIENT_BYTES_MAX as u64), &mut tokio::io::sink()).await
    };
    if matches!(cause, Cause::Tls(_) | Cause::NotTls | Cause::Http) {
        tokio::select! {
            biased;
            _ = close => {}
            () = linger => {}
        }
    }
    Err(HandshakeError::new(peer, cause))
}

/// What the peer has sent during the handshake.
pub(crate) struct Received {
    peer: Role,
    bytes: usize,
    /// The first four bytes.
    prefix: Vec<u8>,
    reached_limit: bool,
}

impl Received {
    /// Precedes each read. tokio-rustls reads beyond the end of a handshake until a read is pending, so the
    /// first read at the limit is pending, and only the next one fails.
    pub fn poll_limit(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        if self.bytes < self.bytes_max() {
            return Poll::Ready(Ok(()));
        }
        if mem::replace(&mut self.reached_limit, true) {
            return Poll::Ready(Err(io::ErrorKind::QuotaExceeded.into()));
        }
        cx.waker().wake_by_ref();
        Poll::Pending
    }

    /// Fails for HTTP, so that rustls sends no alert before the response.
    pub fn add(&mut self, input: &[u8]) -> io::Result<()> {
        self.bytes += input.len();
        self.prefix.extend(input.iter().take(4 - self.prefix.len()));
        if self.is_http() { Err(io::ErrorKind::InvalidData.into()) } else { Ok(()) }
    }

    fn bytes_max(&self) -> usize {
        if self.peer == Role::Client { CLIENT_BYTES_MAX } else { SERVER_BYTES_MAX }
    }

    fn is_http(&self) -> bool {
        self.peer == Role::Client
            && matches!(&self.prefix[..], b"GET " | b"HEAD" | b"POST" | b"PUT " | b"DELE" | b"OPTI" | b"PATC")
    }

    fn explain(&self, error: io::Error) -> Cause {
        match error.downcast::<rustls::Error>() {
            _ if self.is_http() => Cause::Http,
            Ok(error) if self.bytes == 0 || is_tls_record(&self.prefix) => Cause::Tls(error),
            Ok(_) => Cause::NotTls,
            Err(error) => match error.kind() {
                io::ErrorKind::QuotaExceeded => Cause::TooLarge(self.bytes_max()),
                io::ErrorKind::UnexpectedEof | io::ErrorKind::ConnectionReset => {
                    if self.bytes == 0 {
                        Cause::ClosedAtStart
                    } else {
                        Cause::Closed
                    }
                }
                _ => Cause::Io(error),
            },
        }
    }
}

#[cfg(test)]
#[path = "handshake_test.rs"]
mod tests;
