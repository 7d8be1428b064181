//! What a shard can be asked: the closed set of messages in its inbox, and their answers.
//!
//! Messages carry values of `model`, decoded batches and reply channels; no RPC type comes this far. A message
//! about several partitions answers for all of them at once, each under the `slot` that the asker chose.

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

/// One message to a shard. All are as long as the longest, and copied a few times on their way: what is long and rare is in boxes.
pub enum Message {
    /// Append batches.
    Produce(Produce),
    /// Find records.
    Fetch(Fetch),
    /// Say when a fetch that found too little should look again.
    Park(Park),
    /// Take what a fetcher has copied from leaders.
    Copied(Copied),
    /// Find offsets.
    ListOffsets(ListOffsets),
    /// Let logs begin later.
    DeleteRecords(DeleteRecords),
    /// Say who has produced.
    DescribeProducers(DescribeProducers),
    /// Say how large the logs are that are open.
    Measure(oneshot::Sender<Vec<Measured>>),
    /// Say which logs may have to be compacted.
    Dirty(oneshot::Sender<Vec<DirtyLog>>),
    /// Have a log compacted, if that can be now.
    Clean {
        /// Whose log.
        partition: PartitionKey,
        /// How far.
        up_to: Offset,
        /// How.
        settings: Box<CleanerSettings>,
        /// How fast, from moment to moment.
        rate: Rate,
        /// The work, to be awaited by whoever asked.
        reply: oneshot::Sender<Option<CleaningWork>>,
    },
    /// Hold a replica of a partition, in a role.
    Hold(Box<Hold>),
    /// Hold a partition's replica no more.
    Leave(Leave),
    /// Say whether something in a log is known to be damaged.
    Damaged {
        /// Whose log.
        partition: PartitionKey,
        /// Whether that has just been found, of a log that is open.
        is_new: bool,
        /// Whether it is.
        reply: oneshot::Sender<bool>,
    },
    /// Hear what the controller says of in-sync replicas.
    Altered(Altered),
    /// Brokers have come or gone.
    Brokers(Arc<BTreeMap<BrokerId, BrokerEpoch>>),
    /// Obey other configs.
    Configure(PartitionKey, Box<TopicConfig>),
    /// Forget producers that have been silent for so many milliseconds.
    ForgetAfter(u64),
    /// Sync and close everything. The answer: whether the clean-shutdown file may vouch for all of it.
    Stop(oneshot::Sender<bool>),
}

/// How large a log is.
#[derive(Clone, Debug)]
pub struct Measured {
    /// Whose.
    pub partition: PartitionKey,
    /// Bytes of its batches.
    pub bytes: u64,
    /// Its first offset.
    pub start: Offset,
    /// One past its last record.
    pub end: LogEnd,
    /// One past the last record that is known here to be committed.
    pub high_watermark: Offset,
    /// What is counted of its topic.
    pub traffic: Arc<Traffic>,
}

impl Measured {
    /// How many records it lacks of those that are known here to be committed.
    pub fn lag(&self) -> u64 {
        (self.high_watermark.0 - self.end.0.0).max(0).unsigned_abs()
    }
}

#[cfg(test)]
#[path = "messages_test.rs"]
mod tests;
