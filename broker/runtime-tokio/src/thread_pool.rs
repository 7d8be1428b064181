//! Threads for one kind of blocking call, so that a call never waits behind those of another kind.
//!
//! A pool always has one thread. If the system denies a further one (`pids.max`, `ulimit -u`), the call waits
//! for the threads that exist. tokio's pool does not serve here: it becomes empty when it is idle, and panics
//! if it then cannot start a thread.
//!
//! After a call, its thread polls the tasks that the result wakes (`inline`). It also takes the first call
//! that those start in the same pool.

use crate::inline;
use std::cell::Cell;
use std::collections::VecDeque;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::sync::{Arc, Condvar, Mutex, MutexGuard};
use std::thread;
use std::time::{Duration, Instant};
use tokio::sync::oneshot;

/// The time without a call after which a thread exits, unless it is the last.
const IDLE_MAX: Duration = Duration::from_secs(10);

thread_local! {
    /// The pool whose next call this thread will take, so that no other thread has to be woken.
    static RETURNS_TO: Cell<*const Shared> = const { Cell::new(std::ptr::null()) };
}

/// A further thread starts when a call needs it. At the limit, further calls are queued.
pub(crate) struct ThreadPool(Arc<Shared>);

struct Shared {
    name: &'static str,
    threads_max: usize,
    idle_max: Duration,
    state: Mutex<State>,
    /// Signalled for each queued call, and at the shutdown.
    queued: Condvar,
    /// Signalled when a thread exits.
    exited: Condvar,
}

#[derive(Default)]
struct State {
    /// Size limit: the operations that the pool's users have in progress.
    calls: VecDeque<QueuedCall>,
    threads: usize,
    /// The threads that are in a call. Each of the others checks `calls` before it waits or exits.
    busy: usize,
    is_shut_down: bool,
}

type QueuedCall = Box<dyn FnOnce(&Shared) + Send>;

/// A call that has been started. It goes on if this is dropped.
pub(crate) struct Call<T>(oneshot::Receiver<thread::Result<T>>);

impl<T> Call<T> {
    /// Waits for the result. A panic of the call continues here.
    pub(crate) async fn join(self) -> T {
        match self.0.await {
            Ok(result) => result.unwrap_or_else(|panic| resume_unwind(panic)),
            // The shutdown has dropped the call, and drops this task too.
            Err(_) => std::future::pending().await,
        }
    }
}

impl ThreadPool {
    /// Starts the first thread.
    pub(crate) fn new(name: &'static str, threads_max: usize) -> io::Result<ThreadPool> {
        ThreadPool::with_idle_max(name, threads_max, IDLE_MAX)
    }

    fn with_idle_max(name: &'static str, threads_max: usize, idle_max: Duration) -> io::Result<ThreadPool> {
        let (state, queued, exited) = Default::default();
        let shared = Arc::new(Shared { name, threads_max, idle_max, state, queued, exited });
        shared.start_thread(&mut shared.lock()).map_err(|error| {
            let message =
                format!("cannot start a thread: {error}; check ulimit -u and the cgroup's pids.max");
            io::Error::new(error.kind(), message)
        })?;
        Ok(ThreadPool(shared))
    }

    /// Starts a call.
    pub(crate) fn spawn<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> Call<T> {
        let (sender, result) = oneshot::channel();
        self.0.enqueue(Box::new(move |pool| {
            let result = catch_unwind(AssertUnwindSafe(call));
            RETURNS_TO.set(pool);
            inline::run_after_call(|| drop(sender.send(result)));
            RETURNS_TO.set(std::ptr::null());
        }));
        Call(result)
    }

    /// Runs a call. It goes on if the future is dropped.
    pub(crate) async fn run<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> T {
        self.spawn(call).join().await
    }

    /// Drops the queued calls, and blocks until the running ones have ended or `deadline` has passed.
    pub(crate) fn shut_down(&self, deadline: Option<Instant>) {
        let mut state = self.0.lock();
        state.is_shut_down = true;
        let calls = std::mem::take(&mut state.calls);
        drop(state);
        self.0.queued.notify_all();
        // Not under the lock: a call may own a file, whose destructor starts another call.
        drop(calls);
        if let Some(deadline) = deadline {
            let timeout = deadline.saturating_duration_since(Instant::now());
            drop(self.0.exited.wait_timeout_while(self.0.lock(), timeout, |state| state.threads > 0));
        }
    }
}

impl Shared {
    fn lock(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("the lock is not poisoned")
    }

    fn enqueue(self: &Arc<Self>, call: QueuedCall) {
        let mut state = self.lock();
        if state.is_shut_down {
            drop(state);
            return drop(call);
        }
        state.calls.push_back(call);
        if RETURNS_TO.get() == Arc::as_ptr(self) {
            RETURNS_TO.set(std::ptr::null());
        } else if state.busy + state.calls.len() <= state.threads {
            drop(state);
            self.queued.notify_one();
        } else if state.threads < self.threads_max {
            // After a failure, a busy thread takes the call later, and the next call tries again.
            let _ = self.start_thread(&mut state);
        }
    }

    fn start_thread(self: &Arc<Self>, state: &mut State) -> io::Result<()> {
        let shared = self.clone();
        thread::Builder::new().name(self.name.to_owned()).spawn(move || shared.work())?;
        state.threads += 1;
        Ok(())
    }

    fn work(&self) {
        let (mut state, mut has_timed_out) = (self.lock(), false);
        while !state.is_shut_down {
            if let Some(call) = state.calls.pop_front() {
                state.busy += 1;
                drop(state);
                call(self);
                (state, has_timed_out) = (self.lock(), false);
                state.busy -= 1;
            } else if state.threads == 1 {
                (state, has_timed_out) = (self.queued.wait(state).expect("the lock is not poisoned"), false);
            } else if has_timed_out {
                break;
            } else {
                let waited =
                    self.queued.wait_timeout(state, self.idle_max).expect("the lock is not poisoned");
                (state, has_timed_out) = (waited.0, waited.1.timed_out());
            }
        }
        state.threads -= 1;
        self.exited.notify_all();
    }
}

impl std::fmt::Debug for ThreadPool {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str(self.0.name)
    }
}

impl Drop for ThreadPool {
    fn drop(&mut self) {
        self.shut_down(None);
    }
}

#[cfg(test)]
#[path = "thread_pool_test.rs"]
mod tests;
