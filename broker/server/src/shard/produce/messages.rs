//! The message that asks a shard to append batches, and its results.

use bytes::Bytes;
use model::time::Duration;
use model::{Instant, LeaderEpoch, Offset, PartitionKey, Timestamp};
use protocol::ErrorCode;
use records::batch::{BatchHeader, ProduceRefusal};
use runtime::Acks;
use tokio::sync::oneshot;

/// Append at most one batch to each of several partitions.
pub struct Produce {
    /// What goes where.
    pub parts: Vec<ProducePart>,
    /// What the answer waits for.
    pub acks: Acks,
    /// Whether it is to be said how long that keeps the shard busy.
    pub timed: bool,
    /// When it stops waiting for followers. The leader's own fsync may take longer: see `acking`.
    pub deadline: Instant,
    /// Sent when every part has been appended or refused: the next request of the connection may start. With it goes how long that took, or
    /// nothing.
    pub applied: oneshot::Sender<Duration>,
    /// Sent when every part has reached what `acks` asks for.
    pub done: oneshot::Sender<Vec<Produced>>,
}

/// The records for one partition, as they came.
pub struct ProducePart {
    /// The asker's number for it.
    pub slot: usize,
    /// Where to.
    pub partition: PartitionKey,
    /// What the client says is one batch.
    pub batch: Bytes,
    /// Memory that `batch` keeps allocated.
    pub keeps_alive: usize,
    /// Whether the request's version may carry zstd.
    pub zstd: bool,
    /// The result of validating `batch`, or `None` if the shard has to validate it.
    pub validated: Option<Result<BatchHeader, Refused>>,
    /// How many records that are at fault are named at most, if `batch` is refused for them.
    pub faults_max: usize,
    /// Of a coordinator of this broker: the only epoch in which it may write. What it has decided counts already, so that it is
    /// appended whatever its size, and though fewer are in sync than are to be: then it waits to be committed.
    pub led_in: Option<LeaderEpoch>,
}

/// What became of a `ProducePart`.
pub struct Produced {
    /// The asker's number.
    pub slot: usize,
    /// Where it went, or why not.
    pub result: Result<Placed, Refused>,
}

/// Why a batch was not appended, or not acknowledged.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Refused {
    /// For the client's program.
    pub code: ErrorCode,
    /// For its people, if the batch itself was at fault.
    pub why: Option<ProduceRefusal>,
    /// What is wrong with single records, in their order, if that is why.
    pub faults: Vec<ProduceRefusal>,
    /// One past its last record, if it was appended all the same: it may be committed yet.
    pub appended: Option<Offset>,
    /// The partition's log start offset, if the response reports it.
    pub log_start: Option<Offset>,
}

impl From<ErrorCode> for Refused {
    fn from(code: ErrorCode) -> Refused {
        Refused { code, why: None, faults: Vec::new(), appended: None, log_start: None }
    }
}

/// Where a batch was placed.
#[derive(Clone, Copy, Debug)]
pub struct Placed {
    /// Offset of its first record; `None` for a duplicate that is older than the batches in the producer state.
    pub base: Option<Offset>,
    /// One past its last record, or any offset beyond that.
    pub end: Offset,
    /// The broker's time, for topics with LogAppendTime; `Timestamp::NONE` otherwise.
    pub log_append_time: Timestamp,
    /// The partition's first offset.
    pub log_start: Offset,
}
