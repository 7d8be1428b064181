//! Orders the two fsyncs of the active segment's indexes that can overlap: a snapshot's and a roll's.
//!
//! Once one fsync has reported a failed writeback, a descriptor that is opened later does not report it, and
//! the pages count as clean. So the second fsync waits for the first, and fails if that one has failed.

use crate::checkpoint::non_retriable;
use runtime::{Disk, DiskError, DiskErrorKind};
use std::panic::AssertUnwindSafe;
use std::path::Path;
use std::sync::Arc;
use tokio::sync::Semaphore;

/// Shared by a snapshot job and its log. The semaphore has one permit, and a failed fsync closes it.
/// `AssertUnwindSafe` keeps the auto traits of the exported types that contain it.
#[derive(Clone, Debug)]
pub(crate) struct IndexSync(Arc<AssertUnwindSafe<Semaphore>>);

impl Default for IndexSync {
    fn default() -> IndexSync {
        IndexSync(Arc::new(AssertUnwindSafe(Semaphore::new(1))))
    }
}

impl IndexSync {
    /// Fsyncs `files`, which include the indexes of the log in `dir`.
    pub(crate) async fn sync<D: Disk>(
        &self,
        disk: &D,
        dir: &Path,
        files: Vec<D::File>,
    ) -> Result<(), DiskError> {
        let Ok(_permit) = self.0.acquire().await else {
            let detail = "an earlier fsync of the indexes failed".to_owned();
            return Err(DiskError { kind: DiskErrorKind::Io, op: "sync", path: dir.to_owned(), detail });
        };
        disk.sync_many(files).await.map_err(non_retriable).inspect_err(|_| self.0.close())
    }
}
