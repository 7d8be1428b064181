//! A stream that is either plain or TLS. The plain variant passes every call through, and the state of TLS is
//! boxed, so a plain connection pays only for a branch.

use crate::session::{TlsReader, TlsStream, TlsWriter};
use runtime::{FileRange, Stream};
use std::future::poll_fn;
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

/// A connection of any listener. The caller must flush after the last write of a request or response.
pub enum MaybeTls<S: Stream> {
    /// Not encrypted.
    Plain(S),
    /// From an [`Acceptor`](crate::Acceptor) or a [`Connector`](crate::Connector).
    Tls(Box<TlsStream<S>>),
}

/// The read half of a [`MaybeTls`].
pub enum Reader<S: Stream> {
    /// Not encrypted.
    Plain(S::Reader),
    /// Encrypted.
    Tls(Box<TlsReader<S>>),
}

/// The write half of a [`MaybeTls`]. The caller must flush after the last write of a request or response.
pub enum Writer<S: Stream> {
    /// Not encrypted.
    Plain(S::Writer),
    /// Encrypted.
    Tls(Box<TlsWriter<S>>),
}

impl<S: Stream> Stream for MaybeTls<S> {
    type Reader = Reader<S>;
    type Writer = Writer<S>;

    fn into_split(self) -> (Self::Reader, Self::Writer) {
        match self {
            Self::Plain(plain) => {
                let (reader, writer) = plain.into_split();
                (Reader::Plain(reader), Writer::Plain(writer))
            }
            Self::Tls(tls) => (Reader::Tls(Box::new(tls.reader)), Writer::Tls(Box::new(tls.writer))),
        }
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        match self {
            Self::Plain(plain) => plain.peer_addr(),
            Self::Tls(tls) => Ok(tls.address?),
        }
    }

    /// Fails after a handshake, which has split the socket. Set the sizes before it.
    fn set_buffer_sizes(&self, send: Option<u32>, receive: Option<u32>) -> io::Result<()> {
        match self {
            Self::Plain(plain) => plain.set_buffer_sizes(send, receive),
            Self::Tls(_) => Err(io::ErrorKind::Unsupported.into()),
        }
    }

    fn set_reset_on_close(writer: &Self::Writer, resets: bool) -> io::Result<()> {
        match writer {
            Writer::Plain(plain) => S::set_reset_on_close(plain, resets),
            Writer::Tls(tls) => tls.set_reset_on_close(resets),
        }
    }

    fn drop_without_fin(writer: Self::Writer) {
        match writer {
            Writer::Plain(plain) => S::drop_without_fin(plain),
            Writer::Tls(tls) => tls.drop_without_fin(),
        }
    }

    async fn send_range(writer: &mut Self::Writer, range: &FileRange) -> io::Result<usize> {
        match writer {
            Writer::Plain(plain) => S::send_range(plain, range).await,
            Writer::Tls(tls) => {
                // The pages may be evicted while the socket is full, so they are loaded after that wait.
                poll_fn(|cx| tls.poll_flush(cx)).await?;
                S::load_range(range).await;
                poll_fn(|cx| tls.poll_write_range(cx, range)).await
            }
        }
    }

    async fn load_range(range: &FileRange) {
        S::load_range(range).await;
    }

    fn read_range<'a>(range: &FileRange, buffer: &'a mut [MaybeUninit<u8>]) -> io::Result<&'a [u8]> {
        S::read_range(range, buffer)
    }
}

impl<S: Stream> AsyncRead for MaybeTls<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_read(cx, buffer),
            Self::Tls(tls) => tls.reader.poll_read(cx, buffer),
        }
    }
}

impl<S: Stream> AsyncWrite for MaybeTls<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_write(cx, buffer),
            Self::Tls(tls) => tls.writer.poll_write(cx, &[IoSlice::new(buffer)]),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_write_vectored(cx, buffers),
            Self::Tls(tls) => tls.writer.poll_write(cx, buffers),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_flush(cx),
            Self::Tls(tls) => tls.writer.poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_shutdown(cx),
            Self::Tls(tls) => tls.writer.poll_shutdown(cx),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(plain) => plain.is_write_vectored(),
            Self::Tls(_) => true,
        }
    }
}

impl<S: Stream> AsyncRead for Reader<S> {
    fn poll_read(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffer: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_read(cx, buffer),
            Self::Tls(tls) => tls.poll_read(cx, buffer),
        }
    }
}

impl<S: Stream> AsyncWrite for Writer<S> {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context<'_>, buffer: &[u8]) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_write(cx, buffer),
            Self::Tls(tls) => tls.poll_write(cx, &[IoSlice::new(buffer)]),
        }
    }

    fn poll_write_vectored(
        self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buffers: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_write_vectored(cx, buffers),
            Self::Tls(tls) => tls.poll_write(cx, buffers),
        }
    }

    fn poll_flush(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_flush(cx),
            Self::Tls(tls) => tls.poll_flush(cx),
        }
    }

    fn poll_shutdown(self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        match self.get_mut() {
            Self::Plain(plain) => Pin::new(plain).poll_shutdown(cx),
            Self::Tls(tls) => tls.poll_shutdown(cx),
        }
    }

    fn is_write_vectored(&self) -> bool {
        match self {
            Self::Plain(plain) => plain.is_write_vectored(),
            Self::Tls(_) => true,
        }
    }
}
