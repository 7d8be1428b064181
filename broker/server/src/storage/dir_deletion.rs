//! The task that deletes directories renamed for deletion, one file at a time, in the background.
//!
//! The directory names are the only state, so a restarted broker continues where the last one stopped.
//! Deletions need no fsync: files that reappear after a power loss are deleted again.

use super::dir_failure::Fences;
use super::dir_rename;
use log::is_deleted_dir;
use model::time::Duration;
use runtime::{Disk, DiskError, DiskErrorKind, Event, Fence, Runtime};
use std::path::Path;
use tokio::sync::mpsc;
use tracing::{debug, error, warn};

/// Delay before a failed deletion is retried.
const REST: Duration = Duration::from_secs(60);

/// A handle to the task. Cheap to clone.
#[derive(Clone)]
pub struct Removals {
    wake: mpsc::Sender<()>,
}

impl Removals {
    /// Starts the task, which first deletes what an earlier process left.
    pub fn start<R: Runtime>(rt: &R, fences: Fences) -> Removals {
        let (wake, woken) = mpsc::channel(1);
        rt.spawn_detached("removals", run(rt.clone(), fences, woken));
        Removals { wake }
    }

    /// Notifies the task that there are more directories to delete.
    pub fn wake(&self) {
        // A full channel already holds a notification.
        let _ = self.wake.try_send(());
    }
}

async fn run<R: Runtime>(rt: R, fences: Fences, mut woken: mpsc::Receiver<()>) {
    while !fences.is_fenced() {
        let rest = match remove_all(rt.disk(), &fences).await {
            Ok(()) => None,
            Err(Failed::Sync(error)) => {
                error!(%error, "the names of directories can't be made durable");
                if fences.fence(Fence::SyncFailed) {
                    rt.observe(Event::Fenced(Fence::SyncFailed));
                }
                return;
            }
            Err(Failed::Remove(error)) => {
                warn!(%error, "what is deleted can't be removed now: it is tried again");
                Some(rt.now() + REST)
            }
        };
        tokio::select! { biased;
            woken = woken.recv() => if woken.is_none() { return },
            () = rt.sleep_until(rest.unwrap_or_default()), if rest.is_some() => {}
        }
    }
}

/// Why a deletion failed.
#[derive(Clone, Debug, PartialEq, Eq)]
enum Failed {
    /// An fsync failed, which fails the log directory.
    Sync(DiskError),
    /// Listing or removing failed; a retry may succeed.
    Remove(DiskError),
}

/// Deletes all directories marked for deletion. Returns the first error after trying all of them.
async fn remove_all<D: Disk>(disk: &D, fences: &Fences) -> Result<(), Failed> {
    let dirs = dir_rename::dirs(disk).await.map_err(Failed::Remove)?;
    let dirs: Vec<String> = dirs.into_iter().filter(|dir| is_deleted_dir(dir)).collect();
    if !dirs.is_empty() {
        // A killed process may have left a rename that is not durable. Fsync it first, or a power loss could
        // restore a partly deleted log under its old name.
        disk.sync_dir(Path::new("")).await.map_err(Failed::Sync)?;
    }
    let mut failed = Ok(());
    for dir in dirs {
        if fences.is_fenced() {
            return Ok(());
        }
        debug!(dir, "removing a directory");
        let removed = remove(disk, Path::new(&dir)).await;
        failed = failed.and(removed.map_err(Failed::Remove));
    }
    failed
}

async fn remove<D: Disk>(disk: &D, dir: &Path) -> Result<(), DiskError> {
    for entry in disk.list(dir).await? {
        gone(disk.remove_file(&dir.join(entry.name)).await)?;
    }
    gone(disk.remove_dir(dir).await)
}

fn gone(removed: Result<(), DiskError>) -> Result<(), DiskError> {
    match removed {
        Err(error) if error.kind == DiskErrorKind::NotFound => Ok(()),
        removed => removed,
    }
}
