//! The message that asks a shard to append batches, and its results.

use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, ProduceValidationError};
use runtime::Acks;
use tokio::sync::oneshot;

/// Append at most one batch to each of several partitions.
pub struct Produce {
    /// The batches and their partitions.
    pub parts: Vec<ProducePart>,
    /// The acknowledgement level that the response waits for.
    pub acks: Acks,
    /// Whether to measure the shard's time on this request, for the request quota.
    pub has_request_quota: bool,
    /// When the request stops waiting for followers. The leader's own fsync may take longer: see `acking`.
    pub deadline: Instant,
    /// Sent when every part is appended or rejected, so that the connection's next request may start. Carries
    /// the time taken if `timed`, otherwise zero.
    pub applied: oneshot::Sender<Duration>,
    /// Sent when every part has satisfied `acks` or failed.
    pub done: oneshot::Sender<Vec<Produced>>,
}

/// The records for one partition, as received.
pub struct ProducePart {
    /// The sender's index for this part.
    pub slot: usize,
    /// The partition.
    pub partition: PartitionKey,
    /// The client's bytes, which should be one batch.
    pub batch: Bytes,
    /// Memory that `batch` keeps allocated.
    pub keeps_alive: usize,
    /// Whether the request's version may carry zstd.
    pub zstd: bool,
    /// The result of validating `batch`, or `None` if the shard has to validate it.
    pub validated: Option<Result<BatchHeader, AppendRejection>>,
    /// Maximum number of invalid records to report if `batch` is rejected for them.
    pub faults_max: usize,
    /// Set by this broker's coordinators: the only leader epoch in which the write is allowed. The
    /// coordinator has already applied the change, so the batch is appended regardless of its size and of
    /// `min.insync.replicas`, and then waits to commit.
    pub led_in: Option<LeaderEpoch>,
}

/// The result of a `ProducePart`.
pub struct Produced {
    /// The sender's index for the part.
    pub slot: usize,
    /// The batch's offsets, or the error.
    pub result: Result<AppendedBatch, AppendRejection>,
}

/// Why a batch was not appended, or not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct AppendRejection {
    /// The error code.
    pub code: ErrorCode,
    /// The reason for the error message, if the batch itself is invalid.
    pub reason: Option<ProduceValidationError>,
    /// The errors of individual records, in order, if they are the cause.
    pub faults: Vec<ProduceValidationError>,
    /// One past its last record, if the batch was appended despite the error. It may still commit.
    pub appended: Option<Offset>,
    /// The partition's log start offset, if the response reports it.
    pub log_start: Option<Offset>,
}

impl From<ErrorCode> for AppendRejection {
    fn from(code: ErrorCode) -> AppendRejection {
        AppendRejection { code, reason: None, faults: Vec::new(), appended: None, log_start: None }
    }
}

/// The offsets and timestamp of an appended batch.
#[derive(Clone, Copy, Debug)]
pub struct AppendedBatch {
    /// Offset of its first record; `None` for a duplicate that is older than the batches in the producer
    /// state.
    pub base: Option<Offset>,
    /// One past its last record, or any offset beyond that.
    pub end: Offset,
    /// The broker's time, for topics with LogAppendTime; `Timestamp::NONE` otherwise.
    pub log_append_time: Timestamp,
    /// The partition's log start offset.
    pub log_start: Offset,
}
