//! The released types, which lack the state `Archiving`, and their conversions to those of [`v2`].

use super::{SharePartitionKey, ShareStates, StateError, v2};
use crate::share_partition::SharePartition;
use model::Timestamp;
use records::share_state::ShareStateRecord;

/// The stored state of a record, with Kafka's ids. An acquired record is stored as available.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum DeliveryState {
    /// It may be delivered.
    Available = 0,
    /// A member has accepted it.
    Acknowledged = 2,
    /// A member has rejected it, it has reached the delivery limit, or the offset has nothing to deliver.
    Archived = 4,
}

impl DeliveryState {
    /// The state with this id. Kafka's transient states count as the state that follows them.
    pub fn from_id(id: i8) -> DeliveryState {
        match id {
            2 => DeliveryState::Acknowledged,
            3 | 4 => DeliveryState::Archived,
            _ => DeliveryState::Available,
        }
    }

    /// Whether the record is never delivered again.
    pub fn is_complete(self) -> bool {
        self != DeliveryState::Available
    }
}

/// Consecutive offsets with one state and delivery count.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct StateBatch {
    /// The first offset.
    pub first: i64,
    /// The last offset, inclusive.
    pub last: i64,
    /// The state.
    pub state: DeliveryState,
    /// The number of deliveries so far.
    pub deliveries: i16,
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
    /// The result of [`combine`]. An offset without a batch has not been delivered.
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

/// Merges batches that may overlap, in any order, and drops the offsets below `start`. The result is sorted,
/// and has no overlapping batches and no adjacent equal ones.
pub fn combine(batches: impl IntoIterator<Item = StateBatch>, start: i64) -> Vec<StateBatch> {
    v2::combine(batches.into_iter().map(batch_to_v2), start).into_iter().map(batch_from_v2).collect()
}

impl ShareStates {
    /// Decides on an operation, and applies its record. Only a read and a summary return the state.
    pub fn handle(
        &mut self,
        key: &SharePartitionKey,
        operation: StateOperation,
        wall: Timestamp,
    ) -> (Result<StoredState, StateError>, Option<ShareStateRecord>) {
        let operation = match operation {
            StateOperation::Initialize { state_epoch, start_offset } => {
                v2::StateOperation::Initialize { state_epoch, start_offset }
            }
            StateOperation::Read { leader_epoch } => v2::StateOperation::Read { leader_epoch },
            StateOperation::Write { state_epoch, leader_epoch, changes } => {
                v2::StateOperation::Write { state_epoch, leader_epoch, changes: changes_to_v2(changes) }
            }
            StateOperation::Delete => v2::StateOperation::Delete,
            StateOperation::Summary => v2::StateOperation::Summary,
        };
        let (result, record) = self.apply(key, operation, wall);
        (result.map(state_from_v2), record)
    }
}

impl SharePartition {
    /// Creates the share-partition from its stored state.
    pub fn new(start_offset: i64, stored: &[StateBatch]) -> SharePartition {
        SharePartition::load(start_offset, &Vec::from_iter(stored.iter().copied().map(batch_to_v2)))
    }

    /// Takes the changes for the next write. There may be none.
    pub fn take_changes(&mut self) -> StateChanges {
        let v2::StateChanges { start_offset, complete_count, batches } = self.start_write();
        StateChanges {
            start_offset,
            complete_count,
            batches: batches.into_iter().map(batch_from_v2).collect(),
        }
    }

    /// Takes back the changes of a write that may have failed, so that the next write repeats them.
    pub fn write_failed(&mut self, changes: StateChanges) {
        self.repeat_write(changes_to_v2(changes));
    }
}

fn batch_to_v2(StateBatch { first, last, state, deliveries }: StateBatch) -> v2::StateBatch {
    v2::StateBatch { first, last, state: v2::DeliveryState::from_id(state as i8), deliveries }
}

fn batch_from_v2(v2::StateBatch { first, last, state, deliveries }: v2::StateBatch) -> StateBatch {
    StateBatch { first, last, state: DeliveryState::from_id(state as i8), deliveries }
}

fn changes_to_v2(StateChanges { start_offset, complete_count, batches }: StateChanges) -> v2::StateChanges {
    v2::StateChanges { start_offset, complete_count, batches: batches.into_iter().map(batch_to_v2).collect() }
}

fn state_from_v2(state: v2::StoredState) -> StoredState {
    let v2::StoredState { state_epoch, leader_epoch, start_offset, complete_count, batches } = state;
    let batches = combine(batches.into_iter().map(batch_from_v2), start_offset);
    StoredState { state_epoch, leader_epoch, start_offset, complete_count, batches }
}
