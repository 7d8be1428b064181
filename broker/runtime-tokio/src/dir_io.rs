//! The threads and buffers of one log directory, which its files share.

use crate::buffers::BufferPool;
use crate::counters::Histogram;
use crate::platform::{FileSystem, Platform};
use crate::thread_pool::ThreadPool;
use runtime::{FsyncResults, Pacing};
use rustix::fs::Dev;
use std::io;
use std::num::NonZero;
use std::sync::Arc;
use std::time::Instant;
use tokio::sync::Semaphore;

/// Threads for directory operations and single fsyncs, beyond those for group commits and the shards' writes.
const OTHER_THREADS: usize = 16;
/// Threads for the journal's writes: one for each in flight, and as many that poll the tasks of a finished
/// one.
const JOURNAL_THREADS: usize = 8;
/// Threads for fsyncs that yield to the journal.
const BACKGROUND_THREADS: usize = 8;

tokio::task_local! {
    /// Set within [`Disk::in_background`](runtime::Disk::in_background).
    pub(crate) static IN_BACKGROUND: ();
}

/// What the operations on one log directory share.
#[derive(Debug)]
pub(crate) struct DirIo {
    /// For [`File::write_durably`](runtime::File::write_durably).
    pub(crate) journal: ThreadPool,
    /// For reads that miss the page cache.
    pub(crate) reads: ThreadPool,
    /// For all other calls.
    pub(crate) writes: ThreadPool,
    /// One permit for each of those threads that group commits may use.
    pub(crate) sync_threads: Arc<Semaphore>,
    /// The same for fsyncs in the background.
    pub(crate) background_threads: Arc<Semaphore>,
    pub(crate) pacing: Arc<Pacing>,
    /// Whether its pacer is another directory's.
    pub(crate) shares_budget: bool,
    pub(crate) device: Dev,
    pub(crate) buffers: BufferPool,
    /// The durations of the fsyncs of files and directories.
    pub(crate) fsyncs: Histogram,
    pub(crate) fsync_results: FsyncResults,
    /// Whether the file system is on another machine, so that even `fstat` and `close` can wait.
    pub(crate) is_remote: bool,
    /// The type of the file system.
    pub(crate) file_system: Option<&'static str>,
    /// Whether a read can find out without waiting that its data is not in the page cache.
    pub(crate) can_probe_cache: bool,
    pub(crate) platform: &'static dyn Platform,
}

/// The maximum threads of a log directory.
#[derive(Debug, PartialEq, Eq)]
struct ThreadLimits {
    reads: usize,
    syncs: usize,
    writes: usize,
}

impl ThreadLimits {
    /// There is one shard for each core, and it has at most three writes in progress.
    fn for_cores(cores: usize) -> ThreadLimits {
        let syncs = (4 * cores).clamp(16, 128);
        ThreadLimits {
            reads: (2 * cores).clamp(8, 64),
            syncs,
            writes: syncs + 3 * cores + BACKGROUND_THREADS + OTHER_THREADS,
        }
    }
}

impl DirIo {
    /// It uses the budget of the first of `others` that is on the same device, if there is one.
    pub(crate) fn new(
        platform: &'static dyn Platform,
        (file_system, device): (FileSystem, Dev),
        others: &[Arc<DirIo>],
    ) -> io::Result<DirIo> {
        let shared = others.iter().find(|it| it.device == device).map(|it| it.pacing.clone());
        // This count follows the CPU quota of the process's cgroup.
        let limits = ThreadLimits::for_cores(std::thread::available_parallelism().map_or(1, NonZero::get));
        Ok(DirIo {
            journal: ThreadPool::new("tidemark-journal", JOURNAL_THREADS)?,
            reads: ThreadPool::new("tidemark-read", limits.reads)?,
            writes: ThreadPool::new("tidemark-write", limits.writes)?,
            sync_threads: Semaphore::new(limits.syncs).into(),
            background_threads: Semaphore::new(BACKGROUND_THREADS).into(),
            shares_budget: shared.is_some(),
            pacing: shared.unwrap_or_else(|| Pacing::new(|| IN_BACKGROUND.try_with(|()| ()).is_ok())),
            device,
            buffers: BufferPool::default(),
            fsyncs: Histogram::default(),
            fsync_results: FsyncResults::default(),
            is_remote: file_system.is_remote,
            file_system: file_system.name,
            can_probe_cache: file_system.is_local,
            platform,
        })
    }

    /// Blocks until the running calls have ended or `deadline` has passed.
    pub(crate) fn shut_down(&self, deadline: Instant) {
        for pool in [&self.journal, &self.writes, &self.reads] {
            pool.shut_down(Some(deadline));
        }
    }
}
