//! The messages that a shard accepts, and their replies.
//!
//! Messages carry `model` values, decoded batches and reply channels, but no RPC types. A message for several
//! partitions gets one reply, with each result under the `slot` that the sender chose.

pub mod cleanup;
pub mod fetch;
pub mod moves;
pub mod offsets;
pub mod produce;
pub mod producers;
pub mod repair;
pub mod replica;
pub mod tiered;

pub use produce::{
    AppendRejection, AppendedBatch, Produce, ProducePart, Produced, StartVerification, TransactionCheck,
    VerificationResult, VerificationStart,
};

use self::replica::{AssignReplica, IsrChangeResult, RemoveReplica, ReplicatedData};
use crate::corruption::CorruptLogStatus;
use crate::topic_stats::TopicStats;
use cleanup::{CleanRequest, CleaningWork, DeleteRecords, DirtyLog, ScrubRequest};
use fetch::{DelayFetch, Fetch};
use inspection::ReplicaLog;
use model::config::TopicConfig;
use model::{BrokerEpoch, BrokerId, LogEnd, Offset, PartitionKey};
use moves::MoveStep;
use offsets::{ListOffsets, OffsetQuery, Target};
use produce::BeginHandovers;
use producers::DescribeProducers;
use repair::{BeginStep, PendingRepair, RepairStatus};
use std::collections::BTreeMap;
use std::sync::Arc;
use tiered::TierRequest;
use tokio::sync::oneshot;

/// One message to a shard. Every message has the size of the largest variant and is copied several times, so
/// large, rare variants are boxed.
pub enum Message {
    Produce(Produce),
    /// Issue verification guards for transactional batches.
    StartVerification(StartVerification),
    Fetch(Fetch),
    /// Delay a fetch that found too little data.
    DelayFetch(DelayFetch),
    /// Apply data that a replica fetcher got from a leader.
    ReplicatedData(ReplicatedData),
    ListOffsets(ListOffsets),
    /// Advance log start offsets.
    DeleteRecords(DeleteRecords),
    DescribeProducers(DescribeProducers),
    /// Report the size and offsets of the open logs.
    GetLogStats(oneshot::Sender<Vec<LogStats>>),
    /// Describe one replica, if its log is open.
    DescribeReplica(PartitionKey, oneshot::Sender<Option<ReplicaLog>>),
    /// List the logs to scrub, or plan a step in one.
    Scrub(Box<ScrubRequest>),
    /// Describe or change logs with tiered storage.
    Tiered(Box<TierRequest>),
    /// List the logs that may need compaction.
    ListDirtyLogs(oneshot::Sender<Vec<DirtyLog>>),
    /// Begin the compaction of a log, if that is possible now. The sender runs it.
    Clean(Box<CleanRequest>, oneshot::Sender<Option<CleaningWork>>),
    /// Add a replica or change its role.
    AssignReplica(Box<AssignReplica>),
    RemoveReplica(RemoveReplica),
    /// Take a step of a move to another log directory.
    Move(PartitionKey, Box<MoveStep>),
    /// Check whether a log is open although it is corrupt.
    CheckCorrupt(PartitionKey, oneshot::Sender<bool>),
    /// List the corrupt logs.
    ListCorrupt {
        /// Offsets in segments that seem corrupt, to record first.
        found: Vec<(PartitionKey, Offset)>,
        reply: oneshot::Sender<Vec<CorruptLogStatus>>,
    },
    /// Repair a corrupt log whose partition has a complete leader.
    Repair(PartitionKey),
    /// List the open logs whose segments need an inspection or a repair.
    ListRepairs(oneshot::Sender<Vec<PendingRepair>>),
    /// Begin the next step for one of those segments.
    BeginRepairStep(Box<BeginStep>),
    /// Apply the controller's response to an ISR change.
    IsrChangeResult(IsrChangeResult),
    /// Prepare planned changes of leader.
    BeginHandovers(BeginHandovers),
    /// A controlled shutdown has begun, which moves every leadership that has a successor.
    BeginShutdown,
    /// Update the brokers that are eligible for an ISR.
    Brokers(Arc<BTreeMap<BrokerId, BrokerEpoch>>),
    /// Send the position of every followed partition to the replica fetchers again.
    UpdateFetchers,
    /// Apply a new topic config.
    Configure(PartitionKey, Box<TopicConfig>),
    /// Set `producer.id.expiration.ms`.
    SetProducerExpiration(u64),
    /// Fsync and close all logs. The reply is whether the clean-shutdown file may be written.
    Stop(oneshot::Sender<bool>),
}

impl Message {
    /// The partition, if the message must wait for that one's earlier operations.
    pub(crate) fn ordered_partition(&self) -> Option<PartitionKey> {
        match self {
            Message::AssignReplica(assignment) => Some(assignment.partition),
            Message::BeginRepairStep(begin) => Some(begin.partition),
            Message::RemoveReplica(RemoveReplica { partition, .. })
            | Message::Configure(partition, _)
            | Message::Move(partition, _) => Some(*partition),
            Message::Clean(request, _) => Some(request.partition),
            // A coordinator loads its log up to this offset, which must cover the batches that it has sent.
            Message::ListOffsets(list) => match list.parts[..] {
                [OffsetQuery { partition, target: Target::EndOf(_), .. }] => Some(partition),
                _ => None,
            },
            Message::Tiered(request) => match **request {
                TierRequest::Change(partition, ..) => Some(partition),
                TierRequest::List(..) | TierRequest::Measure(..) | TierRequest::Describe(..) => None,
            },
            Message::Scrub(request) => match **request {
                ScrubRequest::Step { partition, .. } => Some(partition),
                ScrubRequest::List(_) => None,
            },
            _ => None,
        }
    }
}

/// Size and offsets of one log.
#[derive(Clone, Debug)]
pub struct LogStats {
    pub partition: PartitionKey,
    /// Bytes of its batches.
    pub bytes: u64,
    pub start: Offset,
    /// One past its last record.
    pub end: LogEnd,
    pub high_watermark: Offset,
    pub last_stable: Offset,
    /// The number of transactions without a marker.
    pub open_transactions: usize,
    /// Set if the log is known to be corrupt.
    pub repair: Option<RepairStatus>,
    /// Its topic's counters.
    pub traffic: Arc<TopicStats>,
}

impl LogStats {
    /// Number of offsets by which the log end is below the high watermark.
    pub fn lag(&self) -> u64 {
        (self.high_watermark.0 - self.end.0.0).max(0).unsigned_abs()
    }
}

#[cfg(test)]
#[path = "mod_test.rs"]
mod tests;
