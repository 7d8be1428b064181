//! Byte streams and listeners. Network errors are plain `std::io::Error`s and are not classified further.

use crate::FileRange;
use std::future::Future;
use std::io;
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use tokio::io::{AsyncRead, AsyncWrite};

/// The error of a stream that limits how much it may send, as TLS 1.2 does. Well before the limit, one read
/// fails with it and consumes nothing: a server then takes no further request, responds to the earlier ones
/// and closes the connection. At the limit, writes fail with it.
pub const SEND_LIMIT: io::ErrorKind = io::ErrorKind::QuotaExceeded;

/// A connected byte stream with Nagle's algorithm off. Dropping both halves closes it.
pub trait Stream: AsyncRead + AsyncWrite + Send + Unpin + 'static {
    /// The read half. Dropping it while the write half exists closes nothing.
    type Reader: AsyncRead + Send + Unpin + 'static;
    /// The write half. Dropping it sends FIN.
    type Writer: AsyncWrite + Send + Unpin + 'static;

    /// Splits into two halves that different tasks may own.
    fn into_split(self) -> (Self::Reader, Self::Writer);

    /// The peer's address.
    fn peer_addr(&self) -> io::Result<SocketAddr>;

    /// Sets those of the kernel's send and receive buffer sizes that are given, in bytes. The kernel then no
    /// longer adjusts them to the link.
    fn set_buffer_sizes(&self, _send: Option<u32>, _receive: Option<u32>) -> io::Result<()> {
        Ok(())
    }

    /// Chooses whether the peer gets a reset instead of FIN when the socket is closed, also if the process is
    /// killed. A reset discards the unsent bytes. It needs [`Stream::drop_without_fin`] for the write half.
    fn set_reset_on_close(_writer: &Self::Writer, _resets: bool) -> io::Result<()> {
        Ok(())
    }

    /// Drops the write half, and sends nothing that the peer could take for the end of the stream.
    fn drop_without_fin(_writer: Self::Writer) {}

    /// Sends the start of `range`, and returns the number of bytes sent: 0 if the file has been truncated.
    /// Cancel-safe. A runtime whose files return ranges must implement it.
    fn send_range(
        _writer: &mut Self::Writer,
        _range: &FileRange,
    ) -> impl Future<Output = io::Result<usize>> + Send {
        std::future::ready(Err(io::ErrorKind::Unsupported.into()))
    }

    /// Waits until the start of `range` is in the page cache, from which it may have been evicted. Call it
    /// just before [`Stream::read_range`], which would otherwise block its thread. Cancel-safe.
    fn load_range(_range: &FileRange) -> impl Future<Output = ()> + Send {
        std::future::ready(())
    }

    /// Copies the start of `range` into `buffer`, for a caller that encrypts it. The result is empty if the
    /// file has been truncated. A runtime whose files return ranges must implement it.
    fn read_range<'a>(_range: &FileRange, _buffer: &'a mut [MaybeUninit<u8>]) -> io::Result<&'a [u8]> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

/// A bound, listening socket. Dropping it stops listening, but accepted streams stay open.
pub trait Listener: Send + 'static {
    /// The type of accepted streams.
    type Stream: Stream;

    /// Accepts the next connection. An error concerns that connection or the descriptor limit, not the
    /// listener, so the caller should log it, pause and continue.
    fn accept(&mut self) -> impl Future<Output = io::Result<(Self::Stream, SocketAddr)>> + Send;

    /// The bound address.
    fn local_addr(&self) -> io::Result<SocketAddr>;
}
