//! Runs a TLS handshake within a byte limit, and makes sure that the peer learns why it failed.

use crate::handshake_error::{Cause, HandshakeError};
use crate::session::{TlsStream, peer_role, poll_send};
use crate::verify::Role;
use model::time::Duration;
use runtime::{Runtime, Stream};
use rustls::Connection;
use std::future::{Future, poll_fn};
use std::io;
use std::pin::Pin;
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncWriteExt, ReadBuf};

/// The bytes that a client may send before its handshake is complete. Java limits a handshake message to
/// this.
const CLIENT_BYTES_MAX: usize = 32 * 1024;

/// The same for a server, which also sends the names of the CAs that it trusts.
const SERVER_BYTES_MAX: usize = 128 * 1024;

/// The size of one read.
const READ_BYTES: usize = 4096;

/// How long the peer has to read an alert. Closing a socket with unread input resets the connection, and the
/// peer may then report the reset instead of the alert.
const LINGER: Duration = Duration::from_millis(100);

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

/// Completes the handshake. After a failure it sends the alert, and waits until the peer closes the
/// connection or `linger` completes.
pub(crate) async fn run<S: Stream>(
    connection: Box<Connection>,
    stream: S,
    linger: impl Future<Output = ()>,
) -> Result<TlsStream<S>, HandshakeError> {
    let peer = peer_role(&connection);
    let address = stream.peer_addr().map_err(|error| error.kind());
    let (reader, writer) = stream.into_split();
    let mut handshake = Handshake::<S> { connection, reader, writer, peer, received: 0, prefix: Vec::new() };
    let Err(cause) = poll_fn(|cx| handshake.poll_complete(cx)).await else {
        return Ok(TlsStream::new(*handshake.connection, handshake.reader, handshake.writer, address));
    };
    if matches!(cause, Cause::Tls(_) | Cause::NotTls | Cause::Http) {
        tokio::select! {
            biased;
            _ = handshake.reject(&cause) => {}
            () = linger => {}
        }
    }
    Err(HandshakeError::new(peer, cause))
}

struct Handshake<S: Stream> {
    connection: Box<Connection>,
    reader: S::Reader,
    writer: S::Writer,
    peer: Role,
    received: usize,
    /// The first four bytes received.
    prefix: Vec<u8>,
}

impl<S: Stream> Handshake<S> {
    fn poll_complete(&mut self, cx: &mut Context<'_>) -> Poll<Result<(), Cause>> {
        loop {
            ready!(poll_send(&mut self.connection, &mut self.writer, cx)).map_err(Cause::Io)?;
            if !self.connection.is_handshaking() {
                return Poll::Ready(Ok(()));
            }
            let mut scratch = [0; READ_BYTES];
            let mut input = ready!(self.poll_receive(cx, &mut scratch))?;
            self.prefix.extend(input.iter().take(4 - self.prefix.len()));
            // rustls reads nothing after the peer's close_notify.
            while !input.is_empty() && self.connection.read_tls(&mut input).map_err(Cause::Io)? > 0 {
                self.connection.process_new_packets().map_err(|error| self.classify(error))?;
            }
        }
    }

    /// Reads at least one byte, within the limit.
    fn poll_receive<'a>(
        &mut self,
        cx: &mut Context<'_>,
        scratch: &'a mut [u8],
    ) -> Poll<Result<&'a [u8], Cause>> {
        let bytes_max = if self.peer == Role::Client { CLIENT_BYTES_MAX } else { SERVER_BYTES_MAX };
        if self.received >= bytes_max {
            return Poll::Ready(Err(Cause::TooLarge(bytes_max)));
        }
        let mut buffer = ReadBuf::new(scratch);
        let read = ready!(Pin::new(&mut self.reader).poll_read(cx, &mut buffer));
        let bytes = buffer.filled().len();
        self.received += bytes;
        Poll::Ready(match read {
            Ok(()) if bytes > 0 => Ok(&scratch[..bytes]),
            Err(error) if error.kind() != io::ErrorKind::ConnectionReset => Err(Cause::Io(error)),
            _ if self.received == 0 => Err(Cause::ClosedAtStart),
            _ => Err(Cause::Closed),
        })
    }

    fn classify(&self, error: rustls::Error) -> Cause {
        match &self.prefix[..] {
            prefix if is_tls_record(prefix) => Cause::Tls(error),
            b"GET " | b"HEAD" | b"POST" | b"PUT " | b"DELE" | b"OPTI" | b"PATC"
                if self.peer == Role::Client =>
            {
                Cause::Http
            }
            _ => Cause::NotTls,
        }
    }

    async fn reject(&mut self, cause: &Cause) -> io::Result<()> {
        match cause {
            Cause::Http => self.writer.write_all(HTTP_RESPONSE).await?,
            _ => poll_fn(|cx| poll_send(&mut self.connection, &mut self.writer, cx)).await?,
        }
        self.writer.shutdown().await?;
        while poll_fn(|cx| self.poll_receive(cx, &mut [0; READ_BYTES]).map(|read| read.is_ok())).await {}
        Ok(())
    }
}

#[cfg(test)]
#[path = "handshake_test.rs"]
mod tests;
