//! The messages that change a replica's role or ISR, or pass it what a replica fetcher has received.

use crate::support::topic_stats::Traffic;
use bytes::Bytes;
use model::BrokerId;
use model::EpochEnd;
use model::LeaderEpoch;
use model::Offset;
use model::PartitionEpoch;
use model::PartitionKey;
use model::config::TopicConfig;
use protocol::ErrorCode;
use replica::Leadership;
use replica::Verdict;
use std::sync::Arc;
use tokio::sync::oneshot;

/// Take what was copied of partitions that are followed here.
pub struct Copied {
    /// What the leader answered, partition by partition.
    pub parts: Vec<CopiedPart>,
    /// Where each goes on.
    pub reply: oneshot::Sender<Vec<(PartitionKey, Next)>>,
}

/// A leader's answer about one partition.
pub struct CopiedPart {
    /// Which one.
    pub partition: PartitionKey,
    /// Who answered.
    pub leader: BrokerId,
    /// In which epoch it was asked.
    pub epoch: LeaderEpoch,
    /// From which offset on.
    pub from: Offset,
    /// What it knows to be committed.
    pub high_watermark: Offset,
    /// Its first offset.
    pub log_start: Offset,
    /// What it has found.
    pub found: Copy,
}

/// What a leader has found for a follower.
pub enum Copy {
    /// Batches as they are stored; empty when there is nothing new.
    Records(Bytes),
    /// The logs part: where the leader's epoch ends.
    Diverges(EpochEnd),
    /// There is nothing at that offset.
    OutOfRange,
}

/// How a followed partition goes on.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Next {
    /// It is to be fetched from here.
    From(Position),
    /// As before.
    Same,
    /// When what was appended is synced: a [`Want`] will say so.
    Later,
    /// It could not be taken. As before, after a pause.
    Again,
    /// It is not followed any more, or not in that epoch.
    Gone,
}

/// Where a follower's log ends, and what its fetch says of it.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Position {
    /// The epoch in which it follows.
    pub epoch: LeaderEpoch,
    /// Where the next record goes.
    pub from: Offset,
    /// The epoch of the last record; unknown when there is none.
    pub last: LeaderEpoch,
    /// The first offset.
    pub start: Offset,
}

/// A partition is to be fetched from a leader, or from nobody any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Want {
    /// Which one.
    pub partition: PartitionKey,
    /// From whom, and from where on.
    pub from: Option<(BrokerId, Position)>,
}

/// What became of a proposal.
#[derive(Clone, Debug)]
pub struct Altered {
    /// Of which partition.
    pub partition: PartitionKey,
    /// Which proposal: that of this partition epoch.
    pub of: PartitionEpoch,
    /// What became of it.
    pub verdict: Verdict,
}

/// Hold a replica of a partition: open or create its log, unless it is open, and play a role.
pub struct Hold {
    /// Which one.
    pub partition: PartitionKey,
    /// Its topic's name, for the directory.
    pub topic: Arc<str>,
    /// What to be, as the latest image has it.
    pub role: Role,
    /// Whether other brokers have replicas too.
    pub has_others: bool,
    /// The topic's configuration.
    pub config: TopicConfig,
    /// What is counted of the topic.
    pub traffic: Arc<Traffic>,
    /// Sent when the log is open and the role played, when there is no space to open it (then it is tried again until
    /// there is), or when it has failed.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}

/// What a broker is to a partition of which it has a replica.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// Its leader, itself in sync.
    Leader(Leadership),
    /// Not its leader.
    Follower {
        /// The epoch of the leader, or in which there came to be none.
        epoch: LeaderEpoch,
        /// Who leads, if anybody does.
        leader: Option<BrokerId>,
    },
}

impl Role {
    /// The epoch in which it is played.
    pub fn epoch(&self) -> LeaderEpoch {
        match self {
            Role::Leader(leadership) => leadership.epoch,
            Role::Follower { epoch, .. } => *epoch,
        }
    }
}

/// Hold a partition's replica no more, if it is held or about to be: nothing of its log needs to be on disk.
pub struct Leave {
    /// Which one.
    pub partition: PartitionKey,
    /// Sent when nothing is done to its files any more, or when that has failed.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}
