//! The production `Runtime`: tokio's multi-thread runtime, kernel sockets, and files under a data directory.
//!
//! ```text
//! lib.rs            TokioRuntime: clock, randomness and tasks
//! threads.rs        thread counts, and the entry point into the runtime
//! thread_pool.rs    threads for one kind of blocking call
//! inline.rs         polls a request's tasks on the thread that wakes them
//! lookups.rs        name lookups
//! net.rs            TCP with Nagle's algorithm off
//! disk.rs           the data directory: directory operations and locks
//! dir_io.rs         the data directory's threads
//! store_dir.rs      the directory of an object store
//! file.rs           an open file: inline and blocking I/O
//! file_range.rs     ranges that are sent from the page cache
//! write_many.rs     many writes in one call
//! direct_io.rs      writes that bypass the page cache
//! config_file.rs    files outside the data directory, such as keystores
//! read_ahead.rs     the ranges that cold reads load
//! writeback.rs      writeback and fsyncs within that budget
//! buffers.rs        the buffer pool for large reads
//! fsync.rs          reports a failed fsync to all users of a file
//! sync_strategy.rs  group commits, with the strategy that measured fastest
//! platform/         the system calls of Linux, and portable ones for development
//! host.rs           the hostname and the user
//! errno.rs          error numbers as DiskErrors
//! bucket/           S3, Google Cloud Storage and Azure Blob Storage
//! counters.rs       events as counters
//! process_stats.rs  the process's resource usage
//! ```
//!
//! Crates above this one must not use tokio's tasks, timers, sockets or files. Clippy enforces that.

// This crate is the adapter to real clocks, files and threads, which the other crates must not use directly.
#![allow(clippy::disallowed_methods, clippy::disallowed_types)]

mod bucket;
mod buffers;
mod config_file;
mod counters;
mod dir_io;
mod direct_io;
mod disk;
mod errno;
mod file;
mod file_range;
mod fsync;
mod host;
mod inline;
mod lookups;
mod net;
mod platform;
mod prefetch;
mod process_stats;
mod read_ahead;
mod store_dir;
mod sync_strategy;
mod thread_pool;
mod threads;
mod write_many;
mod writeback;

pub use disk::{TokioDisk, TokioLock};
pub use file::TokioFile;
pub use host::{hostname, is_root};
pub use net::{TokioListener, TokioStream};
pub use sync_strategy::Strategy;
pub use threads::{Threads, descriptors_max};

use counters::Counts;
use dir_io::DirIo;
use lookups::Lookups;
use model::time::Instant;
use platform::Platform;
use runtime::store::{Bucket, BucketOptions, ObjectStore, StoreError};
use runtime::{Aborted, DiskMetrics, Event, LatencyHistogram, Loggers, Runtime, RuntimeMetrics, Task};
use std::cell::RefCell;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, Weak};
use std::task::{Context, Poll};
use std::time::{Duration, SystemTime, UNIX_EPOCH};
use store_dir::StoreDir;
use thread_pool::ThreadPool;
use tokio::runtime::Handle;
use tokio::task::JoinHandle;

/// The runtime backed by tokio and the operating system. All clones share the same state.
#[derive(Clone)]
pub struct TokioRuntime {
    shared: Arc<Shared>,
    disk: TokioDisk,
    loggers: Option<Arc<dyn Loggers>>,
}

struct Shared {
    handle: Handle,
    origin: std::time::Instant,
    /// The wall-clock time at `origin`, in milliseconds since the Unix epoch.
    started_ms: i64,
    counts: Counts,
    lookups: Lookups,
    /// For CPU-bound work, and for files outside the data directory.
    compute: Arc<ThreadPool>,
    /// The threads of the further data directories that are in use.
    other_dirs: Mutex<Vec<Weak<DirIo>>>,
    store_dir: StoreDir,
}

impl TokioRuntime {
    /// Creates a runtime on the current tokio context, with its disk rooted at `data_dir`. A missing
    /// directory is created durably, with its parents. Fails if it cannot be created or opened.
    ///
    /// Panics outside a tokio runtime with I/O and time enabled. [`Threads::run`] sets one up.
    pub fn new(data_dir: &Path) -> io::Result<TokioRuntime> {
        TokioRuntime::on(platform::NATIVE, data_dir, Threads::default().blocking_max)
    }

