//! Record batches that a response to a follower sends straight from a segment file.

use model::limits::limits;
use runtime::FileRange;
use std::sync::Arc;
use sync::Generation;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Whole batches in a file.
#[derive(Debug)]
pub struct FileRecords {
    /// The bytes that are not sent yet.
    pub range: FileRange,
    /// It ends before the log is truncated.
    pub log: Generation,
    /// From `FileRangeLimit::try_acquire`.
    pub _permit: OwnedSemaphorePermit,
}

impl FileRecords {
    /// Whether the range may have other bytes than when it was read.
    pub fn may_have_changed(&self) -> bool {
        !self.log.is_current()
    }
}

/// The broker's limit on [`FileRecords`]. Cheap to clone.
#[derive(Clone, Debug)]
pub struct FileRangeLimit(Arc<Semaphore>);

impl Default for FileRangeLimit {
    fn default() -> FileRangeLimit {
        FileRangeLimit(Arc::new(Semaphore::new(limits().file_ranges)))
    }
}

impl FileRangeLimit {
    /// Returns a permit for one range, unless the limit is reached.
    pub(crate) fn try_acquire(&self) -> Option<OwnedSemaphorePermit> {
        self.0.clone().try_acquire_owned().ok()
    }
}
