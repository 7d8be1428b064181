//! The runtime traits: the broker's only access to time, tasks, randomness, the network and the disk.
//!
//! Production implements them on tokio (`runtime-tokio`), and the simulator on madsim (`sim`). Code above
//! these traits does not know which one it runs on, so injected faults exercise the production code. Every
//! implementation must pass the `conformance` suite.

mod disk;
mod event;
mod file_range;
mod file_write;
mod fsync_results;
mod loggers;
mod metrics;
mod net;
mod pacing;
pub mod replay_budget;
mod replay_check;
pub mod state_diff;
pub mod store;
mod task;

pub mod conformance;

pub use disk::{Disk, DiskError, DiskErrorKind, Entry, EntryKind, File, OpenMode};
pub use event::{Acks, CompletedRequest, Event, FencingReason, OfflineReason};
pub use file_range::FileRange;
pub use file_write::{AfterWrite, FileWrite, failed_sync};
pub use fsync_results::{FsyncResults, FsyncTarget, RunningFsync};
pub use loggers::{LogLevel, Loggers};
pub use metrics::{CounterSample, DiskMetrics, LATENCY_BUCKETS, LatencyHistogram, Process, RuntimeMetrics};
pub use net::{Listener, SEND_LIMIT, Stream};
pub use pacing::{IoPermit, Pace, Pacer, Pacing};
pub use replay_check::{ReplayCheck, ReplaySource, StateOwner};
pub use task::{Aborted, Task, YIELD_BYTES, yield_now};

use model::time::Instant;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::sync::Arc;
use store::{Bucket, BucketOptions, ObjectStore, StoreError};

/// The environment of one process. Cheap to clone, and all clones share the same state.
pub trait Runtime: Clone + Send + Sync + 'static {
    /// A connected byte stream.
    type Stream: Stream;
    /// A bound, listening socket.
    type Listener: Listener<Stream = Self::Stream>;
    /// The process's data directory.
    type Disk: Disk;
    /// A handle to a spawned task.
    type Task<T: Send + 'static>: Task<T>;

    /// The monotonic clock. Never goes back within a process.
    fn now(&self) -> Instant;

    /// The wall clock, in milliseconds since the Unix epoch. It may jump in either direction, so use it for
    /// record timestamps and never for safety.
    fn wall_ms(&self) -> i64;

    /// Completes at or after `deadline`, and immediately if that has passed.
    fn sleep_until(&self, deadline: Instant) -> impl Future<Output = ()> + Send;

    /// Runs `future` as a new task. `name` is a label for traces and need not be unique.
    fn spawn<F>(&self, name: &'static str, future: F) -> Self::Task<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static;

    /// Runs `future` as a new task without a handle.
    fn spawn_detached<F>(&self, name: &'static str, future: F)
    where
        F: Future<Output = ()> + Send + 'static;

    /// Wraps the whole future of a task through which ordinary requests pass. The runtime may then poll it on
    /// any thread that wakes it, so it must yield before long work.
    fn inline<F>(&self, future: F) -> impl Future<Output = F::Output> + Send + 'static + use<Self, F>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        future
    }

    /// Runs CPU-bound `work` that cannot yield, on a thread that runs no tasks if the runtime has one. The
    /// work may go on after the future is dropped. The caller must limit how many such calls are in progress.
    fn compute<T: Send + 'static>(
        &self,
        work: impl FnOnce() -> T + Send + 'static,
    ) -> impl Future<Output = T> + Send {
        async move { work() }
    }

    /// 64 random bits. The only source of randomness above this trait.
    fn draw(&self) -> u64;

    /// Binds and listens. Port 0 selects a free port, which `Listener::local_addr` returns.
    fn listen(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Listener>> + Send;

    /// Connects to `addr`. It may fail immediately or hang indefinitely, so the caller must apply a timeout.
    fn connect(&self, addr: SocketAddr) -> impl Future<Output = io::Result<Self::Stream>> + Send;

    /// Resolves a host name to addresses with this port, in order of preference. An IP address resolves to
    /// itself. It may hang indefinitely, so the caller must apply a timeout.
    fn resolve(&self, host: &str, port: u16) -> impl Future<Output = io::Result<Vec<SocketAddr>>> + Send;

    /// The kernel's boot ID, or `None` if it is unknown. While it is unchanged, all writes to `disk` are
    /// preserved, synced or not.
    fn boot(&self, disk: &Self::Disk) -> Option<String>;

    /// The data directory. On a node with several, it is the one with the metadata log.
    fn disk(&self) -> &Self::Disk;

    /// Opens a further data directory, by its path in the settings. With `create`, a missing one is created
    /// durably. It may hang indefinitely, so the caller must apply a timeout.
    fn open_disk(&self, path: &Path, create: bool) -> impl Future<Output = io::Result<Self::Disk>> + Send;

    /// Opens the existing directory of an object store. Its background I/O yields to the journal of a data
    /// directory on the same device.
    fn open_store_dir(&self, path: &Path) -> impl Future<Output = io::Result<Self::Disk>> + Send {
        self.open_disk(path, false)
    }

    /// Creates a client of a bucket. It sends no request yet.
    fn open_bucket(
        &self,
        bucket: &Bucket,
        options: &BucketOptions,
    ) -> impl Future<Output = Result<Arc<dyn ObjectStore>, StoreError>> + Send;

    /// Reads a file outside the data directory that a setting names, such as a keystore. It fails if the file
    /// is not a regular file or is longer than `bytes_max`.
    fn read_file(&self, _path: &str, _bytes_max: usize) -> impl Future<Output = io::Result<Vec<u8>>> + Send {
        std::future::ready(Err(io::ErrorKind::Unsupported.into()))
    }

    /// Reports an event. It must not block. In production it only updates counters.
    fn report(&self, event: Event);

    /// Whether the controller and the coordinators compare their state with replays of their records, and
    /// leaders report [`Event::Appending`]. That costs CPU time and memory, but performs no I/O and changes
    /// no decision. The result must not change while the process runs.
    fn checks_replay(&self) -> bool {
        false
    }

    /// The current metrics of the process.
    fn figures(&self) -> RuntimeMetrics;

    /// The request latencies of [`Runtime::figures`] without the cost of the rest, or `None` if the runtime
    /// keeps none.
    fn latencies(&self) -> Option<Vec<LatencyHistogram>> {
        None
    }

    /// The process's disk I/O, or `None` if the runtime does not measure it.
    fn disk_metrics(&self) -> Option<DiskMetrics> {
        None
    }

    /// The process's loggers, or `None` if it has no log output.
    fn loggers(&self) -> Option<Arc<dyn Loggers>> {
        None
    }
}
