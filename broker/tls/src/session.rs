//! Encrypts and decrypts a connection after its handshake.
//!
//! Each half owns its half of the socket, and the two share the rustls connection. Large reads and file
//! ranges pass through the stack, so an idle connection holds no buffer for them.

use crate::handshake_error::{Cause, HandshakeError};
use crate::record_limit::{self, RecordLimit};
use crate::verify::Role;
use runtime::{FileRange, Stream};
use rustls::Connection;
use rustls::pki_types::CertificateDer;
use std::io::{self, BufRead, IoSlice, Write};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use sync::Locked;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// The most bytes that one system call reads or writes: eight full records. It is also the most that a writer
/// holds while the socket is full.
const BATCH_BYTES: usize = 128 * 1024;

/// The smallest read from the socket: a full record with its header and tag.
const RECORD_BYTES: usize = 16 * 1024 + 32;

/// A connection whose handshake is complete.
pub struct TlsStream<S: Stream> {
    pub(crate) reader: TlsReader<S::Reader>,
    pub(crate) writer: TlsWriter<S::Writer>,
    pub(crate) address: Result<SocketAddr, io::ErrorKind>,
}

impl<S: Stream> TlsStream<S> {
    pub(crate) fn new(
        mut connection: Connection,
        reader: S::Reader,
        writer: S::Writer,
        address: Result<SocketAddr, io::ErrorKind>,
    ) -> TlsStream<S> {
        connection.set_buffer_limit(Some(BATCH_BYTES));
        let limit = RecordLimit::of(&connection);
        let connection = Arc::new(Locked::new(connection));
        let reader = TlsReader {
            socket: reader,
            connection: connection.clone(),
            unread: Vec::new(),
            limit: limit.clone(),
        };
        TlsStream { reader, writer: TlsWriter { socket: Some(writer), connection, limit }, address }
    }

    /// The certificates that the peer has sent, its own first.
    pub(crate) fn peer_chain(&self) -> Vec<CertificateDer<'static>> {
        self.reader.connection.with(|connection| connection.peer_certificates().unwrap_or_default().to_vec())
    }
}

pub(crate) fn peer_role(connection: &Connection) -> Role {
    match connection {
        Connection::Client(_) => Role::Server,
        Connection::Server(_) => Role::Client,
    }
}

/// The read half. A FIN without close_notify ends the stream as on TCP: clients often send none, and the
/// length prefix of a request or response reveals a truncation.
pub struct TlsReader<R> {
    socket: R,
    connection: Arc<Locked<Connection>>,
    /// Ciphertext for which the caller's buffer had no space. At most [`RECORD_BYTES`].
    unread: Vec<u8>,
    /// `None` after the read that reports it. See [`runtime::SEND_LIMIT`].
    limit: Option<Arc<RecordLimit>>,
}

impl<R: AsyncRead + Unpin> TlsReader<R> {
    // Not inlined, so that a plain read does not get this stack frame.
    #[inline(never)]
    pub(crate) fn poll_read(&mut self, cx: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.limit.take_if(|limit| limit.is_near()).is_some() {
            return Poll::Ready(Err(record_limit::error()));
        }
        let space = out.remaining();
        let unread = std::mem::take(&mut self.unread);
        let mut ended = self.decrypt(&unread, out)?;
        while !ended && space > 0 && out.remaining() == space {
            let mut scratch = [MaybeUninit::uninit(); BATCH_BYTES];
            let mut input = ReadBuf::uninit(&mut scratch[..space.clamp(RECORD_BYTES, BATCH_BYTES)]);
            ready!(Pin::new(&mut self.socket).poll_read(cx, &mut input))?;
            ended = input.filled().is_empty() || self.decrypt(input.filled(), out)?;
        }
        Poll::Ready(Ok(()))
    }

    /// Fills `out` from earlier records and from `input`, and keeps the rest of `input`. Returns whether the
    /// peer's close_notify was reached.
    fn decrypt(&mut self, mut input: &[u8], out: &mut ReadBuf<'_>) -> io::Result<bool> {
        self.connection.with(|connection| {
            while out.remaining() > 0 {
                let mut plaintext = connection.reader();
                match plaintext.fill_buf() {
                    Ok([]) => return Ok(true),
                    Ok(chunk) => {
                        let bytes = chunk.len().min(out.remaining());
                        out.put_slice(&chunk[..bytes]);
                        plaintext.consume(bytes);
                    }
                    Err(error) if error.kind() != io::ErrorKind::WouldBlock => return Err(error),
                    Err(_) if input.is_empty() => break,
                    Err(_) => {
                        connection.read_tls(&mut input)?;
                        if let Err(error) = connection.process_new_packets() {
                            let error = HandshakeError::new(peer_role(connection), Cause::Tls(error));
                            return Err(io::Error::new(io::ErrorKind::InvalidData, error));
                        }
                    }
                }
            }
            self.unread = input.to_vec();
            Ok(false)
        })
    }
}

