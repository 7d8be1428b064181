//! The messages that change a replica's role or ISR, or pass it what a replica fetcher has received.

use crate::topic_stats::TopicStats;
use bytes::Bytes;
use model::config::TopicConfig;
use model::{BrokerId, EpochEnd, LeaderEpoch, Offset, PartitionEpoch, PartitionKey};
use protocol::ErrorCode;
use replica::{Leadership, ProposalResult};
use std::sync::Arc;
use tokio::sync::oneshot;

/// Data that a replica fetcher got from a leader.
pub struct ReplicatedData {
    /// The leader's response for each partition.
    pub parts: Vec<ReplicatedPart>,
    /// Channel for each partition's next step.
    pub reply: ContinuationSender,
}

/// The next steps for some parts of a [`ReplicatedData`], each with the index of its part.
pub type Continuations = Vec<(usize, FetchContinuation)>;

/// Passes a fetcher those next steps that it does not expect, so that the others do not wake it. The shard
/// drops it after the last part.
pub struct ContinuationSender(pub Box<dyn Fn(Continuations) + Send>);

impl ContinuationSender {
    /// Does nothing if the fetcher has stopped, because the partitions have then moved to another one.
    pub fn send(&self, next: Continuations) {
        self.0(next);
    }
}

/// A leader's response for one partition.
pub struct ReplicatedPart {
    pub partition: PartitionKey,
    pub leader: BrokerId,
    pub epoch: LeaderEpoch,
    pub from: Offset,
    pub high_watermark: Offset,
    pub log_start: Offset,
    pub found: ReplicatedPayload,
}

/// The result of a follower's fetch for one partition.
pub enum ReplicatedPayload {
    /// Batches as they are stored; empty when there is nothing new.
    Records(Bytes),
    /// The logs diverge. Holds the leader's diverging epoch and its end offset.
    Diverges(EpochEnd),
    /// The fetch offset is out of range.
    OutOfRange,
    /// Only the object store has the fetch offset. The log continues after this remote segment. No fetcher
    /// sends this, so the fetcher gets the new position as an assignment.
    Tiered(Box<log::RemoteEnd>),
}

/// The fetcher's next step for a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum FetchContinuation {
    /// Fetch from this position.
    From(FetchPosition),
    /// Fetch from the same position.
    Same,
    /// Wait for the next [`FetchAssignment`]: an early position, or the one that follows the fsync.
    Later,
    /// The data could not be applied. Fetch from the same position after a backoff.
    Again,
    /// Stop: the partition is no longer followed in that epoch.
    Stop,
}

/// A follower's fetch position.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchPosition {
    pub epoch: LeaderEpoch,
    /// The fetch offset: the follower's log end.
    pub from: Offset,
    /// The end of the records that the follower acknowledges. It is below `from` only during an fsync.
    pub durable: Offset,
    /// The epoch of the last record; unknown when there is none.
    pub last: LeaderEpoch,
    pub start: Offset,
}

impl FetchPosition {
    /// Whether only a leader that reads the durable offset may get this position.
    pub fn is_early(&self) -> bool {
        self.durable < self.from
    }

    /// Whether a response to either position applies to the other.
    pub fn fetches_same(&self, other: &FetchPosition) -> bool {
        *self == FetchPosition { durable: self.durable, ..*other }
    }
}

/// A shard's instruction to start, move or stop the fetching of a partition.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct FetchAssignment {
    pub partition: PartitionKey,
    /// The leader and the position; `None` stops fetching.
    pub from: Option<(BrokerId, FetchPosition)>,
}

/// The result of an ISR proposal.
#[derive(Clone, Debug)]
pub struct IsrChangeResult {
    pub partition: PartitionKey,
    /// The partition epoch that identifies the proposal.
    pub partition_epoch: PartitionEpoch,
    pub result: ProposalResult,
}

/// Assigns a replica to the shard: opens or creates its log if necessary, and applies the role.
pub struct AssignReplica {
    pub partition: PartitionKey,
    /// Its topic's name, for the directory.
    pub topic: Arc<str>,
    /// The role in the latest image.
    pub role: Role,
    /// Whether other brokers have replicas too.
    pub has_others: bool,
    /// Whether the controller has marked this replica as lost.
    pub is_lost: bool,
    pub config: TopicConfig,
    pub is_tiered: bool,
    /// The topic's counters.
    pub traffic: Arc<TopicStats>,
    /// Sent when the role is applied, or on failure. A full disk counts as success, and the shard keeps
    /// retrying.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}

/// A broker's role for one of its replicas.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Role {
    /// The leader, which is in the ISR.
    Leader(Leadership),
    Follower {
        /// The current leader epoch, even if it has no leader.
        epoch: LeaderEpoch,
        /// The leader, if there is one.
        leader: Option<BrokerId>,
    },
}

impl Role {
    /// The role's leader epoch.
    pub fn epoch(&self) -> LeaderEpoch {
        match self {
            Role::Leader(leadership) => leadership.epoch,
            Role::Follower { epoch, .. } => *epoch,
        }
    }
}

/// Removes a replica that is open or being opened. Its log is not fsynced.
pub struct RemoveReplica {
    pub partition: PartitionKey,
    /// Whether its log is corrupt, and is assigned again for a repair.
    pub is_corrupt: bool,
    /// Sent when its files are no longer in use, or on failure.
    pub done: oneshot::Sender<Result<(), ErrorCode>>,
}
