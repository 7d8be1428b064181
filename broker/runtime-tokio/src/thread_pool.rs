//! Threads for one kind of blocking call, so that a call never waits behind those of another kind.

use crate::threads::{join_blocking, spawn_blocking};
use std::io;
use std::sync::Mutex;
use std::time::{Duration, Instant};
use tokio::runtime::{Builder, Handle, Runtime};
use tokio::task::JoinHandle;

/// The blocking threads of a tokio runtime that runs no tasks. A thread starts when a call needs it, and
/// exits after ten idle seconds. At the limit, further calls are queued.
#[derive(Debug)]
pub(crate) struct ThreadPool {
    handle: Handle,
    /// `None` after the shutdown.
    runtime: Mutex<Option<Runtime>>,
}

impl ThreadPool {
    pub(crate) fn new(name: &str, threads_max: usize) -> io::Result<ThreadPool> {
        let runtime =
            Builder::new_current_thread().max_blocking_threads(threads_max).thread_name(name).build()?;
        Ok(ThreadPool { handle: runtime.handle().clone(), runtime: Mutex::new(Some(runtime)) })
    }

    /// Starts a call.
    pub(crate) fn spawn<T: Send + 'static>(
        &self,
        call: impl FnOnce() -> T + Send + 'static,
    ) -> JoinHandle<T> {
        spawn_blocking(&self.handle, call)
    }

    /// Runs a call. It goes on if the future is dropped.
    pub(crate) async fn run<T: Send + 'static>(&self, call: impl FnOnce() -> T + Send + 'static) -> T {
        join_blocking(self.spawn(call)).await
    }

    /// Drops the queued calls, and blocks until the running ones have ended or `deadline` has passed.
    pub(crate) fn shut_down(&self, deadline: Option<Instant>) {
        let timeout = deadline.map_or(Duration::ZERO, |at| at.saturating_duration_since(Instant::now()));
        let runtime = self.runtime.lock().expect("the lock is not poisoned").take();
        runtime.into_iter().for_each(|runtime| runtime.shutdown_timeout(timeout));
    }
}

impl Drop for ThreadPool {
    fn drop(&mut self) {
        self.shut_down(None);
    }
}
