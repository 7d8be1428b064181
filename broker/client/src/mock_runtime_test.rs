//! A mock runtime for tests that need connections. Each in-memory host is a function from requests to
//! responses, and time advances only when all tasks are idle.

#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

use bytes::Bytes;
use model::time::{Duration, Instant};
use protocol::messages::api_versions::{ApiVersion, ApiVersionsResponse};
use protocol::{ApiKey, Frame, RequestHeader, Response};
use runtime::store::{Bucket, BucketOptions, ObjectStore, StoreError};
use runtime::{
    Aborted, Disk, DiskError, Entry, Event, File, Listener, OpenMode, Runtime, RuntimeMetrics, Stream, Task,
};
use std::collections::BTreeMap;
use std::future::Future;
use std::io;
use std::net::{IpAddr, SocketAddr};
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex};
use std::task::{Context, Poll};
use tokio::io::{AsyncReadExt, AsyncWriteExt, DuplexStream, ReadHalf, WriteHalf};
use tokio::sync::mpsc;

/// A mock host: maps a request header to the response frame, or to `None` to send no response.
pub(crate) type MockHost = Box<dyn Fn(&RequestHeader) -> Option<Vec<Bytes>> + Send + Sync>;

/// The runtime of one test.
#[derive(Clone)]
pub(crate) struct MockRuntime(Arc<Inner>);

struct Inner {
    names: BTreeMap<String, Vec<IpAddr>>,
    hosts: BTreeMap<SocketAddr, MockHost>,
    started: tokio::time::Instant,
    tried: Mutex<Vec<SocketAddr>>,
    random_counter: Mutex<u64>,
    /// The addresses whose connections a test serves itself.
    acceptors: Mutex<BTreeMap<SocketAddr, mpsc::UnboundedSender<Pipe>>>,
    files: Mutex<BTreeMap<String, String>>,
}

/// Runs a test with these DNS names and hosts. Connections to other addresses are refused.
pub(crate) fn run<T>(
    names: &[(&str, &[&str])],
    hosts: Vec<(&str, MockHost)>,
    test: impl AsyncFnOnce(MockRuntime) -> T,
) -> T {
    let ip = |text: &&str| text.parse().expect("valid IP address");
    let names = names.iter().map(|(name, ips)| (name.to_string(), ips.iter().map(ip).collect()));
    let names = names.collect();
    let hosts =
        hosts.into_iter().map(|(at, host)| (at.parse().expect("valid socket address"), host)).collect();
    let executor = tokio::runtime::Builder::new_current_thread().enable_time().start_paused(true).build();
    executor.expect("the tokio runtime builds").block_on(async move {
        let (started, tried, random_counter) =
            (tokio::time::Instant::now(), Mutex::default(), Mutex::default());
        let (acceptors, files) = (Mutex::default(), Mutex::default());
        test(MockRuntime(Arc::new(Inner { names, hosts, started, tried, random_counter, acceptors, files })))
            .await
    })
}

/// Encodes the response to a request.
pub(crate) fn respond<R: Response>(request: &RequestHeader, response: &R) -> Option<Vec<Bytes>> {
    Some(
        Frame::response(request.correlation_id, request.api_version, response).expect("the response encodes"),
    )
}

/// Encodes an ApiVersions response that lists exactly one version of each of `apis`.
pub(crate) fn api_versions(request: &RequestHeader, apis: &[(ApiKey, i16)]) -> Option<Vec<Bytes>> {
    let api_version = |(api, version): &(ApiKey, i16)| ApiVersion {
        api_key: *api as i16,
        min_version: *version,
        max_version: *version,
    };
    respond(
        request,
        &ApiVersionsResponse { api_keys: apis.iter().map(api_version).collect(), ..Default::default() },
    )
}

impl MockRuntime {
    /// The addresses of all connection attempts, in order.
    pub(crate) fn tried(&self) -> Vec<SocketAddr> {
        self.0.tried.lock().expect("mutex is not poisoned").clone()
    }

