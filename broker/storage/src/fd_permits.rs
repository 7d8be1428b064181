//! Limits the descriptors that all shards together use briefly, so that the number of shards does not change
//! the reserve (`fd_budget`).
//!
//! An operation acquires all its descriptors at once, and waits for no other permit while it has them. Jobs
//! and group commits have their own share, because recovering a log can take minutes.

use std::sync::Arc;
use tokio::sync::{Semaphore, SemaphorePermit};

/// Descriptors to open or close a log: the segment, both indexes, a producer snapshot and the directory. A
/// recovery that rebuilds many indexes can use twice as many. It is retried if they are not free.
const PER_LOG: u32 = 5;
/// Descriptors for a job, such as a roll: both indexes, a producer snapshot and the directory.
const PER_JOB: u32 = 4;
/// Maximum jobs that wait for the device at a time. Each can occupy several threads.
const LONG_JOBS_MAX: u64 = 8;
/// The most that one group commit uses.
const PER_GROUP_COMMIT: u32 = 16;

/// Maximum number of logs that one shard opens or closes concurrently. That many fsyncs share the device's
/// flushes, and more gain little.
pub const LOGS_PER_SHARD_MAX: usize = 16;

/// The most descriptors that one shard can have permits for.
pub const PER_SHARD_MAX: u64 =
    LOGS_PER_SHARD_MAX as u64 * PER_LOG as u64 + (PER_JOB + PER_GROUP_COMMIT) as u64;

/// The permits of one broker. Cheap to clone.
#[derive(Clone, Debug)]
pub struct FdPermits {
    logs: Arc<Semaphore>,
    writes: Arc<Semaphore>,
    /// Keeps long jobs to a third of `writes`, and out of its queue.
    long_jobs: Arc<Semaphore>,
    /// The same for group commits in the background.
    background: Arc<Semaphore>,
}

impl FdPermits {
    /// Divides `descriptors`. One operation of each kind can run however few they are.
    pub fn new(descriptors: u64) -> FdPermits {
        let share =
            |descriptors: u64, min: u32| Arc::new(Semaphore::new(descriptors.max(min.into()) as usize));
        let writes = descriptors * 3 / 8;
        FdPermits {
            logs: share(descriptors - writes, PER_LOG),
            writes: share(writes, PER_GROUP_COMMIT),
            background: share(writes / 3, PER_GROUP_COMMIT),
            long_jobs: share((writes / 3 / u64::from(PER_JOB)).min(LONG_JOBS_MAX), 1),
        }
    }

    /// Waits until a log may be opened or closed.
    pub async fn open_or_close(&self) -> SemaphorePermit<'_> {
        acquire(&self.logs, PER_LOG).await
    }

    /// Waits until a step of a log's job may run.
    pub async fn job(&self, is_long: bool) -> (SemaphorePermit<'_>, Option<SemaphorePermit<'_>>) {
        let long = if is_long { Some(acquire(&self.long_jobs, 1).await) } else { None };
        (acquire(&self.writes, PER_JOB).await, long)
    }

    /// Waits until a group commit in the background may ask for its descriptors.
    pub async fn background_share(&self, descriptors: usize) -> Option<SemaphorePermit<'_>> {
        if descriptors == 0 { None } else { Some(acquire(&self.background, descriptors as u32).await) }
    }

    /// Waits until a group commit may open `descriptors` files at a time. One that opens none does not wait.
    pub async fn group_commit(&self, descriptors: usize) -> Option<SemaphorePermit<'_>> {
        assert!(descriptors <= PER_GROUP_COMMIT as usize, "a group commit opens {descriptors} files");
        if descriptors == 0 { None } else { Some(acquire(&self.writes, descriptors as u32).await) }
    }
}

async fn acquire(share: &Semaphore, descriptors: u32) -> SemaphorePermit<'_> {
    share.acquire_many(descriptors).await.expect("the semaphore is never closed")
}

#[cfg(test)]
#[path = "fd_permits_test.rs"]
mod tests;
