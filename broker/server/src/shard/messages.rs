//! The messages that a shard accepts, and their replies.
//!
//! Messages carry `model` values, decoded batches and reply channels, but no RPC types. A message for several
//! partitions gets one reply, with each result under the `slot` that the sender chose.

pub use super::produce::messages::{Placed, Produce, ProducePart, Produced, Refused};

use super::cleanup::log_cleaner::Rate;
use super::produce::describe_producers::DescribeProducers;
use crate::shard::cleanup::messages::CleaningWork;
use crate::shard::cleanup::messages::DeleteRecords;
use crate::shard::cleanup::messages::DirtyLog;
use crate::shard::fetch::messages::Fetch;
use crate::shard::fetch::messages::Park;
use crate::shard::fetch::offset_messages::ListOffsets;
use crate::shard::replica::messages::Altered;
use crate::shard::replica::messages::Copied;
use crate::shard::replica::messages::Hold;
use crate::shard::replica::messages::Leave;
use crate::support::topic_stats::Traffic;
use model::config::{CleanerSettings, TopicConfig};
use model::{BrokerEpoch, BrokerId, LogEnd, Offset, PartitionKey};
use std::collections::BTreeMap;
use std::sync::Arc;
use tokio::sync::oneshot;

/// One message to a shard. Every message has the size of the largest variant and is copied several times, so
/// large, rare variants are boxed.
pub enum Message {
    /// Append batches.
    Produce(Produce),
    /// Read records.
    Fetch(Fetch),
    /// Delay a fetch that found too little data.
    Park(Park),
    /// Apply data that a replica fetcher got from a leader.
    Copied(Copied),
    /// Look up offsets.
    ListOffsets(ListOffsets),
    /// Advance log start offsets.
    DeleteRecords(DeleteRecords),
    /// List the active producers.
    DescribeProducers(DescribeProducers),
    /// Report the size and offsets of the open logs.
    Measure(oneshot::Sender<Vec<Measured>>),
    /// List the logs that may need compaction.
    Dirty(oneshot::Sender<Vec<DirtyLog>>),
    /// Begin the compaction of a log, if that is possible now.
    Clean {
        /// The partition.
        partition: PartitionKey,
        /// Offset to compact up to.
        up_to: Offset,
        /// The cleaner's settings.
        settings: Box<CleanerSettings>,
        /// The current I/O rate limit.
        rate: Rate,
        /// Channel for the job, which the sender runs.
        reply: oneshot::Sender<Option<CleaningWork>>,
    },
    /// Add a replica or change its role.
    Hold(Box<Hold>),
    /// Remove a replica.
    Leave(Leave),
    /// Check whether a log is known to be corrupt.
    Damaged {
        /// The partition.
        partition: PartitionKey,
        /// Whether to record newly found corruption in an open log.
        is_new: bool,
        /// Channel for the result.
        reply: oneshot::Sender<bool>,
    },
    /// Apply the controller's response to an ISR change.
    Altered(Altered),
    /// Update the brokers that are eligible for an ISR.
    Brokers(Arc<BTreeMap<BrokerId, BrokerEpoch>>),
    /// Apply a new topic config.
    Configure(PartitionKey, Box<TopicConfig>),
    /// Set `producer.id.expiration.ms`.
    ForgetAfter(u64),
    /// Fsync and close all logs. The reply is whether the clean-shutdown file may be written.
    Stop(oneshot::Sender<bool>),
}

/// Size and offsets of one log.
#[derive(Clone, Debug)]
pub struct Measured {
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
    /// Its topic's counters.
    pub traffic: Arc<Traffic>,
}

impl Measured {
    /// Number of offsets by which the log end is below the high watermark.
    pub fn lag(&self) -> u64 {
        (self.high_watermark.0 - self.end.0.0).max(0).unsigned_abs()
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;