    fn on(platform: &'static dyn Platform, data_dir: &Path, blocking_max: usize) -> io::Result<TokioRuntime> {
        let handle = Handle::current();
        let disk = TokioDisk::root_at(platform, data_dir)?;
        let origin = std::time::Instant::now();
        let shared = Shared {
            handle,
            origin,
            started_ms: wall_ms(),
            counts: Counts::default(),
            lookups: Lookups::new()?,
            compute: Arc::new(ThreadPool::new("tidemark-compute", blocking_max)?),
            other_dirs: Mutex::default(),
            store_dir: StoreDir::default(),
        };
        Ok(TokioRuntime { shared: Arc::new(shared), disk, loggers: None })
    }

    /// The threads and counters of each data directory.
    fn dir_ios(&self) -> Vec<Arc<DirIo>> {
        let others = self.shared.other_dirs.lock().expect("no panic holds the lock");
        [self.disk.io.clone()].into_iter().chain(others.iter().filter_map(Weak::upgrade)).collect()
    }

    /// Includes a further directory in the metrics and in the shutdown.
    fn register(&self, io: &Arc<DirIo>) {
        let mut others = self.shared.other_dirs.lock().expect("no panic holds the lock");
        others.retain(|io| io.strong_count() > 0);
        others.push(Arc::downgrade(io));
    }

    /// Attaches the process's loggers to this runtime.
    pub fn with_loggers(self, loggers: Arc<dyn Loggers>) -> TokioRuntime {
        TokioRuntime { loggers: Some(loggers), ..self }
    }
}

fn wall_ms() -> i64 {
    match SystemTime::now().duration_since(UNIX_EPOCH) {
        Ok(after) => i64::try_from(after.as_millis()).unwrap_or(i64::MAX),
        Err(before) => i64::try_from(before.duration().as_millis()).map_or(i64::MIN, |ms| -ms),
    }
}

impl Runtime for TokioRuntime {
    type Stream = TokioStream;
    type Listener = TokioListener;
    type Disk = TokioDisk;
    type Task<T: Send + 'static> = TokioTask<T>;

    fn now(&self) -> Instant {
        let nanos = self.shared.origin.elapsed().as_nanos();
        Instant(u64::try_from(nanos).expect("a process lives less than 584 years"))
    }

    fn wall_ms(&self) -> i64 {
        wall_ms()
    }

    async fn sleep_until(&self, deadline: Instant) {
        let deadline = self.shared.origin + Duration::from_nanos(deadline.0);
        tokio::time::sleep_until(deadline.into()).await;
    }

    fn spawn<F>(&self, _name: &'static str, future: F) -> TokioTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let handle = Some(self.shared.handle.spawn(threads::boxed(future)));
        TokioTask { handle, is_aborted: AtomicBool::new(false) }
    }

    fn spawn_detached<F>(&self, _name: &'static str, future: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        drop(self.shared.handle.spawn(threads::boxed(future)));
    }