/// The write half. A write may leave ciphertext unsent, so the caller must flush after its last write.
pub struct TlsWriter<W: AsyncWrite + Unpin> {
    /// `None` only in the destructor that follows [`TlsWriter::into_socket`].
    socket: Option<W>,
    connection: Arc<Locked<Connection>>,
    limit: Option<Arc<RecordLimit>>,
}

const HAS_SOCKET: &str = "a writer has its socket until it is dropped";

impl<W: AsyncWrite + Unpin> TlsWriter<W> {
    pub(crate) fn socket(&self) -> &W {
        self.socket.as_ref().expect(HAS_SOCKET)
    }

    /// Ends the session without close_notify.
    pub(crate) fn into_socket(mut self) -> W {
        self.socket.take().expect(HAS_SOCKET)
    }

    /// Encrypts up to [`BATCH_BYTES`] as full records, however small the buffers are.
    pub(crate) fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        let socket = self.socket.as_mut().expect(HAS_SOCKET);
        self.connection.with(|connection| {
            ready!(poll_send(connection, socket, cx))?;
            let bytes = connection.writer().write_vectored(buffers).map_err(record_limit::explain)?;
            self.limit.iter().for_each(|limit| limit.count(bytes));
            // The bytes count as written even if the socket is full.
            let _ = poll_send(connection, socket, cx)?;
            Poll::Ready(Ok(bytes))
        })
    }

    /// Writes the start of `range`, which `S` reads.
    #[inline(never)]
    pub(crate) fn poll_write_range<S: Stream>(
        &mut self,
        cx: &mut Context<'_>,
        range: &FileRange,
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_flush(cx))?;
        let mut scratch = [MaybeUninit::uninit(); BATCH_BYTES];
        self.poll_write(cx, &[IoSlice::new(S::read_range(range, &mut scratch)?)])
    }

    pub(crate) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        let socket = self.socket.as_mut().expect(HAS_SOCKET);
        self.connection.with(|connection| poll_send(connection, socket, cx))
    }

    pub(crate) fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        ready!(self.poll_close_notify(cx))?;
        Pin::new(self.socket.as_mut().expect(HAS_SOCKET)).poll_shutdown(cx)
    }

    /// rustls queues close_notify only once, and not after a fatal alert.
    fn poll_close_notify(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.connection.with(|connection| connection.send_close_notify());
        self.poll_flush(cx)
    }
}

impl<W: AsyncWrite + Unpin> Drop for TlsWriter<W> {
    /// Sends close_notify, or the alert of a failed read, if the socket has space. The socket then sends FIN.
    fn drop(&mut self) {
        if self.socket.is_some() {
            let _ = self.poll_close_notify(&mut Context::from_waker(Waker::noop()));
        }
    }
}

/// Writes all ciphertext that `connection` holds.
pub(crate) fn poll_send<W: AsyncWrite + Unpin>(
    connection: &mut Connection,
    socket: &mut W,
    cx: &mut Context<'_>,
) -> Poll<io::Result<()>> {
    while connection.wants_write() {
        match connection.write_tls(&mut NonBlocking { socket: &mut *socket, cx: &mut *cx }) {
            Ok(0) => return Poll::Ready(Err(io::ErrorKind::WriteZero.into())),
            Ok(_) => {}
            Err(error) if error.kind() == io::ErrorKind::WouldBlock => return Poll::Pending,
            Err(error) => return Poll::Ready(Err(error)),
        }
    }
    Poll::Ready(Ok(()))
}

/// A socket as the `Write` that rustls takes. `Pending` becomes `WouldBlock`.
struct NonBlocking<'a, 'b, W> {
    socket: &'a mut W,
    cx: &'a mut Context<'b>,
}

impl<W: AsyncWrite + Unpin> Write for NonBlocking<'_, '_, W> {
    fn write(&mut self, buffer: &[u8]) -> io::Result<usize> {
        self.write_vectored(&[IoSlice::new(buffer)])
    }

    fn write_vectored(&mut self, buffers: &[IoSlice<'_>]) -> io::Result<usize> {
        match Pin::new(&mut *self.socket).poll_write_vectored(self.cx, buffers) {
            Poll::Ready(written) => written,
            Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
        }
    }

    fn flush(&mut self) -> io::Result<()> {
        Ok(())
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
