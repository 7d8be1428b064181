//! The runtime on which a session runs Kafka clients.
//!
//! Time, tasks and randomness are the node's. The network has only the cluster's brokers: `resolve` maps an
//! advertised host and port to an address that encodes the broker's ID, and `connect` asks the node for a
//! connection to that broker. So a session never uses DNS or an advertised address, which may be unreachable
//! from inside the cluster.

use crate::login::Login;
use crate::node::{BoxFuture, Duplex, Identity, Node, Reader, Writer};
use client::{Abort, Endpoint, Environment, Socket, Timer};
use model::time::Instant;
use std::io::{self, IoSlice};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::Notify;

/// The host name that stands for this node. No broker can advertise it, because it has a space.
const LOCAL_HOST: &str = "this node";

/// The start of a host name that ends with a broker's ID.
const BROKER_HOST_PREFIX: &str = "broker ";

/// A runtime whose connections run as one principal, and send requests only while its login is valid.
pub struct SessionRuntime {
    node: Arc<dyn Node>,
    identity: Arc<Identity>,
    login: Login,
}

impl SessionRuntime {
    pub(crate) fn new(node: Arc<dyn Node>, identity: Arc<Identity>, login: Login) -> SessionRuntime {
        SessionRuntime { node, identity, login }
    }

    /// The endpoint of the node that serves the request.
    pub fn local_endpoint() -> Endpoint {
        Endpoint { host: LOCAL_HOST.to_owned(), port: 1 }
    }

    /// The endpoint of the broker with this ID.
    pub fn broker_endpoint(broker: i32) -> Endpoint {
        Endpoint { host: format!("{BROKER_HOST_PREFIX}{broker}"), port: 1 }
    }
}

impl Environment for SessionRuntime {
    fn now(&self) -> Instant {
        self.node.now()
    }

    fn wall_ms(&self) -> i64 {
        self.node.wall_ms()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'_, ()> {
        self.node.sleep_until(deadline)
    }

    fn timer(self: Arc<Self>) -> Timer {
        Timer::new(move |deadline| self.node.sleep_until(deadline))
    }

    fn spawn(&self, name: &'static str, future: BoxFuture<'static, ()>) -> Abort {
        let abort = Arc::new(Notify::new());
        let aborted = abort.clone();
        let task = async move {
            tokio::select! {
                biased;
                () = aborted.notified() => {}
                () = future => {}
            }
        };
        self.node.spawn(name, Box::pin(task));
        Box::new(move || abort.notify_one())
    }

    fn spawn_detached(&self, name: &'static str, future: BoxFuture<'static, ()>) {
        self.node.spawn(name, future);
    }

    fn draw(&self) -> u64 {
        self.node.draw()
    }

    fn resolve<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        Box::pin(async move {
            let broker = match host {
                LOCAL_HOST => Some(self.node.id()),
                _ if host.starts_with(BROKER_HOST_PREFIX) => host[BROKER_HOST_PREFIX.len()..].parse().ok(),
                _ => self.node.broker_at(&self.identity.listener, host, port),
            };
            let broker = broker.ok_or(io::ErrorKind::NotFound)?;
            Ok(vec![SocketAddr::new(Ipv4Addr::from_bits(broker.cast_unsigned()).into(), port)])
        })
    }

    fn connect(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Socket>> {
        Box::pin(async move {
            let IpAddr::V4(broker) = addr.ip() else { return Err(io::ErrorKind::AddrNotAvailable.into()) };
            self.login.check().map_err(io::Error::other)?;
            let Duplex { reader, writer } =
                self.node.connect(&self.identity, broker.to_bits().cast_signed()).await?;
            let writer = Box::new(LoginWriter { writer, login: self.login.clone() });
            Ok(Socket::new(Duplex { reader, writer }))
        })
    }
}

impl runtime::Stream for Duplex {
    type Reader = Reader;
    type Writer = Writer;

    fn into_split(self) -> (Reader, Writer) {
        (self.reader, self.writer)
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Err(io::ErrorKind::Unsupported.into())
    }
}

impl AsyncRead for Duplex {
    fn poll_read(mut self: Pin<&mut Self>, cx: &mut Context, buffer: &mut ReadBuf) -> Poll<io::Result<()>> {
        Pin::new(&mut self.reader).poll_read(cx, buffer)
    }
}

impl AsyncWrite for Duplex {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write(cx, bytes)
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context,
        slices: &[IoSlice],
    ) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.writer).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.writer.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}

/// The write half of a Kafka connection. Writes fail after the end of the login.
struct LoginWriter {
    writer: Writer,
    login: Login,
}

impl AsyncWrite for LoginWriter {
    fn poll_write(self: Pin<&mut Self>, cx: &mut Context, bytes: &[u8]) -> Poll<io::Result<usize>> {
        self.poll_write_vectored(cx, &[IoSlice::new(bytes)])
    }

    fn poll_write_vectored(
        mut self: Pin<&mut Self>,
        cx: &mut Context,
        slices: &[IoSlice],
    ) -> Poll<io::Result<usize>> {
        self.login.check().map_err(io::Error::other)?;
        Pin::new(&mut self.writer).poll_write_vectored(cx, slices)
    }

    fn is_write_vectored(&self) -> bool {
        self.writer.is_write_vectored()
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context) -> Poll<io::Result<()>> {
        Pin::new(&mut self.writer).poll_shutdown(cx)
    }
}
