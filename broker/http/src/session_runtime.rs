//! The runtime on which a session runs Kafka clients.
//!
//! Time, tasks and randomness are the node's. The network has only the cluster's brokers: `resolve` maps an
//! advertised host and port to an address that encodes the broker's ID, and `connect` asks the node for a
//! connection to that broker. So a session never uses DNS or an advertised address, which may be unreachable
//! from inside the cluster. It has no listener and no disk.

use crate::login::Login;
use crate::node::{Duplex, Identity, Node, Reader, Writer};
use bytes::Bytes;
use client::Endpoint;
use model::time::Instant;
use runtime::store::{Bucket, BucketOptions, ObjectStore, StoreError};
use runtime::{Aborted, DiskError, Entry, Event, OpenMode, Runtime, RuntimeMetrics};
use std::future::Future;
use std::io::{self, IoSlice};
use std::net::{IpAddr, Ipv4Addr, SocketAddr};
use std::path::Path;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::{Notify, oneshot};

/// The host name that stands for this node. No broker can advertise it, because it has a space.
const LOCAL_HOST: &str = "this node";

/// The start of a host name that ends with a broker's ID.
const BROKER_HOST_PREFIX: &str = "broker ";

/// A runtime whose connections run as one principal, and send requests only while its login is valid.
#[derive(Clone)]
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

impl Runtime for SessionRuntime {
    type Stream = Duplex;
    type Listener = Absent;
    type Disk = Absent;
    type Task<T: Send + 'static> = SessionTask<T>;

    fn now(&self) -> Instant {
        self.node.now()
    }

    fn wall_ms(&self) -> i64 {
        self.node.wall_ms()
    }

    fn sleep_until(&self, deadline: Instant) -> impl Future<Output = ()> + Send {
        self.node.sleep_until(deadline)
    }

    fn spawn<F>(&self, name: &'static str, future: F) -> SessionTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let (sender, output) = oneshot::channel();
        let abort = Arc::new(Notify::new());
        let aborted = abort.clone();
        self.spawn_detached(name, async move {
            tokio::select! {
                biased;
                () = aborted.notified() => {}
                // The send fails if the handle was dropped.
                output = future => drop(sender.send(output)),
            }
        });
        SessionTask { output, abort }
    }

    fn spawn_detached<F>(&self, name: &'static str, future: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        self.node.spawn(name, Box::pin(future));
    }

    fn draw(&self) -> u64 {
        self.node.draw()
    }

    async fn listen(&self, _: SocketAddr) -> io::Result<Absent> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn connect(&self, addr: SocketAddr) -> io::Result<Duplex> {
        let IpAddr::V4(broker) = addr.ip() else { return Err(io::ErrorKind::AddrNotAvailable.into()) };
        self.login.check().map_err(io::Error::other)?;
        let Duplex { reader, writer } =
            self.node.connect(&self.identity, broker.to_bits().cast_signed()).await?;
        Ok(Duplex { reader, writer: Box::new(LoginWriter { writer, login: self.login.clone() }) })
    }

    async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let broker = match host {
            LOCAL_HOST => Some(self.node.id()),
            _ if host.starts_with(BROKER_HOST_PREFIX) => host[BROKER_HOST_PREFIX.len()..].parse().ok(),
            _ => self.node.broker_at(&self.identity.listener, host, port),
        };
        let broker = broker.ok_or(io::ErrorKind::NotFound)?;
        Ok(vec![SocketAddr::new(Ipv4Addr::from_bits(broker.cast_unsigned()).into(), port)])
    }

    fn boot(&self, _: &Absent) -> Option<String> {
        None
    }

    fn disk(&self) -> &Absent {
        unreachable!("Kafka clients use no disk")
    }

    async fn open_disk(&self, _: &Path, _: bool) -> io::Result<Absent> {
        unreachable!("Kafka clients use no disk")
    }

    async fn open_bucket(&self, _: &Bucket, _: &BucketOptions) -> Result<Arc<dyn ObjectStore>, StoreError> {
        unreachable!("Kafka clients use no bucket")
    }

    fn report(&self, _: Event) {}

    fn figures(&self) -> RuntimeMetrics {
        RuntimeMetrics::default()
    }
}

/// The handle of a task that a session has spawned.
pub struct SessionTask<T> {
    output: oneshot::Receiver<T>,
    abort: Arc<Notify>,
}

impl<T> Future for SessionTask<T> {
    type Output = Result<T, Aborted>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.output).poll(cx).map_err(|_| Aborted)
    }
}

impl<T: Send> runtime::Task<T> for SessionTask<T> {
    fn abort(&self) {
        self.abort.notify_one();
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

/// The listener, the disk and the files of a session. The type has no value.
#[derive(Clone)]
pub enum Absent {}

impl runtime::Listener for Absent {
    type Stream = Duplex;

    async fn accept(&mut self) -> io::Result<(Duplex, SocketAddr)> {
        match *self {}
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        match *self {}
    }
}

/// Implements asynchronous methods of `Absent`, which cannot be called.
macro_rules! absent {
    ($($name:ident($($argument:ty),*) -> $output:ty;)*) => {
        $(async fn $name(&self, $(_: $argument),*) -> $output {
            match *self {}
        })*
    };
}

impl runtime::Disk for Absent {
    type File = Absent;
    type Lock = Absent;

    absent! {
        open(&Path, OpenMode) -> Result<Absent, DiskError>;
        lock(&Path) -> Result<Absent, DiskError>;
        create_dir(&Path) -> Result<(), DiskError>;
        list(&Path) -> Result<Vec<Entry>, DiskError>;
        file_lens(Vec<std::path::PathBuf>) -> Vec<Result<u64, DiskError>>;
        rename(&Path, &Path) -> Result<(), DiskError>;
        remove_file(&Path) -> Result<(), DiskError>;
        remove_dir(&Path) -> Result<(), DiskError>;
        sync_dir(&Path) -> Result<(), DiskError>;
        sync_many(Vec<Absent>) -> Result<(), DiskError>;
        sync_all() -> bool;
        free() -> Result<u64, DiskError>;
    }
}

impl runtime::File for Absent {
    absent! {
        write_at(u64, Vec<Bytes>) -> Result<(), DiskError>;
        read_at(u64, usize) -> Result<Bytes, DiskError>;
        len() -> Result<u64, DiskError>;
        modified() -> Result<i64, DiskError>;
        set_len(u64) -> Result<(), DiskError>;
        sync() -> Result<(), DiskError>;
        start_writeback(std::ops::Range<u64>) -> ();
        write_zeros(std::ops::Range<u64>) -> Result<(), DiskError>;
        allocate(u64) -> ();
    }
}
