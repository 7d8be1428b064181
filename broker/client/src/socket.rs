//! A connected stream of any runtime.

use runtime::Stream;
use std::io::{self, IoSlice};
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};

type Reader = Box<dyn AsyncRead + Send + Unpin>;
type Writer = Box<dyn AsyncWrite + Send + Unpin>;

/// A [`Stream`] whose type is erased.
pub struct Socket(Box<dyn AnyStream>);

impl Socket {
    /// Wraps a connected stream.
    pub fn new(stream: impl Stream) -> Socket {
        Socket(Box::new(stream))
    }
}

/// The part of [`Stream`] that a client uses, in a form that allows a trait object.
trait AnyStream: AsyncRead + AsyncWrite + Send + Unpin {
    fn into_halves(self: Box<Self>) -> (Reader, Writer);
    fn peer(&self) -> io::Result<SocketAddr>;
    fn set_buffers(&self, send: Option<u32>, receive: Option<u32>) -> io::Result<()>;
}

impl<S: Stream> AnyStream for S {
    fn into_halves(self: Box<Self>) -> (Reader, Writer) {
        let (reader, writer) = S::into_split(*self);
        (Box::new(reader), Box::new(writer))
    }

    fn peer(&self) -> io::Result<SocketAddr> {
        self.peer_addr()
    }

    fn set_buffers(&self, send: Option<u32>, receive: Option<u32>) -> io::Result<()> {
        self.set_buffer_sizes(send, receive)
    }
}

impl Stream for Socket {
    type Reader = Reader;
    type Writer = Writer;

    fn into_split(self) -> (Reader, Writer) {
        self.0.into_halves()
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer()
    }

    fn set_buffer_sizes(&self, send: Option<u32>, receive: Option<u32>) -> io::Result<()> {
        self.0.set_buffers(send, receive)
    }
}

impl AsyncRead for Socket {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Socket {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context,
        slices: &[IoSlice],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}
