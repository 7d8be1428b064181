//! Record batches that a response sends straight from a segment file.

use runtime::FileRange;
use std::sync::Arc;
use tokio::sync::{OwnedSemaphorePermit, Semaphore};

/// Maximum number of file ranges in all responses, since each keeps a file descriptor. Further reads are
/// copied, so no client waits for another.
const RANGES_MAX: usize = 64;

/// Whole batches in a file.
#[derive(Debug)]
pub struct FileRecords {
    /// The bytes that are not sent yet.
    pub range: FileRange,
    /// From [`FileRangeLimit::try_acquire`].
    pub _permit: OwnedSemaphorePermit,
}

/// The broker's limit on [`FileRecords`]. Cheap to clone.
#[derive(Clone, Debug)]
pub struct FileRangeLimit(Arc<Semaphore>);

impl Default for FileRangeLimit {
    fn default() -> FileRangeLimit {
        FileRangeLimit(Arc::new(Semaphore::new(RANGES_MAX)))
    }
}

impl FileRangeLimit {
    /// Returns a permit for one range, unless the limit is reached.
    pub fn try_acquire(&self) -> Option<OwnedSemaphorePermit> {
        self.0.clone().try_acquire_owned().ok()
    }
}
