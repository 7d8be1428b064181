//! The messages of DeleteRecords and of the log cleaner to a shard, and their results.

use log::ReadError;
use log::cleaner::Cleaned;
use log::cleaner::Due;
use log::cleaner::Unclean;
use log::cleaner::When;
use model::Instant;
use model::Offset;
use model::PartitionKey;
use protocol::ErrorCode;
use std::future::Future;
use std::pin::Pin;
use tokio::sync::oneshot;

/// A log that may have to be compacted.
pub struct DirtyLog {
    /// Whose.
    pub partition: PartitionKey,
    /// How much of it is dirty, from 0 to 1.
    pub ratio: f64,
    /// How far it could be cleaned.
    pub up_to: Offset,
    /// When it is to be, by its topic's configs.
    pub when: When,
    /// Finds out whether that is now.
    pub judge: Pin<Box<dyn Future<Output = Result<Due, ReadError>> + Send>>,
}

/// The compaction of a log, done where it is awaited.
pub type CleaningWork = Pin<Box<dyn Future<Output = Result<Cleaned, Unclean>> + Send>>;

/// Let logs begin later, for good: on all replicas.
pub struct DeleteRecords {
    /// Which ones.
    pub parts: Vec<DeletePart>,
    /// When to stop waiting for the replicas.
    pub deadline: Instant,
    /// Sent when all replicas that live have let go of the records, or the deadline has come.
    pub done: oneshot::Sender<Vec<Deleted>>,
}

/// One partition of a DeleteRecords.
#[derive(Clone, Copy, Debug)]
pub struct DeletePart {
    /// The asker's number for it.
    pub slot: usize,
    /// Which one.
    pub partition: PartitionKey,
    /// The first offset that is kept; none for all that is committed to go.
    pub to: Option<Offset>,
}

/// What became of a `DeletePart`.
pub struct Deleted {
    /// The asker's number.
    pub slot: usize,
    /// The lowest first offset of the replicas that live, or why it is not as asked.
    pub result: Result<Offset, ErrorCode>,
}
