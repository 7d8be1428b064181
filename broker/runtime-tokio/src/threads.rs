//! The process's thread counts, and its entry point into the runtime.

use crate::{TokioRuntime, platform};
use std::future::Future;
use std::io;
use std::path::Path;
use std::pin::Pin;
use std::time::{Duration, Instant};

/// Time that blocking calls get to finish after `main`.
const SHUTDOWN_TIMEOUT: Duration = Duration::from_secs(1);

/// The threads of one broker process.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Threads {
    /// Number of worker threads that run tasks. 0 means one per core.
    pub workers: usize,
    /// Maximum number of threads for CPU-bound work and for files outside the data directory. Further calls
    /// are queued. The data directory and name lookups have threads of their own.
    pub blocking_max: usize,
}

impl Default for Threads {
    fn default() -> Threads {
        Threads { workers: 0, blocking_max: 32 }
    }
}

impl Threads {
    /// Builds the runtime on `data_dir`, which is created if missing, and runs `main` to completion on the
    /// calling thread. Remaining tasks are dropped at their next suspension point. Disk operations that are
    /// already on a blocking thread get one second to finish.
    pub fn run<F>(self, data_dir: &Path, main: impl FnOnce(TokioRuntime) -> F) -> io::Result<F::Output>
    where
        F: Future,
    {
        self.run_with_timeout(data_dir, SHUTDOWN_TIMEOUT, main)
    }

    /// Like [`Threads::run`], with another time for the disk operations to finish.
    pub fn run_with_timeout<F: Future>(
        self,
        data_dir: &Path,
        timeout: Duration,
        main: impl FnOnce(TokioRuntime) -> F,
    ) -> io::Result<F::Output> {
        let (mut output, mut pools) = (None, None);
        self.block_on(
            timeout,
            Box::pin(async {
                let rt = TokioRuntime::on(platform::NATIVE, data_dir, self.blocking_max)?;
                output = Some(main(rt.clone()).await);
                pools = Some((rt.dir_ios(), rt.shared.compute.clone()));
                Ok(())
            }),
        )?;
        if let Some((dir_ios, compute)) = pools {
            let deadline = Instant::now() + timeout;
            dir_ios.iter().for_each(|dir_io| dir_io.shut_down(deadline));
            compute.shut_down(Some(deadline));
        }
        Ok(output.expect("the future has completed"))
    }

    fn block_on(
        self,
        timeout: Duration,
        main: Pin<Box<dyn Future<Output = io::Result<()>> + '_>>,
    ) -> io::Result<()> {
        raise_descriptor_limit();
        let mut builder = tokio::runtime::Builder::new_multi_thread();
        if self.workers > 0 {
            builder.worker_threads(self.workers);
        }
        // Only a user's own tasks use tokio's blocking threads.
        builder
            .max_blocking_threads(self.blocking_max.max(1))
            .thread_name("tidemark")
            .enable_io()
            .enable_time();
        let tokio = builder.build()?;
        let output = tokio.block_on(main);
        tokio.shutdown_timeout(timeout);
        output
    }
}

/// Erases the type of a future, because tokio compiles its task code for each type that it spawns.
pub(crate) fn boxed<T>(
    future: impl Future<Output = T> + Send + 'static,
) -> Pin<Box<dyn Future<Output = T> + Send>> {
    Box::pin(future)
}

/// Raises the soft limit on open files. It is often 1,024 or less for the sake of `select`, but a broker
/// needs a descriptor for every connection and every active segment.
fn raise_descriptor_limit() {
    use rustix::process::{Resource, Rlimit, getrlimit, setrlimit};
    let limits = getrlimit(Resource::Nofile);
    let current = platform::NATIVE.descriptor_limit(limits);
    if current != limits.current {
        // If this fails, the old limit remains.
        let _ = setrlimit(Resource::Nofile, Rlimit { current, ..limits });
    }
}

/// The limit on open files, including sockets. [`Threads::run`] has raised it as far as possible.
pub fn descriptors_max() -> u64 {
    rustix::process::getrlimit(rustix::process::Resource::Nofile).current.unwrap_or(u64::MAX)
}

#[cfg(test)]
#[path = "threads_test.rs"]
mod tests;
