//! Group commit: syncs many files together, with the strategy that measured fastest for their number.

use crate::errno::{disk_error, sync_error};
use crate::file::TokioFile;
use crate::file_system;
use crate::threads::join_blocking;
use runtime::DiskError;
use rustix::fd::{AsFd, OwnedFd};
use std::path::Path;
use std::sync::Arc;
use tokio::runtime::Handle;
use tokio::sync::Semaphore;

/// A strategy for syncing the files of a group commit.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Strategy {
    /// Sequential `fdatasync` calls on one blocking thread.
    InTurn,
    /// Parallel `fdatasync` calls on this many blocking threads.
    AtOnce(usize),
    /// `syncfs` on the data directory's file system, and `fdatasync` for files that a symlink puts on another
    /// one.
    ///
    /// Since Linux 5.8, `syncfs` fails if the writeback of any inode has failed. It does not say which, and
    /// an all-or-nothing group commit does not need to know. It also waits for data that other processes
    /// wrote to the same file system.
    ///
    /// Error reporting depends on the descriptor. A file system has one `errseq_t`, which holds the last
    /// error, a counter and a "seen" flag. A descriptor samples the value when it is opened. `syncfs` reports
    /// an error if the value has changed since, and updates the sample, so each descriptor sees each error
    /// once, regardless of other descriptors. However, a descriptor opened after an error was seen never
    /// reports it. If another process had called `syncfs` in between, a newly opened segment would miss the
    /// loss of another segment's older pages. Every group commit therefore uses the data directory's
    /// descriptor, which is opened before any write. An old error then fails the next group commit, which is
    /// safe.
    ///
    /// `fdatasync` uses a per-file `errseq_t` in the same way, and the log keeps each descriptor open from
    /// the first write until the sync.
    FileSystem,
}

/// The threads that all group commits of a process share. Reads use at most a quarter of the blocking
/// threads, so the rest stays free for the journal, the metadata log and directory operations.
pub(crate) const SYNC_THREADS: usize = 16;

/// Minimum number of files for which `syncfs` saves more than the check of the dirty page cache costs.
const SYNCFS_FILES_MIN: usize = 128;

/// Dirty bytes of other writers, per file of the group commit, above which `syncfs` is slower. It saves about
/// 20 µs per file, in which the measured device writes about 16 KiB.
const DIRTY_PER_FILE: u64 = 16 << 10;

impl Strategy {
    /// The strategy for `files` files, given the dirty bytes in the machine's page cache.
    ///
    /// Median milliseconds per group commit, on ext4 without a journal, virtio and two cores, after appending
    /// 4 KiB to each file. The values in parentheses are with another process dirtying the page cache at full
    /// speed (`cargo xtask bench sync-many`):
    ///
    /// ```text
    /// files   sequential   16 threads   64 threads        syncfs
    ///     1   0.19  (0.2)   0.19 (0.2)   0.19 (0.2)   0.20   (0.7)
    ///     8   1.4   (1.7)   0.47 (0.9)   0.47 (0.8)   0.40   (2.2)
    ///    64  10.9  (21)     2.9  (4.8)   2.9  (5.5)   1.6  (220)
    ///   256  48    (57)    11   (18)     9.2 (13)     4.7  (206)
    ///  1000 185   (174)    47   (63)    39   (46)    17.5  (205)
    /// ```
    ///
    /// `syncfs` halves the time for many files, but is far slower beside a busy writer. It is therefore used
    /// only when little is dirty. 64 threads gain too little over 16 to be worth their memory.
    pub fn for_round(files: usize, dirty_bytes: impl FnOnce() -> u64) -> Strategy {
        match files {
            0 | 1 => Strategy::InTurn,
            2..SYNCFS_FILES_MIN => Strategy::AtOnce(SYNC_THREADS),
            _ if dirty_bytes() <= files as u64 * DIRTY_PER_FILE => Strategy::FileSystem,
            _ => Strategy::AtOnce(SYNC_THREADS),
        }
    }
}

/// Bytes of the machine's page cache that are dirty or under writeback, or `u64::MAX` if that is unknown.
pub(crate) fn dirty_bytes() -> u64 {
    std::fs::read_to_string("/proc/meminfo").map_or(u64::MAX, |text| parse_dirty_bytes(&text))
}

fn parse_dirty_bytes(meminfo: &str) -> u64 {
    let kibibytes = |name: &str| {
        let line = meminfo.lines().find_map(|line| line.strip_prefix(name))?;
        line.trim().strip_suffix(" kB")?.trim().parse::<u64>().ok()
    };
    match (kibibytes("Dirty:"), kibibytes("Writeback:")) {
        (Some(dirty), Some(writeback)) => dirty.saturating_add(writeback).saturating_mul(1024),
        _ => u64::MAX,
    }
}

/// Syncs `files` with `strategy`. `root` is the data directory, opened before any of them was written. After
/// an error, the sync counts as failed for every file. Each thread takes one of the `permits`.
pub(crate) async fn sync_with(
    strategy: Strategy,
    files: Vec<TokioFile>,
    root: &Arc<OwnedFd>,
    handle: &Handle,
    permits: &Arc<Semaphore>,
) -> Result<(), DiskError> {
    match strategy {
        Strategy::InTurn => sync_in_parallel(files, 1, handle, permits).await,
        Strategy::AtOnce(threads) => sync_in_parallel(files, threads, handle, permits).await,
        Strategy::FileSystem => {
            let (root, _permit) = (root.clone(), permits.acquire().await);
            join_blocking(handle.spawn_blocking(move || sync_file_system(&root, files))).await
        }
    }
}

async fn sync_in_parallel(
    files: Vec<TokioFile>,
    threads: usize,
    handle: &Handle,
    permits: &Arc<Semaphore>,
) -> Result<(), DiskError> {
    let chunk = files.len().div_ceil(threads.max(1)).max(1);
    let mut running = Vec::with_capacity(threads);
    for chunk in files.chunks(chunk) {
        let (chunk, permit) = (chunk.to_vec(), permits.clone().acquire_owned().await);
        running.push(handle.spawn_blocking(move || {
            let _permit = permit;
            sync_each(&chunk)
        }));
    }
    let mut outcome = Ok(());
    for chunk in running {
        outcome = outcome.and(join_blocking(chunk).await);
    }
    outcome
}

fn sync_each(files: &[TokioFile]) -> Result<(), DiskError> {
    files.iter().try_for_each(TokioFile::sync_blocking)
}

fn sync_file_system(root: &OwnedFd, files: Vec<TokioFile>) -> Result<(), DiskError> {
    let root_path = Path::new("");
    let root_device = rustix::fs::fstat(root).map_err(|errno| disk_error("stat", root_path, errno))?.st_dev;
    let mut elsewhere = Vec::new();
    for file in files {
        if file.device()? != root_device {
            elsewhere.push(file);
        }
    }
    file_system::sync_all(root.as_fd()).map_err(|errno| sync_error(root_path, errno))?;
    sync_each(&elsewhere)
}

#[cfg(test)]
#[path = "sync_strategy_test.rs"]
mod tests;
