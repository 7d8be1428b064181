//! The two halves of a connection after its handshake. They share a stream of tokio-rustls.

use crate::handshake_error::{Cause, HandshakeError};
use crate::record_limit::{self, RecordLimit};
use crate::socket::{BATCH_BYTES, Socket};
use crate::verify::Role;
use runtime::{FileRange, Stream};
use rustls::pki_types::CertificateDer;
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Waker, ready};
use sync::Locked;
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

pub(crate) type Session<S> = tokio_rustls::TlsStream<Socket<S>>;

/// A connection whose handshake is complete.
pub struct TlsStream<S: Stream> {
    pub(crate) reader: TlsReader<S>,
    pub(crate) writer: TlsWriter<S>,
    pub(crate) address: Result<SocketAddr, io::ErrorKind>,
}

impl<S: Stream> TlsStream<S> {
    pub(crate) fn new(session: Session<S>, peer: Role, address: Result<SocketAddr, io::ErrorKind>) -> Self {
        let limit = RecordLimit::of(session.get_ref().1).filter(|_| peer == Role::Client);
        let session = Arc::new(Locked::new(session));
        let reader = TlsReader { session: session.clone(), peer, limit: limit.clone() };
        TlsStream { reader, writer: TlsWriter { session, limit }, address }
    }

    /// The certificates that the peer has sent, its own first.
    pub(crate) fn peer_chain(&self) -> Vec<CertificateDer<'static>> {
        self.reader
            .session
            .with(|session| session.get_ref().1.peer_certificates().unwrap_or_default().to_vec())
    }
}

/// The read half. A FIN without close_notify ends the stream as on TCP: clients often send none, and the
/// length prefix of a request or response reveals a truncation.
pub struct TlsReader<S: Stream> {
    session: Arc<Locked<Session<S>>>,
    peer: Role,
    /// `None` after the read that reports it. See [`runtime::SEND_LIMIT`].
    limit: Option<Arc<RecordLimit>>,
}

impl<S: Stream> TlsReader<S> {
    /// Between two reads, a connection keeps only the ciphertext for which `out` had no space.
    pub(crate) fn poll_read(&mut self, cx: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        if self.limit.take_if(|limit| limit.is_near()).is_some() {
            return Poll::Ready(Err(record_limit::error()));
        }
        let read = self.session.with(|session| {
            let socket = session.get_mut().0;
            socket.wanted = out.remaining().saturating_sub(socket.unread.len());
            let read = Pin::new(&mut *session).poll_read(cx, out);
            session.get_mut().0.unread.shrink_to_fit();
            read
        });
        let Err(error) = ready!(read) else { return Poll::Ready(Ok(())) };
        Poll::Ready(match error.downcast::<rustls::Error>() {
            Ok(error) => Err(io::Error::new(
                io::ErrorKind::InvalidData,
                HandshakeError::new(self.peer, Cause::Tls(error)),
            )),
            Err(error) if error.kind() == io::ErrorKind::UnexpectedEof => Ok(()),
            Err(error) => Err(error),
        })
    }
}

/// The write half. A write may leave ciphertext unsent, so the caller must flush after its last write.
pub struct TlsWriter<S: Stream> {
    session: Arc<Locked<Session<S>>>,
    limit: Option<Arc<RecordLimit>>,
}

impl<S: Stream> TlsWriter<S> {
    pub(crate) fn set_reset_on_close(&self, resets: bool) -> io::Result<()> {
        self.session.with(|session| S::set_reset_on_close(&*session.get_mut().0.writer()?, resets))
    }

    /// Ends the session without close_notify.
    pub(crate) fn drop_without_fin(self) {
        if let Some(writer) = self.session.with(|session| session.get_mut().0.writer.take()) {
            S::drop_without_fin(writer);
        }
    }

    /// Encrypts up to [`BATCH_BYTES`] as full records, however small the buffers are.
    pub(crate) fn poll_write(
        &mut self,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        ready!(self.poll_flush(cx))?;
        let written = self.session.with(|session| Pin::new(session).poll_write_vectored(cx, buffers));
        let bytes = ready!(written).map_err(record_limit::explain)?;
        self.limit.iter().for_each(|limit| limit.count(bytes));
        Poll::Ready(Ok(bytes))
    }

    /// Writes the start of `range`.
    // Not inlined, so that a plain write does not get this stack frame.
    #[inline(never)]
    pub(crate) fn poll_write_range(
        &mut self,
        cx: &mut Context<'_>,
        range: &FileRange,
    ) -> Poll<io::Result<usize>> {
        let mut scratch = [MaybeUninit::uninit(); BATCH_BYTES];
        self.poll_write(cx, &[IoSlice::new(S::read_range(range, &mut scratch)?)])
    }

    pub(crate) fn poll_flush(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.session.with(|session| Pin::new(session).poll_flush(cx))
    }

    pub(crate) fn poll_shutdown(&mut self, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.session.with(|session| Pin::new(session).poll_shutdown(cx))
    }
}

impl<S: Stream> Drop for TlsWriter<S> {
    /// Sends close_notify if the socket has space. The socket then sends FIN.
    fn drop(&mut self) {
        self.session.with(|session| {
            session.get_mut().1.send_close_notify();
            let _ = Pin::new(&mut *session).poll_flush(&mut Context::from_waker(Waker::noop()));
            session.get_mut().0.writer = None;
        });
    }
}

#[cfg(test)]
#[path = "session_test.rs"]
mod tests;
