//! The messages that a shard accepts, and their replies.
//!
//! Messages carry `model` values, decoded batches and reply channels, but no RPC types. A message for several
//! partitions gets one reply, with each result under the `slot` that the sender chose.

pub use super::produce::messages::{
    AppendRejection, AppendedBatch, Produce, ProducePart, Produced, StartVerification, TransactionCheck,
    VerificationResult, VerificationStart,
};

use super::cleanup::io_throttler::IoRateLimit;
use super::produce::describe_producers::DescribeProducers;
use super::tiered::TierRequest;
use crate::cleanup::messages::{CleaningWork, DeleteRecords, DirtyLog};
use crate::fetch::messages::{DelayFetch, Fetch};
use crate::fetch::offset_messages::{ListOffsets, OffsetQuery, Target};
use crate::replica::messages::{AssignReplica, IsrChangeResult, RemoveReplica, ReplicatedData};
use crate::topic_stats::TopicStats;
use inspection::ReplicaLog;
use model::config::{CleanerSettings, TopicConfig};
use model::{BrokerEpoch, BrokerId, Instant, LogEnd, Offset, PartitionKey};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// One message to a shard. Every message has the size of the largest variant and is copied several times, so
/// large, rare variants are boxed.
pub enum Message {
    /// Append batches.
    Produce(Produce),
    /// Issue verification guards for transactional batches.
    StartVerification(StartVerification),
    /// Read records.
    Fetch(Fetch),
    /// Delay a fetch that found too little data.
    DelayFetch(DelayFetch),
    /// Apply data that a replica fetcher got from a leader.
    ReplicatedData(ReplicatedData),
    /// Look up offsets.
    ListOffsets(ListOffsets),
    /// Advance log start offsets.
    DeleteRecords(DeleteRecords),
    /// List the active producers.
    DescribeProducers(DescribeProducers),
    /// Report the size and offsets of the open logs.
    GetLogStats(oneshot::Sender<Vec<LogStats>>),
    /// Describe one replica, if its log is open.
    DescribeReplica(PartitionKey, oneshot::Sender<Option<ReplicaLog>>),
    /// List the logs to scrub, or plan a step in one.
    Scrub(Box<super::scrub::ScrubRequest>),
    /// Describe or change logs with tiered storage.
    Tiered(Box<TierRequest>),
    /// List the logs that may need compaction.
    ListDirtyLogs(oneshot::Sender<Vec<DirtyLog>>),
    /// Begin the compaction of a log, if that is possible now.
    Clean {
        /// The partition.
        partition: PartitionKey,
        /// Offset to compact up to.
        up_to: Offset,
        /// A time at which all of the partition's replicas were in the ISR, if they are now.
        all_in_sync_at: Option<Instant>,
        /// The cleaner's settings.
        settings: Box<CleanerSettings>,
        /// The I/O rate limit of all compactions.
        rate: IoRateLimit,
        /// Channel for the job, which the sender runs.
        reply: oneshot::Sender<Option<CleaningWork>>,
    },
    /// Add a replica or change its role.
    AssignReplica(Box<AssignReplica>),
    /// Remove a replica.
    RemoveReplica(RemoveReplica),
    /// Take a step of a move to another log directory.
    Move(PartitionKey, Box<super::replica::moving::MoveStep>),
    /// Check whether a log is open although it is corrupt.
    CheckCorrupt(PartitionKey, oneshot::Sender<bool>),
    /// List the corrupt logs.
    ListCorrupt {
        /// Offsets in segments that seem corrupt, to record first.
        found: Vec<(PartitionKey, Offset)>,
        /// Channel for the result.
        reply: oneshot::Sender<Vec<super::corruption::CorruptLogStatus>>,
    },
    /// Repair a corrupt log whose partition has a complete leader.
    Repair(PartitionKey),
    /// List the open logs whose segments need an inspection or a repair.
    ListRepairs(oneshot::Sender<Vec<super::repair::PendingRepair>>),
    /// Begin the next step for one of those segments.
    BeginRepairStep(Box<super::repair::steps::BeginStep>),
    /// Apply the controller's response to an ISR change.
    IsrChangeResult(IsrChangeResult),
    /// Prepare planned changes of leader.
    BeginHandovers(super::produce::handover::BeginHandovers),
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
    pub(super) fn ordered_partition(&self) -> Option<PartitionKey> {
        match self {
            Message::AssignReplica(assignment) => Some(assignment.partition),
            Message::BeginRepairStep(begin) => Some(begin.partition),
            Message::RemoveReplica(RemoveReplica { partition, .. })
            | Message::Configure(partition, _)
            | Message::Move(partition, _)
            | Message::Clean { partition, .. } => Some(*partition),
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
                super::scrub::ScrubRequest::Step { partition, .. } => Some(partition),
                super::scrub::ScrubRequest::List(_) => None,
            },
            _ => None,
        }
    }
}

/// Size and offsets of one log.
#[derive(Clone, Debug)]
pub struct LogStats {
    /// The partition.
    pub partition: PartitionKey,
    /// Bytes of its batches.
    pub bytes: u64,
    /// Its log start offset.
    pub start: Offset,
    /// One past its last record.
    pub end: LogEnd,
    /// This replica's high watermark.
    pub high_watermark: Offset,
    /// This replica's last stable offset.
    pub last_stable: Offset,
    /// The number of transactions without a marker.
    pub open_transactions: usize,
    /// Set if the log is known to be corrupt.
    pub repair: Option<super::repair::RepairStatus>,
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
#[path = "messages_test.rs"]
mod tests;
