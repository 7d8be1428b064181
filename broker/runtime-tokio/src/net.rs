//! TCP streams and listeners, with Nagle's algorithm off and halves that different tasks can own.

use crate::file_range;
use runtime::{FileRange, Listener, Stream};
use std::io::{self, IoSlice};
use std::mem::MaybeUninit;
use std::net::SocketAddr;
use std::pin::Pin;
use std::task::{Context, Poll};
use std::time::Duration;
use tokio::io::{AsyncRead, AsyncWrite, Interest, ReadBuf};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpSocket, TcpStream};

/// Connections that the kernel queues until they are accepted, if `net.core.somaxconn` allows as many. Beyond
/// that it drops the SYN, and the client waits a second to retransmit.
const BACKLOG: u32 = 4096;

/// Unsent bytes that the kernel buffers for an accepted connection (`TCP_NOTSENT_LOWAT`). Without this limit,
/// a client that does not read pins up to 4 MiB, and a few hundred of them exhaust `net.ipv4.tcp_mem` for all
/// connections. Bytes in flight do not count, so it does not limit the throughput of a long link.
#[cfg(target_os = "linux")]
const UNSENT_BYTES_MAX: u32 = 256 * 1024;

/// A connected TCP socket.
#[derive(Debug)]
pub struct TokioStream(TcpStream);

/// A listening TCP socket.
#[derive(Debug)]
pub struct TokioListener(TcpListener);

impl TokioStream {
    /// Connects to `addr`, with only the kernel's own timeout.
    pub(crate) async fn connect(addr: SocketAddr) -> io::Result<TokioStream> {
        let stream = socket_for(addr)?.connect(addr).await?;
        set_options(&stream)?;
        Ok(TokioStream(stream))
    }
}

/// An IPv6 socket also serves IPv4, whatever `net.ipv6.bindv6only` is, as in Java.
fn socket_for(addr: SocketAddr) -> io::Result<TcpSocket> {
    if addr.is_ipv4() {
        return TcpSocket::new_v4();
    }
    let socket = TcpSocket::new_v6()?;
    socket2::SockRef::from(&socket).set_only_v6(false)?;
    Ok(socket)
}

/// Turns Nagle's algorithm off, and has the kernel detect a peer that has disappeared, as Kafka does.
fn set_options(stream: &TcpStream) -> io::Result<()> {
    stream.set_nodelay(true)?;
    socket2::SockRef::from(stream).set_keepalive(true)
}

impl Stream for TokioStream {
    type Reader = OwnedReadHalf;
    type Writer = OwnedWriteHalf;

    fn into_split(self) -> (OwnedReadHalf, OwnedWriteHalf) {
        self.0.into_split()
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        self.0.peer_addr()
    }

    fn set_buffer_sizes(&self, send: Option<u32>, receive: Option<u32>) -> io::Result<()> {
        let socket = socket2::SockRef::from(&self.0);
        send.map_or(Ok(()), |bytes| socket.set_send_buffer_size(bytes as usize))?;
        receive.map_or(Ok(()), |bytes| socket.set_recv_buffer_size(bytes as usize))
    }

    fn set_reset_on_close(writer: &OwnedWriteHalf, resets: bool) -> io::Result<()> {
        let socket: &TcpStream = writer.as_ref();
        socket2::SockRef::from(socket).set_linger(resets.then_some(Duration::ZERO))
    }

    fn drop_without_fin(writer: OwnedWriteHalf) {
        writer.forget();
    }

    async fn send_range(writer: &mut OwnedWriteHalf, range: &FileRange) -> io::Result<usize> {
        let socket: &TcpStream = writer.as_ref();
        loop {
            socket.writable().await?;
            tokio::task::coop::consume_budget().await;
            let len = file_range::load(range).await;
            match socket.try_io(Interest::WRITABLE, || file_range::send(socket, range, len)) {
                Err(error) if error.kind() == io::ErrorKind::WouldBlock => {}
                sent => return sent,
            }
        }
    }

    async fn load_range(range: &FileRange) {
        file_range::load(range).await;
    }

    fn read_range<'a>(range: &FileRange, buffer: &'a mut [MaybeUninit<u8>]) -> io::Result<&'a [u8]> {
        file_range::read(range, buffer)
    }
}

impl TokioListener {
    /// Binds with SO_REUSEADDR, so that a restart need not wait for old connections to time out.
    pub(crate) async fn bind(addr: SocketAddr) -> io::Result<TokioListener> {
        let socket = socket_for(addr)?;
        socket.set_reuseaddr(true)?;
        socket.bind(addr)?;
        socket.listen(BACKLOG).map(TokioListener)
    }
}

impl Listener for TokioListener {
    type Stream = TokioStream;

    async fn accept(&mut self) -> io::Result<(TokioStream, SocketAddr)> {
        let (stream, peer) = self.0.accept().await?;
        set_options(&stream)?;
        // Some sandboxed kernels lack the option. The connection works without it.
        #[cfg(target_os = "linux")]
        let _ = socket2::SockRef::from(&stream).set_tcp_notsent_lowat(UNSENT_BYTES_MAX);
        Ok((TokioStream(stream), peer))
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        self.0.local_addr()
    }
}

impl AsyncRead for TokioStream {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

impl AsyncWrite for TokioStream {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        bufs: &[IoSlice<'_>],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write_vectored(cx, bufs)
    }

    fn is_write_vectored(&self) -> bool {
        self.0.is_write_vectored()
    }
}
