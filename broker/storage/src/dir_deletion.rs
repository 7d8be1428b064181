//! The task that deletes directories renamed for deletion, one file at a time, in the background.
//!
//! A deleted topic's directory stays for the delay in its name, so that an operator can save its records,
//! unless the disk is nearly full. The names are the only stored state, so a restart begins the delay again.
//! Files that reappear after a power loss are deleted again.

use super::dir_failure::LogDirFailure;
use super::dir_rename;
use super::disk_space::DiskSpaceMonitor;
use log::is_deleted_dir;
use model::time::{Duration, Instant};
use runtime::{Disk, DiskError, DiskErrorKind, Event, OfflineReason, Runtime};
use std::collections::BTreeMap;
use std::path::Path;
use tokio::sync::mpsc;
use tracing::{debug, error, warn};

/// Delay before a failed deletion is retried.
const RETRY_BACKOFF: Duration = Duration::from_secs(60);
/// The time between two checks of the free space while a directory waits.
const SPACE_CHECK_INTERVAL: Duration = Duration::from_millis(250);
/// The pause after a pass for each directory that it has listed, up to [`PAUSE_MAX`]. Thus one listing serves
/// many deletions if there are many partitions.
const PAUSE_PER_DIR: Duration = Duration::from_micros(100);
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// A handle to the task. Cheap to clone.
#[derive(Clone)]
pub struct DirDeleter {
    wake: mpsc::Sender<()>,
}

impl DirDeleter {
    /// Starts the task, which first deletes what an earlier process left.
    pub fn start<R: Runtime>(
        rt: &R,
        disk: R::Disk,
        dir_failure: LogDirFailure,
        space: DiskSpaceMonitor,
    ) -> DirDeleter {
        let (wake, woken) = mpsc::channel(1);
        rt.spawn_detached("removals", run(rt.clone(), disk, dir_failure, space, woken));
        DirDeleter { wake }
    }

    /// Notifies the task that there are more directories to delete.
    pub fn wake(&self) {
        // A full channel already holds a notification.
        let _ = self.wake.try_send(());
    }
}

async fn run<R: Runtime>(
    rt: R,
    disk: R::Disk,
    dir_failure: LogDirFailure,
    space: DiskSpaceMonitor,
    mut woken: mpsc::Receiver<()>,
) {
    // The directories that wait, each with the end of its delay.
    let mut waiting: BTreeMap<String, Instant> = BTreeMap::new();
    while !dir_failure.has_failed() {
        let before = std::mem::take(&mut waiting);
        let mut pause = Duration::ZERO;
        let is_due = |dir: &String| {
            pause += PAUSE_PER_DIR;
            if !is_deleted_dir(dir) {
                return false;
            }
            let due = before.get(dir).copied().unwrap_or_else(|| rt.now() + dir_rename::deletion_delay(dir));
            let is_due = due <= rt.now() || space.must_free_space();
            waiting.extend((!is_due).then(|| (dir.clone(), due)));
            is_due
        };
        let retry_at = match disk.in_background(remove_due(&disk, &dir_failure, is_due)).await {
            Ok(()) => None,
            Err(DeletionError::Sync(error)) => {
                error!(%error, "cannot fsync the data directory");
                if dir_failure.fail(OfflineReason::SyncFailed) {
                    rt.report(Event::Fenced(OfflineReason::SyncFailed));
                }
                return;
            }
            Err(DeletionError::Remove(error)) => {
                warn!(%error, "cannot delete a directory; will retry");
                Some(rt.now() + RETRY_BACKOFF)
            }
        };
        rt.sleep_until(rt.now() + pause.min(PAUSE_MAX)).await;
        let next = waiting.values().copied().chain(retry_at).min();
        let due = async {
            let next = next.unwrap_or_default();
            while rt.now() < next && (waiting.is_empty() || !space.must_free_space()) {
                rt.sleep_until(next.min(rt.now() + SPACE_CHECK_INTERVAL)).await;
            }
        };
        tokio::select! { biased;
            woken = woken.recv() => if woken.is_none() { return },
            () = due, if next.is_some() => {}
        }
    }
}

/// Why a deletion failed.
#[derive(Clone, Debug, PartialEq, Eq)]
enum DeletionError {
    /// An fsync failed, which fails the log directory.
    Sync(DiskError),
    /// Listing or removing failed; a retry may succeed.
    Remove(DiskError),
}

/// Deletes the directories that `is_due` selects. Returns the first error after trying all of them.
async fn remove_due<D: Disk>(
    disk: &D,
    dir_failure: &LogDirFailure,
    is_due: impl FnMut(&String) -> bool + Send,
) -> Result<(), DeletionError> {
    let dirs = dir_rename::dirs(disk).await.map_err(DeletionError::Remove)?;
    let dirs: Vec<String> = dirs.into_iter().filter(is_due).collect();
    let has_dirs = !dirs.is_empty();
    if has_dirs {
        // A killed process may have left a rename that is not durable. Fsync it first, or a power loss could
        // restore a partly deleted log under its old name.
        disk.sync_dir(Path::new("")).await.map_err(DeletionError::Sync)?;
    }
    let mut failed = Ok(());
    for dir in dirs {
        if dir_failure.has_failed() {
            return Ok(());
        }
        debug!(dir, "removing a directory");
        assert!(is_deleted_dir(&dir), "{dir} was not renamed for deletion");
        let removed = remove(disk, Path::new(&dir)).await;
        failed = failed.and(removed.map_err(DeletionError::Remove));
    }
    if has_dirs && !dir_failure.has_failed() {
        // A file system may reuse the blocks only once their removal is durable.
        disk.sync_dir(Path::new("")).await.map_err(DeletionError::Sync)?;
    }
    failed
}

async fn remove<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    for entry in disk.list(dir).await? {
        ignore_not_found(disk.remove_file(&dir.join(entry.name)).await)?;
    }
    match disk.remove_dir(dir).await {
        // An operator may have moved the directory to another disk, and left a symbolic link.
        Err(error) if error.kind == DiskErrorKind::WrongKind => {
            disk.remove_file(dir).await.map_err(|_| error)
        }
        removed => ignore_not_found(removed),
    }
}

fn ignore_not_found(removed: Result<(), DiskError>) -> Result<(), DiskError> {
    match removed {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
