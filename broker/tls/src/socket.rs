//! The socket below tokio-rustls. It reads in batches, because rustls requests only 4 KiB at a time, and it
//! lets the write half close before the read half.

use crate::handshake::Received;
use runtime::Stream;
use std::collections::VecDeque;
use std::io::{self, IoSlice, Read};
use std::pin::{Pin, pin};
use std::task::{Context, Poll, ready};
use tokio::io::{AsyncRead, AsyncReadExt, AsyncWrite, ReadBuf};

/// The most bytes that one system call reads or writes: eight full records. It is also the most that a writer
/// holds while the socket is full.
pub(crate) const BATCH_BYTES: usize = 128 * 1024;

/// The smallest read from the socket: a full record with its header and tag.
pub(crate) const RECORD_BYTES: usize = 16 * 1024 + 32;

pub(crate) struct Socket<S: Stream> {
    pub reader: S::Reader,
    /// `None` after the write half was dropped.
    pub writer: Option<S::Writer>,
    /// The rest of the last batch.
    pub unread: VecDeque<u8>,
    /// The bytes for which the current read still has space.
    pub wanted: usize,
    /// `None` after the handshake.
    pub handshake: Option<Received>,
}

impl<S: Stream> Socket<S> {
    pub fn writer(&mut self) -> io::Result<Pin<&mut S::Writer>> {
        self.writer.as_mut().map(Pin::new).ok_or(io::ErrorKind::BrokenPipe.into())
    }
}

impl<S: Stream> AsyncRead for Socket<S> {
    fn poll_read(self: Pin<&mut Self>, cx: &mut Context<'_>, out: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        let socket = self.get_mut();
        if let Some(received) = &mut socket.handshake {
            ready!(received.poll_limit(cx))?;
        }
        if socket.unread.is_empty() {
            let mut batch = Vec::with_capacity(socket.wanted.clamp(RECORD_BYTES, BATCH_BYTES));
            ready!(pin!(socket.reader.read_buf(&mut batch)).poll(cx))?;
            socket.wanted = socket.wanted.saturating_sub(batch.len());
            socket.unread = batch.into();
        }
        let space = out.initialize_unfilled();
        let bytes = socket.unread.read(space)?;
        if let Some(received) = &mut socket.handshake {
            received.add(&space[..bytes])?;
        }
        out.advance(bytes);
        Poll::Ready(Ok(()))
    }
}

impl<S: Stream> AsyncWrite for Socket<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        self.get_mut().writer()?.poll_write(cx, buffer)
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.get_mut().writer()?.poll_write_vectored(cx, buffers)
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().writer()?.poll_flush(cx)
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.get_mut().writer()?.poll_shutdown(cx)
    }
}
