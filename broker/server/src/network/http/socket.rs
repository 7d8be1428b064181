//! Erases the type of a client's stream for the `http` crate.

use http::{Socket, SocketWriter};
use runtime::Stream;
use std::io::{self, IoSlice};
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::AsyncWrite;

/// Joins the halves of a stream.
pub(super) fn socket<S: Stream>((reader, writer): (S::Reader, S::Writer)) -> Socket {
    Socket { reader: Box::new(reader), writer: Box::new(Writer::<S> { half: Some(writer), resets: false }) }
}

struct Writer<S: Stream> {
    /// `None` only in the destructor.
    half: Option<S::Writer>,
    resets: bool,
}

impl<S: Stream> Writer<S> {
    fn half(&mut self) -> Pin<&mut S::Writer> {
        Pin::new(self.half.as_mut().expect("only the destructor takes it"))
    }
}

impl<S: Stream> SocketWriter for Writer<S> {
    fn set_reset_on_close(&mut self, resets: bool) -> io::Result<()> {
        self.resets = resets;
        S::set_reset_on_close(self.half().get_mut(), resets)
    }
}

impl<S: Stream> Drop for Writer<S> {
    fn drop(&mut self) {
        if let Some(half) = self.half.take().filter(|_| self.resets) {
            S::drop_without_fin(half);
        }
    }
}

impl<S: Stream> AsyncWrite for Writer<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.half().poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        slices: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        self.half().poll_write_vectored(cx, slices)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.half().poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        self.half().poll_shutdown(cx)
    }
}
