//! The messages of DeleteRecords and of the log cleaner to a shard, and their results.

use log::ReadError;
use log::cleaner::{Cleaned, CleanerError, CleanerThresholds, Due};
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot;

/// A log that may need compaction.
pub struct DirtyLog {
    /// Whose.
    pub partition: PartitionKey,
    /// Its dirty ratio, from 0 to 1.
    pub ratio: f64,
    /// The offset up to which it can be compacted.
    pub up_to: Offset,
    /// The compaction thresholds from its topic's config.
    pub when: CleanerThresholds,
    /// Future that checks whether compaction is due.
    pub check_due: Pin<Box<dyn Future<Output = Result<Due, ReadError>> + Send>>,
}

/// A compaction job, which runs in the task that awaits it.
pub type CleaningWork = Pin<Box<dyn Future<Output = Result<Cleaned, CleanerError>> + Send>>;

/// A request to advance log start offsets on all replicas.
pub struct DeleteRecords {
    /// The partitions.
    pub parts: Vec<DeletePart>,
    /// When to stop waiting for the replicas.
    pub deadline: Instant,
    /// Sent when all live replicas have deleted the records, or at the deadline.
    pub done: oneshot::Sender<Vec<Deleted>>,
}

/// One partition of a DeleteRecords.
#[derive(Clone, Copy, Debug)]
pub struct DeletePart {
    /// The sender's index for this part.
    pub slot: usize,
    /// The partition.
    pub partition: PartitionKey,
    /// The new log start offset; `None` for the high watermark.
    pub to: Option<Offset>,
}

/// The result of a `DeletePart`.
pub struct Deleted {
    /// The sender's index for the part.
    pub slot: usize,
    /// The low watermark, or an error.
    pub result: Result<Offset, ErrorCode>,
}
