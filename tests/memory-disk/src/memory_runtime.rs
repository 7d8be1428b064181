//! A runtime on the in-memory disk, without a network. Its tasks run, and its time passes, only on request.

use crate::MemoryDisk;
use model::Instant;
use model::time::Duration;
use runtime::store::{Bucket, BucketOptions, ObjectStore, StoreError};
use runtime::{Aborted, Event, Listener, Runtime, RuntimeMetrics, Stream, Task};
use std::collections::BTreeMap;
use std::future::{pending, poll_fn};
use std::io;
use std::net::SocketAddr;
use std::path::Path;
use std::pin::{Pin, pin};
use std::sync::{Arc, Mutex, MutexGuard};
use std::task::{Context, Poll, Wake, Waker};
use tokio::io::{AsyncRead, AsyncWrite, ReadBuf};
use tokio::sync::oneshot;

/// The wall clock when the monotonic clock is zero.
const WALL_MS: i64 = 1_700_000_000_000;

/// Its clones share the tasks and the clock.
#[derive(Clone, Default)]
pub struct MemoryRuntime {
    disk: MemoryDisk,
    state: Arc<Mutex<State>>,
}

#[derive(Default)]
struct State {
    now: Instant,
    /// The source of task numbers and of random values.
    counter: u64,
    tasks: BTreeMap<u64, Pin<Box<dyn Future<Output = ()> + Send>>>,
    woken: Vec<u64>,
    timers: BTreeMap<Instant, Vec<Waker>>,
}

struct TaskWaker(MemoryRuntime, u64);

impl Wake for TaskWaker {
    fn wake(self: Arc<Self>) {
        self.0.state().woken.push(self.1);
    }
}

impl MemoryRuntime {
    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().unwrap()
    }

    /// Runs the tasks until each of them waits.
    pub fn run_tasks(&self) {
        while !self.state().woken.is_empty() {
            let woken = std::mem::take(&mut self.state().woken);
            for id in woken {
                let Some(mut task) = self.state().tasks.remove(&id) else { continue };
                let waker = Waker::from(Arc::new(TaskWaker(self.clone(), id)));
                if task.as_mut().poll(&mut Context::from_waker(&waker)).is_pending() {
                    self.state().tasks.insert(id, task);
                }
            }
        }
    }

    /// Runs the tasks until the time is `end`.
    pub fn run_until(&self, end: Instant) {
        self.run_tasks();
        while self.fire_timer(end) {}
        self.state().now = end;
    }

    /// Runs the tasks and `future`, and lets time pass, until it completes.
    pub fn block_on<T>(&self, future: impl Future<Output = T>) -> T {
        let (mut future, deadline) = (pin!(future), self.now() + Duration::from_secs(600));
        // No task has this number.
        let waker = Waker::from(Arc::new(TaskWaker(self.clone(), 0)));
        loop {
            if let Poll::Ready(value) = future.as_mut().poll(&mut Context::from_waker(&waker)) {
                return value;
            }
            if self.state().woken.is_empty() {
                assert!(self.fire_timer(deadline), "the future does not complete");
            }
            self.run_tasks();
        }
    }

    /// Advances to the first timer up to `end`, and runs its tasks. Returns whether there is one.
    fn fire_timer(&self, end: Instant) -> bool {
        let first =
            self.state().timers.first_entry().filter(|it| *it.key() <= end).map(|it| it.remove_entry());
        let Some((at, wakers)) = first else { return false };
        self.state().now = at;
        self.disk.set_now_ms(self.wall_ms());
        wakers.into_iter().for_each(Waker::wake);
        self.run_tasks();
        true
    }

    /// Drops all tasks, as the end of a process does. They hold the runtime, so nothing else frees them.
    pub fn end_tasks(&self) {
        let tasks = std::mem::take(&mut self.state().tasks);
        drop(tasks);
        let timers = std::mem::take(&mut self.state().timers);
        drop(timers);
    }
}

impl Runtime for MemoryRuntime {
    type Stream = NoNetwork;
    type Listener = NoNetwork;
    type Disk = MemoryDisk;
    type Task<T: Send + 'static> = MemoryTask<T>;

    fn now(&self) -> Instant {
        self.state().now
    }