    fn inline<F>(&self, future: F) -> impl Future<Output = F::Output> + Send + use<F>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        inline::wrap(self.shared.handle.clone(), future)
    }

    async fn compute<T: Send + 'static>(&self, work: impl FnOnce() -> T + Send + 'static) -> T {
        let handle = self.shared.handle.clone();
        let in_context = move || {
            let _context = handle.enter();
            work()
        };
        self.shared.compute.run(in_context).await
    }

    fn draw(&self) -> u64 {
        RANDOM.with_borrow_mut(|buffer| buffer.next(self.disk.io.platform))
    }

    async fn listen(&self, addr: SocketAddr) -> io::Result<TokioListener> {
        TokioListener::bind(addr).await
    }

    async fn connect(&self, addr: SocketAddr) -> io::Result<TokioStream> {
        TokioStream::connect(addr).await
    }

    async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        self.shared.lookups.resolve(host, port).await
    }

    fn disk(&self) -> &TokioDisk {
        &self.disk
    }

    async fn open_disk(&self, path: &Path, create: bool) -> io::Result<TokioDisk> {
        let (platform, path) = (self.disk.io.platform, path.to_owned());
        let open = if create { TokioDisk::root_at } else { TokioDisk::existing_at };
        let disk = self.compute(move || open(platform, &path)).await?;
        self.register(&disk.io);
        Ok(disk)
    }

    async fn open_store_dir(&self, path: &Path) -> io::Result<TokioDisk> {
        self.shared.store_dir.open(self, path).await
    }

    fn boot(&self, disk: &TokioDisk) -> Option<String> {
        disk.boot_id.as_deref().map(str::to_owned)
    }

    async fn open_bucket(
        &self,
        bucket: &Bucket,
        options: &BucketOptions,
    ) -> Result<Arc<dyn ObjectStore>, StoreError> {
        let (bucket, options) = (bucket.clone(), options.to_vec());
        // The client reads certificates and credentials from files.
        self.compute(move || bucket::open(bucket, &options)).await
    }

    async fn read_file(&self, path: &str, bytes_max: usize) -> io::Result<Vec<u8>> {
        let path = path.to_owned();
        self.shared.compute.run(move || config_file::read(&path, bytes_max)).await
    }

    fn report(&self, event: Event) {
        self.shared.counts.observe(&event);
    }

    fn figures(&self) -> RuntimeMetrics {
        let Shared { counts, started_ms, .. } = &*self.shared;
        RuntimeMetrics {
            counted: counts.samples(),
            answered: counts.latencies(),
            process: process_stats::read(*started_ms),
        }
    }

    fn latencies(&self) -> Option<Vec<LatencyHistogram>> {
        Some(self.shared.counts.latencies())
    }

    fn disk_metrics(&self) -> Option<DiskMetrics> {
        let (dirs, (read_bytes, write_bytes)) = (self.dir_ios(), process_stats::device_bytes());
        let buckets = Vec::from_iter(dirs.iter().map(|io| io.fsyncs.buckets()));
        let paces = Vec::from_iter(dirs.iter().filter(|io| !io.shares_budget).map(|io| io.pacing.pace()));
        Some(DiskMetrics {
            fsyncs: std::array::from_fn(|bucket| buckets.iter().map(|counts| counts[bucket]).sum()),
            fsync_nanos: dirs.iter().map(|io| io.fsyncs.nanos()).sum(),
            congested_nanos: paces.iter().map(|it| it.congested.as_nanos() as u64).sum(),
            background_limit: paces.iter().map(|it| it.limit).fold(0, u64::saturating_add),
            read_bytes,
            write_bytes,
        })
    }

    fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        self.loggers.clone()
    }
}

/// A task on tokio's runtime.
pub struct TokioTask<T> {
    /// `None` once the shutdown of the runtime has dropped the task.
    handle: Option<JoinHandle<T>>,
    is_aborted: AtomicBool,
}

impl<T: Send + 'static> Task<T> for TokioTask<T> {
    fn abort(&self) {
        self.is_aborted.store(true, Ordering::Relaxed);
        self.handle.iter().for_each(JoinHandle::abort);
    }
}

impl<T> Future for TokioTask<T> {
    type Output = Result<T, Aborted>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        if let Some(handle) = &mut self.handle {
            match std::task::ready!(Pin::new(handle).poll(cx)) {
                Ok(output) => return Poll::Ready(Ok(output)),
                // Binaries abort on a panic. Tests unwind, so propagate the panic to the awaiting task.
                Err(error) if error.is_panic() => std::panic::resume_unwind(error.into_panic()),
                Err(_) => self.handle = None,
            }
        }
        // A shutdown drops the tasks one by one, while others still run. The waiting task is dropped too.
        if self.is_aborted.load(Ordering::Relaxed) { Poll::Ready(Err(Aborted)) } else { Poll::Pending }
    }
}

/// Buffered output of the kernel's random number generator, 32 values per system call.
///
/// `draw` produces cluster IDs that must not collide and secrets that must not be guessable, so it needs a
/// cryptographic generator. Using the kernel's avoids a dependency.
struct RandomBuffer {
    block: [u8; 256],
    used: usize,
}

thread_local! {
    static RANDOM: RefCell<RandomBuffer> = const { RefCell::new(RandomBuffer { block: [0; 256], used: 256 }) };
}

impl RandomBuffer {
    fn next(&mut self, platform: &dyn Platform) -> u64 {
        if self.used == self.block.len() {
            self.refill(platform);
        }
        let bytes = self.block[self.used..self.used + 8].try_into().expect("eight bytes");
        self.block[self.used..self.used + 8].fill(0);
        self.used += 8;
        u64::from_ne_bytes(bytes)
    }

    fn refill(&mut self, platform: &dyn Platform) {
        let mut filled = 0;
        while filled < self.block.len() {
            match platform.read_random(&mut self.block[filled..]) {
                Ok(got) => filled += got,
                Err(rustix::io::Errno::INTR) => {}
                Err(errno) => panic!("cannot read random bytes: {errno}"),
            }
        }
        self.used = 0;
    }
}

#[cfg(test)]
#[path = "lib_test.rs"]
mod tests;
