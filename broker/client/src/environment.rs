//! The client's time, tasks, random values and sockets, behind one trait object.
//!
//! No type of the client has a parameter for the runtime, so its tasks are compiled once, here. The body of
//! an `async fn` is compiled in each crate that awaits it. The large calls that several crates make are
//! therefore functions without type parameters that return a [`BoxFuture`].

use crate::socket::Socket;
use crate::timer::Timer;
use futures_util::future::BoxFuture;
use model::time::Instant;
use runtime::{Runtime, Task};
use std::io;
use std::net::SocketAddr;
use std::sync::Arc;
use sync::Locked;
use tls::{Connector, HandshakeError, LoadError, MaybeTls, TlsSettings};

/// What the client needs from its process. Each method has the contract of its namesake in [`Runtime`].
pub trait Environment: Send + Sync + 'static {
    /// The monotonic clock.
    fn now(&self) -> Instant;

    /// The wall clock, in milliseconds since the Unix epoch.
    fn wall_ms(&self) -> i64;

    /// Completes at or after `deadline`.
    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'_, ()>;

    /// Creates a timer on the monotonic clock.
    fn timer(self: Arc<Self>) -> Timer;

    /// Runs the reader or the writer of a connection as a new task.
    fn spawn(&self, name: &'static str, future: BoxFuture<'static, ()>) -> Abort;

    /// Runs `future` as a new task that cannot be aborted.
    fn spawn_detached(&self, name: &'static str, future: BoxFuture<'static, ()>);

    /// 64 random bits.
    fn draw(&self) -> u64;

    /// Resolves a host name.
    fn resolve<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>>;

    /// Connects to `addr`.
    fn connect(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Socket>>;

    /// Reads a file that a setting names, such as a keystore.
    fn read_file<'a>(&'a self, _path: &'a str, _bytes_max: usize) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        Box::pin(std::future::ready(Err(io::ErrorKind::Unsupported.into())))
    }
}

/// Stops a task at its next suspension point.
pub type Abort = Box<dyn Fn() + Send + Sync>;

/// A shared [`Environment`]. Cheap to clone.
#[derive(Clone)]
pub struct ClientRuntime(Arc<dyn Environment>);

/// What the client's constructors accept: any [`Runtime`], or a [`ClientRuntime`].
pub trait ToClientRuntime: Send + Sync {
    /// A handle that shares the state of `self`.
    fn to_client_runtime(&self) -> ClientRuntime;
}

impl<R: Runtime> ToClientRuntime for R {
    fn to_client_runtime(&self) -> ClientRuntime {
        ClientRuntime::new(Process(self.clone()))
    }
}

impl ToClientRuntime for ClientRuntime {
    fn to_client_runtime(&self) -> ClientRuntime {
        self.clone()
    }
}

impl ClientRuntime {
    /// Wraps an environment that is not a whole [`Runtime`].
    pub fn new(environment: impl Environment) -> ClientRuntime {
        ClientRuntime(Arc::new(environment))
    }

    /// The monotonic clock.
    pub fn now(&self) -> Instant {
        self.0.now()
    }

    /// Completes at or after `deadline`. It allocates when it is first polled, so a `select!` whose earlier
    /// branch is ready pays nothing for it.
    pub async fn sleep_until(&self, deadline: Instant) {
        self.0.sleep_until(deadline).await;
    }

    /// Resolves a host name. The caller must apply a timeout.
    pub fn resolve<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        self.0.resolve(host, port)
    }

    /// Connects to `addr`. The caller must apply a timeout.
    pub fn connect(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Socket>> {
        self.0.connect(addr)
    }

    pub(crate) fn wall_ms(&self) -> i64 {
        self.0.wall_ms()
    }

    pub(crate) fn timer(&self) -> Timer {
        self.0.clone().timer()
    }

    pub(crate) fn spawn(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) -> Abort {
        self.0.spawn(name, Box::pin(task))
    }

    pub(crate) fn spawn_detached(&self, name: &'static str, task: impl Future<Output = ()> + Send + 'static) {
        self.0.spawn_detached(name, Box::pin(task));
    }

    pub(crate) fn draw(&self) -> u64 {
        self.0.draw()
    }

    pub(crate) async fn read_file(&self, path: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
        self.0.read_file(path, bytes_max).await
    }

    pub(crate) async fn load_tls(&self, settings: &TlsSettings) -> Result<Connector, LoadError> {
        let runtime = self.clone();
        Connector::load_from(self, tls::Clock(Arc::new(move || runtime.wall_ms())), settings).await
    }

    /// Runs a TLS handshake with `host`. The caller must apply a timeout.
    pub(crate) async fn start_tls(
        &self,
        connector: &Connector,
        host: &str,
        stream: Socket,
    ) -> Result<MaybeTls<Socket>, HandshakeError> {
        let linger = async { self.sleep_until(self.now() + tls::LINGER).await };
        // Boxed, so that the future of a plain connection does not grow.
        Box::pin(connector.connect(host, stream, linger)).await
    }
}

impl tls::Files for ClientRuntime {
    async fn read(&self, path: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
        self.read_file(path, bytes_max).await
    }
}

/// The environment of a [`Runtime`].
struct Process<R>(R);

impl<R: Runtime> Environment for Process<R> {
    fn now(&self) -> Instant {
        self.0.now()
    }

    fn wall_ms(&self) -> i64 {
        self.0.wall_ms()
    }

    fn sleep_until(&self, deadline: Instant) -> BoxFuture<'_, ()> {
        Box::pin(self.0.sleep_until(deadline))
    }

    fn timer(self: Arc<Self>) -> Timer {
        Timer::new(move |deadline| {
            let process = self.clone();
            async move { process.0.sleep_until(deadline).await }
        })
    }

    fn spawn(&self, name: &'static str, future: BoxFuture<'static, ()>) -> Abort {
        // A task's handle need not be `Sync`.
        let task = Locked::new(self.0.spawn(name, self.0.inline(future)));
        Box::new(move || task.with(|task| task.abort()))
    }

    fn spawn_detached(&self, name: &'static str, future: BoxFuture<'static, ()>) {
        self.0.spawn_detached(name, future);
    }

    fn draw(&self) -> u64 {
        self.0.draw()
    }

    fn resolve<'a>(&'a self, host: &'a str, port: u16) -> BoxFuture<'a, io::Result<Vec<SocketAddr>>> {
        Box::pin(self.0.resolve(host, port))
    }

    fn connect(&self, addr: SocketAddr) -> BoxFuture<'_, io::Result<Socket>> {
        Box::pin(async move { self.0.connect(addr).await.map(Socket::new) })
    }

    fn read_file<'a>(&'a self, path: &'a str, bytes_max: usize) -> BoxFuture<'a, io::Result<Vec<u8>>> {
        Box::pin(self.0.read_file(path, bytes_max))
    }
}