    fn wall_ms(&self) -> i64 {
        WALL_MS + (self.now().0 / 1_000_000) as i64
    }

    fn sleep_until(&self, deadline: Instant) -> impl Future<Output = ()> + Send {
        poll_fn(move |cx| {
            let mut state = self.state();
            if state.now >= deadline {
                return Poll::Ready(());
            }
            state.timers.entry(deadline).or_default().push(cx.waker().clone());
            Poll::Pending
        })
    }

    fn spawn<F>(&self, name: &'static str, future: F) -> MemoryTask<F::Output>
    where
        F: Future + Send + 'static,
        F::Output: Send + 'static,
    {
        let (sender, output) = oneshot::channel();
        self.spawn_detached(name, async move { drop(sender.send(future.await)) });
        MemoryTask { rt: self.clone(), id: self.state().counter, output }
    }

    fn spawn_detached<F: Future<Output = ()> + Send + 'static>(&self, _name: &'static str, future: F) {
        let state = &mut *self.state();
        state.counter += 1;
        state.tasks.insert(state.counter, Box::pin(future));
        state.woken.push(state.counter);
    }

    fn draw(&self) -> u64 {
        let mut state = self.state();
        state.counter += 1;
        state.counter.wrapping_mul(0x9e37_79b9_7f4a_7c15)
    }

    async fn listen(&self, _addr: SocketAddr) -> io::Result<NoNetwork> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn connect(&self, _addr: SocketAddr) -> io::Result<NoNetwork> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn resolve(&self, _host: &str, _port: u16) -> io::Result<Vec<SocketAddr>> {
        Err(io::ErrorKind::Unsupported.into())
    }

    fn boot(&self, _disk: &MemoryDisk) -> Option<String> {
        None
    }

    fn disk(&self) -> &MemoryDisk {
        &self.disk
    }

    async fn open_disk(&self, _path: &Path, _create: bool) -> io::Result<MemoryDisk> {
        Err(io::ErrorKind::Unsupported.into())
    }

    async fn open_bucket(&self, _: &Bucket, _: &BucketOptions) -> Result<Arc<dyn ObjectStore>, StoreError> {
        pending().await
    }

    fn report(&self, _event: Event) {}

    fn figures(&self) -> RuntimeMetrics {
        RuntimeMetrics::default()
    }
}

/// A task of a [`MemoryRuntime`].
pub struct MemoryTask<T> {
    rt: MemoryRuntime,
    id: u64,
    output: oneshot::Receiver<T>,
}

impl<T> Future for MemoryTask<T> {
    type Output = Result<T, Aborted>;

    fn poll(mut self: Pin<&mut Self>, cx: &mut Context<'_>) -> Poll<Self::Output> {
        Pin::new(&mut self.output).poll(cx).map_err(|_| Aborted)
    }
}

impl<T: Send> Task<T> for MemoryTask<T> {
    fn abort(&self) {
        let task = self.rt.state().tasks.remove(&self.id);
        drop(task);
    }
}

/// The streams and listeners of a [`MemoryRuntime`], which has none.
pub enum NoNetwork {}

impl AsyncRead for NoNetwork {
    fn poll_read(self: Pin<&mut Self>, _: &mut Context<'_>, _: &mut ReadBuf<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }
}

impl AsyncWrite for NoNetwork {
    fn poll_write(self: Pin<&mut Self>, _: &mut Context<'_>, _: &[u8]) -> Poll<io::Result<usize>> {
        match *self {}
    }

    fn poll_flush(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }

    fn poll_shutdown(self: Pin<&mut Self>, _: &mut Context<'_>) -> Poll<io::Result<()>> {
        match *self {}
    }
}

impl Stream for NoNetwork {
    type Reader = NoNetwork;
    type Writer = NoNetwork;

    fn into_split(self) -> (NoNetwork, NoNetwork) {
        match self {}
    }

    fn peer_addr(&self) -> io::Result<SocketAddr> {
        match *self {}
    }
}

impl Listener for NoNetwork {
    type Stream = NoNetwork;

    async fn accept(&mut self) -> io::Result<(NoNetwork, SocketAddr)> {
        match *self {}
    }

    fn local_addr(&self) -> io::Result<SocketAddr> {
        match *self {}
    }
}