    /// Returns the server's side of each connection to `at`.
    pub(crate) fn accept_at(&self, at: &str) -> mpsc::UnboundedReceiver<Pipe> {
        let (sender, streams) = mpsc::unbounded_channel();
        self.0
            .acceptors
            .lock()
            .expect("mutex is not poisoned")
            .insert(at.parse().expect("valid address"), sender);
        streams
    }

    /// Creates or replaces a file for `read_file`.
    pub(crate) fn write_file(&self, path: &str, text: &str) {
        self.0.files.lock().expect("mutex is not poisoned").insert(path.to_owned(), text.to_owned());
    }

    /// Serves one connection.
    async fn serve(self, at: SocketAddr, mut stream: DuplexStream) -> io::Result<()> {
        loop {
            let length = stream.read_u32().await?;
            let mut frame = vec![0; length as usize];
            stream.read_exact(&mut frame).await?;
            let (header, _) = RequestHeader::decode(frame.into()).expect("valid request header");
            for piece in (self.0.hosts[&at])(&header).unwrap_or_default() {
                stream.write_all(&piece).await?;
            }
        }
    }
}

impl Runtime for MockRuntime {
    type Stream = Pipe;
    type Listener = Unsupported;
    type Disk = Unsupported;
    type Task<T: Send + 'static> = Spawned<T>;

    fn now(&self) -> Instant {
        Instant(0) + self.0.started.elapsed()
    }

    fn wall_ms(&self) -> i64 {
        1_700_000_000_000
    }

    async fn sleep_until(&self, deadline: Instant) {
        // One day is effectively forever in these tests.
        let max_sleep = Duration::from_secs(86_400);
        tokio::time::sleep_until(self.0.started + (deadline - Instant(0)).min(max_sleep)).await;
    }

    fn spawn<F>(&self, _name: &'static str, future: F) -> Spawned<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        Spawned(tokio::spawn(future))
    }

    fn spawn_detached<F>(&self, _name: &'static str, future: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        drop(tokio::spawn(future));
    }

    fn draw(&self) -> u64 {
        let mut random_counter = self.0.random_counter.lock().expect("mutex is not poisoned");
        *random_counter += 1;
        *random_counter
    }

    async fn listen(&self, _: SocketAddr) -> io::Result<Unsupported> {
        unimplemented!("clients do not listen")
    }

    async fn connect(&self, at: SocketAddr) -> io::Result<Pipe> {
        self.0.tried.lock().expect("mutex is not poisoned").push(at);
        if let Some(acceptor) = self.0.acceptors.lock().expect("mutex is not poisoned").get(&at) {
            let (here, there) = tokio::io::duplex(1 << 16);
            acceptor.send(Pipe(there, at)).map_err(|_| io::ErrorKind::ConnectionRefused)?;
            return Ok(Pipe(here, at));
        }
        if !self.0.hosts.contains_key(&at) {
            return Err(io::ErrorKind::ConnectionRefused.into());
        }
        let (here, there) = tokio::io::duplex(1 << 16);
        let runtime = self.clone();
        tokio::spawn(async move { runtime.serve(at, there).await });
        Ok(Pipe(here, at))
    }

    async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        let known = self.0.names.get(host).cloned();
        let ips = known.or_else(|| Some(vec![host.parse().ok()?])).ok_or(io::ErrorKind::NotFound)?;
        Ok(ips.into_iter().map(|ip| SocketAddr::new(ip, port)).collect())
    }

    async fn read_file(&self, path: &str, _: usize) -> io::Result<Vec<u8>> {
        let files = self.0.files.lock().expect("mutex is not poisoned");
        Ok(files.get(path).ok_or(io::ErrorKind::NotFound)?.clone().into_bytes())
    }

    fn boot(&self, _: &Unsupported) -> Option<String> {
        None
    }

    fn disk(&self) -> &Unsupported {
        unimplemented!("clients have no disk")
    }

    async fn open_disk(&self, _: &Path, _: bool) -> io::Result<Unsupported> {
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

/// An in-memory connection.
pub(crate) struct Pipe(DuplexStream, SocketAddr);

impl Stream for Pipe {
    type Reader = ReadHalf<DuplexStream>;
    type Writer = WriteHalf<DuplexStream>;

    fn into_split(self) -> (Self::Reader, Self::Writer) {
        tokio::io::split(self.0)
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        Ok(self.1)
    }
}

impl tokio::io::AsyncRead for Pipe {
    fn poll_read(
        mut self: Pin<&mut Self>,
        cx: &mut Context<'_>,
        buf: &mut tokio::io::ReadBuf<'_>,
    ) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_read(cx, buf)
    }
}

