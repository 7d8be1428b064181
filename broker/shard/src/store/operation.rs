//! The entries of a partition's queue. The store only orders those of the other parts, and returns their
//! data with the result.

use super::queues;
use crate::messages::replica::ReplicatedPart;
use crate::messages::{
    AppendRejection, AppendedBatch, Message, ProducePart, Produced, StartVerification, VerificationResult,
};
use bytes::Bytes;
use log::{AppendBatch, RemoteEnd};
use model::{Instant, Offset, PartitionKey, Timestamp};
use replica::{FollowerAction, LeaderResponse};
use runtime::Acks;
use sync::Generation;
use tokio::sync::oneshot;

/// A change of one partition, or a read that must not overtake the changes.
pub enum Operation {
    Produce(QueuedPart),
    Replicate(PartId, ReplicatedPart),
    Verify(Box<PendingVerification>),
    Drain(Box<PendingDrain>),
    /// A message that concerns only this partition.
    Message(Message),
    Log(LogOperation),
}

/// An operation that needs only the store. One with a generation is dropped if the log was truncated since.
pub enum LogOperation {
    /// An append that has its offsets, and has waited for a descriptor.
    Append(Box<Append>),
    PrepareSnapshot,
    /// Roll a log without an append, and store its aborted transactions.
    SealAll,
    /// Write the active segment back if its file was removed.
    CheckActiveFile,
    /// Roll a log whose records have expired up to this offset.
    RollExpired(Offset, Generation),
    /// Store the producer snapshot at this offset.
    RestoreProducers(Offset, Bytes, Generation),
}

pub type Progress = queues::Progress<Operation>;

/// A part of a produce request.
pub struct QueuedPart {
    pub request: u64,
    pub acks: Acks,
    /// Such a part is appended alone, so that its client is not charged for other clients' batches.
    pub has_request_quota: bool,
    pub part: ProducePart,
}

/// A part of a leader's response.
#[derive(Clone, Copy, Debug)]
pub struct PartId {
    pub response: u64,
    pub index: usize,
}

/// A request for verification guards, and the results of its first parts.
pub struct PendingVerification {
    pub request: StartVerification,
    pub results: Vec<VerificationResult>,
}

/// The drain of a handover, while it does not know the log end of some partitions.
pub struct PendingDrain {
    pub partitions: Vec<PartitionKey>,
    pub ends: Vec<(PartitionKey, Offset)>,
    pub drained: oneshot::Sender<Vec<Produced>>,
    pub began: Instant,
}

/// The batches of one append. There is at least one.
pub struct Append {
    pub key: PartitionKey,
    pub batches: Vec<AppendBatch>,
    pub wall: Timestamp,
    pub source: Source,
}

/// The sender of an append's batches.
pub enum Source {
    /// With the parts that share the write, in order.
    Producers(Vec<PlacedPart>),
    /// With the log end before the append.
    Leader(Decision, Offset),
}

/// The outcome of one part of a produce request.
pub type PartResult = Result<AppendedBatch, AppendRejection>;

/// A part that the leader has validated.
pub struct PlacedPart {
    /// Its request, and its slot in that request.
    pub sender: (u64, usize),
    /// The result, provided that the write succeeds.
    pub result: PartResult,
    /// If the part has added a batch to the append: the memory that this batch keeps allocated.
    pub keeps_alive: Option<usize>,
}

/// A leader's response for one partition, and the follower's decision.
#[derive(Debug)]
pub struct Decision {
    pub id: PartId,
    pub key: PartitionKey,
    pub action: FollowerAction,
    pub response: LeaderResponse,
}

/// What a follower removes from its log.
#[derive(Clone, Copy, Debug)]
pub enum Removal {
    /// Only epochs without records, so a crash cannot restore anything.
    EpochsFrom(Offset),
    RecordsFrom(Offset),
    /// Everything. The empty log starts at the leader's log start, or where the logs diverge.
    All(Offset),
}

impl Removal {
    pub fn removes_records(self) -> bool {
        !matches!(self, Removal::EpochsFrom(_))
    }
}

/// What follows a removal.
pub enum Sequel {
    None,
    Append(Bytes),
    /// The empty log continues after a remote segment.
    SkipTo(Box<RemoteEnd>),
}
