//! The message that asks a shard to append batches, and its results.

use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionEpoch, PartitionKey, ProducerId, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, ProduceValidationError};
use runtime::Acks;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Append at most one batch to each of several partitions.
pub struct Produce {
    pub parts: Vec<ProducePart>,
    /// The acknowledgement level that the response waits for.
    pub acks: Acks,
    /// Whether to measure the shard's time on this request, for the request quota.
    pub has_request_quota: bool,
    /// When the request stops waiting for followers. The leader's own fsync may take longer.
    pub deadline: Instant,
    /// Sent when every part is appended or rejected, so that any request of the connection may start. Carries
    /// the time taken if `timed`, otherwise zero.
    pub applied: oneshot::Sender<Duration>,
    /// The reservation of a sender that does not wait for `applied`. It is dropped with that.
    pub memory: Option<SharedReservation>,
    /// Sent when every part has satisfied `acks` or failed. If no part has to wait, it is sent before
    /// `applied`.
    pub done: oneshot::Sender<Vec<Produced>>,
}

/// Memory that the shards of one request hold together.
pub type SharedReservation = Arc<dyn Send + Sync>;

/// The records for one partition, as received.
pub struct ProducePart {
    /// The sender's index for this part.
    pub slot: usize,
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
    /// Set by a coordinator whose partition clients may write to: the base offset that the batch must get.
    pub base_offset: Option<Offset>,
    /// How the shard validates `batch` if it is transactional. With `led_in`, it ignores sequence numbers.
    pub transaction: TransactionCheck,
}

/// What allows a transactional batch into the log.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum TransactionCheck {
    /// Only an open transaction of the batch's producer and epoch.
    #[default]
    Unverified,
    /// The coordinator has the partition in the transaction, so the batch may begin it while the guard is
    /// valid.
    Verified(VerificationGuard),
    /// Verification is disabled, so the batch may begin a transaction.
    Skipped,
    /// The batch is a marker that this broker has built, for a transaction of this version.
    Marker {
        /// From 2 on, the marker's producer epoch is higher than that of the transaction.
        transaction_version: i8,
    },
    /// The verification has failed with this error. The shard rejects the batch, and keeps the producer's
    /// later batches behind it if the producer will retry it.
    Failed(ErrorCode),
}

/// Shows that no marker has ended a producer's transaction since the guard was issued. See `verification`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct VerificationGuard {
    pub(crate) id: u64,
    pub(crate) leader_epoch: LeaderEpoch,
    pub(crate) adds_partition: bool,
    /// The coordinator epoch of the producer's last marker in the partition, or -1. An older coordinator
    /// does not know that the transaction has ended.
    pub coordinator_epoch: i32,
}

/// Asks for verification guards, before the sender asks the transaction coordinator.
pub struct StartVerification {
    pub parts: Vec<VerificationStart>,
    /// Channel for the results, one for each part, in order.
    pub reply: oneshot::Sender<Vec<VerificationResult>>,
}

/// One transactional batch that is about to be appended.
#[derive(Clone, Copy, Debug)]
pub struct VerificationStart {
    pub partition: PartitionKey,
    pub producer_id: ProducerId,
    pub producer_epoch: i16,
    pub sequence: i32,
    /// Whether the request adds the partition to the transaction (transaction version 2).
    pub adds_partition: bool,
}

/// A guard, or `None` if the transaction is open in the log and needs no verification.
pub type VerificationResult = Result<Option<VerificationGuard>, ErrorCode>;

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
    pub code: ErrorCode,
    /// The reason for the error message, if the batch itself is invalid.
    pub reason: Option<ProduceValidationError>,
    /// The error message in other cases, if the code alone does not explain the error.
    pub message: Option<&'static str>,
    /// The errors of individual records, in order, if they are the cause.
    pub faults: Vec<ProduceValidationError>,
    /// One past its last record, if the batch was appended despite the error. It may still commit.
    pub appended: Option<Offset>,
    /// The partition's log start offset, if the response reports it.
    pub log_start: Option<Offset>,
}

impl From<ErrorCode> for AppendRejection {
    fn from(code: ErrorCode) -> AppendRejection {
        AppendRejection {
            code,
            reason: None,
            message: None,
            faults: Vec::new(),
            appended: None,
            log_start: None,
        }
    }
}

/// The offsets and timestamp of an appended batch.
#[derive(Clone, Copy, Debug)]
pub struct AppendedBatch {
    /// Offset of its first record.
    pub base: Offset,
    /// One past its last record.
    pub end: Offset,
    /// The broker's time, for topics with LogAppendTime; `Timestamp::NONE` otherwise.
    pub log_append_time: Timestamp,
    /// The partition's log start offset.
    pub log_start: Offset,
}

/// Maximum time for which a planned change of leader waits for the followers.
pub const DRAIN_MAX: Duration = Duration::from_secs(1);

/// A partition that is about to get another leader.
#[derive(Clone, Copy, Debug)]
pub struct PlannedChange {
    pub partition: PartitionKey,
    /// The ISR proposal that causes the change, if one does. Its result ends the handover.
    pub proposal: Option<PartitionEpoch>,
}

/// Begins handovers of those partitions that the shard leads.
pub struct BeginHandovers {
    pub changes: Vec<PlannedChange>,
    /// Completes like a produce request without parts, when the followers have the logs.
    pub drained: oneshot::Sender<Vec<Produced>>,
}