impl tokio::io::AsyncWrite for Pipe {
    fn poll_write(mut self: Pin<&mut Self>, cx: &mut Context<'_>, buf: &[u8]) -> Poll<io::Result<usize>> {
        Pin::new(&mut self.0).poll_write(cx, buf)
    }

    fn poll_flush(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_flush(cx)
    }

    fn poll_shutdown(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<io::Result<()>> {
        Pin::new(&mut self.0).poll_shutdown(cx)
    }
}

/// A handle to a spawned task.
pub(crate) struct Spawned<T>(tokio::task::JoinHandle<T>);

impl<T: Send + 'static> Task<T> for Spawned<T> {
    fn abort(&self) {
        self.0.abort();
    }
}

impl<T> Future for Spawned<T> {
    type Output = Result<T, Aborted>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.0).poll(cx).map(|joined| joined.map_err(|_| Aborted))
    }
}

/// An uninhabited type for the runtime features that clients do not use.
#[derive(Clone)]
pub(crate) enum Unsupported {}

impl Listener for Unsupported {
    type Stream = Pipe;

    async fn accept(&mut self) -> io::Result<(Pipe, SocketAddr)> {
        match *self {}
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        match *self {}
    }
}

impl Disk for Unsupported {
    type File = Unsupported;
    type Lock = Unsupported;

    async fn open(&self, _: &Path, _: OpenMode) -> Result<Unsupported, DiskError> {
        match *self {}
    }

    async fn lock(&self, _: &Path) -> Result<Unsupported, DiskError> {
        match *self {}
    }

    async fn create_dir(&self, _: &Path) -> Result<(), DiskError> {
        match *self {}
    }

    async fn list(&self, _: &Path) -> Result<Vec<Entry>, DiskError> {
        match *self {}
    }

    async fn file_lens(&self, _: Vec<std::path::PathBuf>) -> Vec<Result<u64, DiskError>> {
        match *self {}
    }

    async fn rename(&self, _: &Path, _: &Path) -> Result<(), DiskError> {
        match *self {}
    }

    async fn remove_file(&self, _: &Path) -> Result<(), DiskError> {
        match *self {}
    }

    async fn remove_dir(&self, _: &Path) -> Result<(), DiskError> {
        match *self {}
    }

    async fn sync_dir(&self, _: &Path) -> Result<(), DiskError> {
        match *self {}
    }

    async fn sync_many(&self, _: Vec<Unsupported>) -> Result<(), DiskError> {
        match *self {}
    }

    async fn sync_all(&self) -> bool {
        match *self {}
    }

    async fn free(&self) -> Result<u64, DiskError> {
        match *self {}
    }
}

impl File for Unsupported {
    async fn start_writeback(&self, _: std::ops::Range<u64>) {
        match *self {}
    }

    async fn write_zeros(&self, _: std::ops::Range<u64>) -> Result<(), DiskError> {
        match *self {}
    }

    async fn allocate(&self, _: u64) {
        match *self {}
    }

    async fn write_at(&self, _: u64, _: Vec<Bytes>) -> Result<(), DiskError> {
        match *self {}
    }

    async fn read_at(&self, _: u64, _: usize) -> Result<Bytes, DiskError> {
        match *self {}
    }

    async fn len(&self) -> Result<u64, DiskError> {
        match *self {}
    }

    async fn modified(&self) -> Result<i64, DiskError> {
        match *self {}
    }

    async fn set_len(&self, _: u64) -> Result<(), DiskError> {
        match *self {}
    }

    async fn sync(&self) -> Result<(), DiskError> {
        match *self {}
    }
}
