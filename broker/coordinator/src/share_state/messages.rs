//! The operations of the share coordinator, and their results.

use super::StateBatch;
use model::{PartitionIndex, PartitionKey, TopicId};
use std::fmt;
use std::sync::Arc;

/// Identifies a share-partition.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct SharePartitionKey {
    /// The share group's id.
    pub group: Arc<str>,
    /// The partition.
    pub partition: PartitionKey,
}

impl SharePartitionKey {
    /// Parses `group:topicId:partition`. The group id may contain colons (KAFKA-20183).
    pub fn parse(text: &str) -> Option<SharePartitionKey> {
        let (rest, index) = text.rsplit_once(':')?;
        let (group, topic) = rest.rsplit_once(':').filter(|(group, _)| !group.trim().is_empty())?;
        let (topic, index) = (TopicId(topic.parse().ok()?), PartitionIndex(index.parse().ok()?));
        Some(SharePartitionKey { group: group.into(), partition: PartitionKey { topic, index } })
    }
}

/// The key of FindCoordinator, whose hash selects the partition of `__share_group_state`.
impl fmt::Display for SharePartitionKey {
    fn fmt(&self, formatter: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(formatter, "{}:{}:{}", self.group, self.partition.topic.0, self.partition.index.0)
    }
}

/// An operation on the state of one share-partition. An epoch of -1 is not checked, except in a read.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum StateOperation {
    /// InitializeShareGroupState.
    Initialize {
        /// The group epoch of the request.
        state_epoch: i32,
        /// The start offset, or -1 to let the partition's leader apply `share.auto.offset.reset`.
        start_offset: i64,
    },
    /// ReadShareGroupState.
    Read {
        /// The epoch of the leader that reads.
        leader_epoch: i32,
    },
    /// WriteShareGroupState. It replaces the state if no leader has read it in this leader epoch yet.
    Write {
        /// The state epoch that the leader has read.
        state_epoch: i32,
        /// The epoch of the leader that writes.
        leader_epoch: i32,
        /// The changes.
        changes: StateChanges,
    },
    /// DeleteShareGroupState.
    Delete,
    /// ReadShareGroupStateSummary. The result has no batches.
    Summary,
}

/// What a partition's leader has changed since its last write.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StateChanges {
    /// The start offset.
    pub start_offset: i64,
    /// Acknowledged and archived records from the start offset on.
    pub complete_count: i32,
    /// The records whose state has changed.
    pub batches: Vec<StateBatch>,
}

/// The state of one share-partition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StoredState {
    /// Changes when the state is initialized.
    pub state_epoch: i32,
    /// The epoch of the last leader that has read the state, or -1.
    pub leader_epoch: i32,
    /// The delivery of all earlier records is complete. -1 until it is set.
    pub start_offset: i64,
    /// Acknowledged and archived records from the start offset on, or -1 if unknown.
    pub complete_count: i32,
    /// The result of [`combine`](super::combine). An offset without a batch has not been delivered.
    pub batches: Vec<StateBatch>,
}

impl StoredState {
    /// The summary of a share-partition without state, and the result of operations that return no state.
    pub const NONE: StoredState = StoredState {
        state_epoch: 0,
        leader_epoch: 0,
        start_offset: -1,
        complete_count: -1,
        batches: Vec::new(),
    };
}

/// The reason why the share coordinator rejects an operation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum StateError {
    /// The share-partition has no state.
    Uninitialized,
    /// A later leader has read the state.
    FencedLeaderEpoch,
    /// The state has been initialized in another epoch.
    FencedStateEpoch,
    /// The state would have more than [`BATCHES_MAX`](super::BATCHES_MAX) batches.
    TooManyBatches,
}
