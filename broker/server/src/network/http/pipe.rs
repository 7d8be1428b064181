//! A connection within this process, between the Kafka client of a session and the task that serves it.

use http::Duplex;
use runtime::{FileRange, Stream};
use std::io;
use std::marker::PhantomData;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, AsyncWriteExt, DuplexStream, ReadBuf};

/// Maximum bytes in transit in each direction.
const BUFFER_BYTES: usize = 64 << 10;

/// The server's end of a pipe. `S` is the runtime's stream, which can read the runtime's file ranges.
pub(super) struct Pipe<S> {
    reader: DuplexStream,
    writer: DuplexStream,
    ranges: PhantomData<fn() -> S>,
}

/// Returns the client's end and the server's. Each direction is a stream of its own, so that dropping a write
/// half ends the peer's input, as with a socket.
pub(super) fn pipe<S>() -> (Duplex, Pipe<S>) {
    let (requests, reader) = tokio::io::duplex(BUFFER_BYTES);
    let (writer, responses) = tokio::io::duplex(BUFFER_BYTES);
    let client = Duplex { reader: Box::new(responses), writer: Box::new(requests) };
    (client, Pipe { reader, writer, ranges: PhantomData })
}

impl<S: Stream> Stream for Pipe<S> {
    type Reader = DuplexStream;
    type Writer = DuplexStream;

    fn into_split(self) -> (DuplexStream, DuplexStream) {
        (self.reader, self.writer)
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn send_range(writer: &mut DuplexStream, range: &FileRange) -> io::Result<usize> {
        S::load_range(range).await;
        let mut buffer = Box::new_uninit_slice(range.remaining().min(BUFFER_BYTES));
        let bytes = S::read_range(range, &mut buffer)?;
        writer.write(bytes).await
    }
}

impl<S> AsyncRead for Pipe<S> {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        Pin::new(&mut self.reader).poll_read(cx, buffer)
    }
}

impl<S> AsyncWrite for Pipe<S> {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(cx, bytes)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}
