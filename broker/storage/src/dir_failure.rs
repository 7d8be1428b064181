//! Log directory failure: after a failed fsync or write, nothing more may be written.
//!
//! Each directory has a flag. The task that hits the error sets it, and [`LogDirFailure::unless_failed`]
//! then refuses each write. It is never cleared within a process. The flag of the metadata directory ends the
//! process, so it also serves for the failures of the whole node.

use runtime::{DiskError, DiskErrorKind, OfflineReason};
use std::sync::Arc;
use tokio::sync::SetOnce;
use tracing::error;

/// The failure flag of the log directory. Cheap to clone; all clones share it.
#[derive(Clone, Debug)]
pub struct LogDirFailure {
    /// Wakes waiters in arrival order. A `watch` channel's order varies between processes, which would make
    /// simulations nondeterministic.
    reason: Arc<SetOnce<OfflineReason>>,
    ends_process: bool,
}

impl LogDirFailure {
    /// Creates the flag for a healthy directory.
    pub fn new(ends_process: bool) -> LogDirFailure {
        LogDirFailure { reason: Arc::new(SetOnce::new()), ends_process }
    }

    /// Whether the process exits after this directory's failure.
    pub fn ends_process(&self) -> bool {
        self.ends_process
    }

    /// Marks the directory as failed. The first reason is the one kept. Returns true if this call ends the
    /// process, which the caller reports.
    pub fn fail(&self, why: OfflineReason) -> bool {
        let is_first = self.reason.set(why).is_ok();
        if is_first && matches!(why, OfflineReason::Damaged | OfflineReason::Unreadable) {
            error!(
                "a log is corrupt or unreadable, or its files were removed: follow the section Corrupt logs \
                 of docs/operate/recovery.md in the manual"
            );
        }
        is_first && self.ends_process
    }

    /// Whether the directory has failed.
    pub fn has_failed(&self) -> bool {
        self.reason.initialized()
    }

    /// Returns an error if the directory has failed.
    pub fn check(&self) -> Result<(), DiskError> {
        if self.has_failed() { Err(dir_failed_error()) } else { Ok(()) }
    }

    /// Runs `write`, unless the directory has failed.
    pub async fn unless_failed<T>(
        &self,
        write: impl Future<Output = Result<T, DiskError>>,
    ) -> Result<T, DiskError> {
        self.check()?;
        write.await
    }

    /// Waits until the directory fails, and returns the reason.
    pub async fn wait(&self) -> OfflineReason {
        *self.reason.wait().await
    }
}

impl Default for LogDirFailure {
    fn default() -> LogDirFailure {
        LogDirFailure::new(true)
    }
}

/// The error of a write that is left out because the log directory has failed.
pub fn dir_failed_error() -> DiskError {
    let detail = "the data directory has failed".to_owned();
    DiskError { kind: DiskErrorKind::Io, op: "write", path: ".".into(), detail }
}
