//! The messages of DeleteRecords, of the log cleaner and of the scrub to a shard, and their results.

use crate::io_throttler::IoRateLimit;
use log::cleaner::{Cleaned, CleanerError, CleanerThresholds, Due};
use log::{ReadError, ScrubError, ScrubPosition};
use model::config::CleanerSettings;
use model::{Instant, Offset, PartitionKey};
use protocol::ErrorCode;
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot;

/// A log that may need compaction.
pub struct DirtyLog {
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

/// A request to begin a compaction.
pub struct CleanRequest {
    pub partition: PartitionKey,
    /// Offset to compact up to.
    pub up_to: Offset,
    /// A time at which all of the partition's replicas were in the ISR, if they are now.
    pub all_in_sync_at: Option<Instant>,
    pub settings: CleanerSettings,
    /// The I/O rate limit of all compactions.
    pub rate: IoRateLimit,
}

/// A compaction job, which runs in the task that awaits it.
pub type CleaningWork = Pin<Box<dyn Future<Output = Result<Cleaned, CleanerError>> + Send>>;

/// A request to advance log start offsets on all replicas.
pub struct DeleteRecords {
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

/// A message of the scrub to a shard.
pub enum ScrubRequest {
    /// List the logs that are not empty, each with the base offset of its active segment.
    List(oneshot::Sender<Vec<(PartitionKey, Offset)>>),
    /// Plan a step, unless the log has no further segment up to the one at `until`, or is not open.
    Step {
        partition: PartitionKey,
        at: Box<ScrubPosition>,
        until: Offset,
        max_bytes: usize,
        reply: oneshot::Sender<Option<ScrubStep>>,
    },
}

/// A step, which runs in the task that awaits it.
pub struct ScrubStep {
    pub from: ScrubPosition,
    pub is_active: bool,
    pub work: ScrubWork,
}

pub type ScrubWork = Pin<Box<dyn Future<Output = Result<(ScrubPosition, u64), ScrubError>> + Send>>;
