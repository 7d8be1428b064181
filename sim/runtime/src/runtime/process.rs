//! The `Runtime` of one simulated process. Every operation first checks that the process is alive.

use super::Shared;
use super::scheduler::ProcessScheduler;
use super::sleep::Sleep;
use super::world::NodeId;
use crate::bucket::SimBucket;
use crate::disk::SimDisk;
use crate::net::{Dial, SimListener, SimStream};
use crate::random::Stream;
use crate::trace::RecordKind;
use ::runtime::store::{Bucket, BucketOptions, ObjectStore, StoreError};
use ::runtime::{Aborted, Event, Runtime, RuntimeMetrics, Task};
use madsim::task::JoinHandle;
use model::time::Instant;
use std::future::Future;
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::Pin;
use std::sync::{Arc, Mutex, PoisonError};
use std::task::{Context, Poll};

/// A boxed future. Without boxing, madsim's task code would be compiled for each of about a hundred task
/// types.
pub type Boxed<T> = Pin<Box<dyn Future<Output = T> + Send>>;

/// Boxes a future before it is spawned.
pub(super) fn boxed<F>(future: F) -> Boxed<F::Output>
where
    F: Future + Send + 'static,
{
    Box::pin(future)
}

/// Identifies a process; every handle (socket, file, timer) holds one. A dead process's calls do nothing and
/// its futures never complete; madsim drops them.
#[derive(Clone)]
pub(crate) struct Process {
    pub(crate) shared: Arc<Shared>,
    pub(crate) node: NodeId,
    pub(crate) incarnation: u32,
}

impl Process {
    pub(crate) fn lives(&self) -> bool {
        self.shared.lock().is_alive(self.node, self.incarnation)
    }
}

/// The `Runtime` of one simulated process. It is a single `Arc`, because clients clone it for each call.
#[derive(Clone)]
pub struct SimRuntime {
    inner: Arc<RuntimeInner>,
}

struct RuntimeInner {
    process: Process,
    spawner: madsim::runtime::NodeHandle,
    disk: SimDisk,
    rng: Mutex<Stream>,
    scheduler: Option<ProcessScheduler>,
}

impl SimRuntime {
    pub(super) fn new(process: Process, spawner: madsim::runtime::NodeHandle) -> SimRuntime {
        let rng = {
            let state = process.shared.lock();
            let name = &state.machine(process.node).name;
            Stream::new(state.seed, &format!("process/{name}/{}", process.incarnation))
        };
        let disk = SimDisk::first(process.clone());
        let scheduler = ProcessScheduler::of(&process);
        SimRuntime {
            inner: Arc::new(RuntimeInner { process, spawner, disk, rng: Mutex::new(rng), scheduler }),
        }
    }

    /// Spawns a task under the process's scheduler, if it has one.
    fn spawn_boxed<T: Send + 'static>(&self, name: &str, task: Boxed<T>) -> JoinHandle<T> {
        let task = match &self.inner.scheduler {
            Some(scheduler) => scheduler.schedule(name, task),
            None => task,
        };
        self.inner.spawner.spawn(task)
    }

    /// The machine on which it runs.
    pub fn node(&self) -> NodeId {
        self.inner.process.node
    }

    /// The process's number on its machine, starting at 1.
    pub fn incarnation(&self) -> u32 {
        self.inner.process.incarnation
    }
}

impl Runtime for SimRuntime {
    type Stream = SimStream;
    type Listener = SimListener;
    type Disk = SimDisk;
    type Task<T: Send + 'static> = SimTask<T>;

    fn now(&self) -> Instant {
        let state = self.inner.process.shared.lock();
        state.machine(self.inner.process.node).clock.now(state.queue.now())
    }

    fn wall_ms(&self) -> i64 {
        let state = self.inner.process.shared.lock();
        state.machine(self.inner.process.node).clock.wall_ms(state.queue.now())
    }

    fn boot(&self, disk: &SimDisk) -> Option<String> {
        Some(disk.boot_id())
    }

    fn sleep_until(&self, deadline: Instant) -> impl Future<Output = ()> + Send {
        Sleep::new(self.inner.process.clone(), deadline)
    }

    fn spawn<F>(&self, name: &'static str, future: F) -> SimTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        // Spawn on this process's node, whichever task is running. A dead process's `Drop` code may also
        // spawn, and those tasks must never run.
        SimTask::new(self.spawn_boxed(name, boxed(future)))
    }

    fn spawn_detached<F>(&self, name: &'static str, future: F)
    where
        F: Future<Output = ()> + Send + 'static,
    {
        drop(self.spawn_boxed(name, boxed(future)));
    }

    fn draw(&self) -> u64 {
        self.inner.rng.lock().unwrap_or_else(PoisonError::into_inner).next_u64()
    }

    async fn listen(&self, addr: SocketAddr) -> io::Result<SimListener> {
        SimListener::bind(self.inner.process.clone(), addr)
    }

    fn connect(&self, addr: SocketAddr) -> impl Future<Output = io::Result<SimStream>> + Send {
        Dial::new(self.inner.process.clone(), addr)
    }

    async fn resolve(&self, host: &str, port: u16) -> io::Result<Vec<SocketAddr>> {
        // Simulated machines have addresses, and no names.
        let ip = host.parse().map_err(|_| io::Error::from(io::ErrorKind::NotFound))?;
        Ok(vec![SocketAddr::new(ip, port)])
    }

    fn disk(&self) -> &SimDisk {
        &self.inner.disk
    }

    /// A path exists if a disk was added there. `create` makes no other.
    async fn open_disk(&self, path: &Path, _create: bool) -> io::Result<SimDisk> {
        SimDisk::at(self.inner.process.clone(), path)
    }

    async fn open_bucket(
        &self,
        bucket: &Bucket,
        _: &BucketOptions,
    ) -> Result<Arc<dyn ObjectStore>, StoreError> {
        Ok(Arc::new(SimBucket { process: self.inner.process.clone(), bucket: bucket.clone() }))
    }

    fn report(&self, event: Event) {
        let mut state = self.inner.process.shared.lock();
        let is_observed = state.machine(self.inner.process.node).idle_observer.is_none();
        if is_observed && state.is_alive(self.inner.process.node, self.inner.process.incarnation) {
            state.disk_observe_event(self.inner.process.node, &event);
            state.record(self.inner.process.node, RecordKind::Event(event));
        }
    }

    fn checks_replay(&self) -> bool {
        self.inner.process.shared.lock().machine(self.node()).observer.is_some()
    }

    /// No metrics are aggregated, because subscribers see each event individually.
    fn figures(&self) -> RuntimeMetrics {
        RuntimeMetrics::default()
    }
}

/// A handle to a simulated task.
pub struct SimTask<T> {
    handle: JoinHandle<T>,
}

impl<T> SimTask<T> {
    pub(super) fn new(handle: JoinHandle<T>) -> SimTask<T> {
        SimTask { handle }
    }

    /// Whether it has ended.
    pub fn is_finished(&self) -> bool {
        self.handle.is_finished()
    }
}

impl<T> Future for SimTask<T> {
    type Output = Result<T, Aborted>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.handle).poll(cx).map(|result| result.map_err(|_| Aborted))
    }
}

impl<T: Send + 'static> Task<T> for SimTask<T> {
    fn abort(&self) {
        self.handle.abort();
    }
}
