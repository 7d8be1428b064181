//! The share-partitions of one partition of `__share_group_state`: decisions, records and their replay.

use super::{
    DeliveryState, SharePartitionKey, StateBatch, StateChanges, StateError, StateOperation, StoredState,
    combine,
};
use model::{PartitionIndex, PartitionKey, Timestamp, TopicId, Uuid};
use records::share_state::{
    self as stored, ShareSnapshotKey, ShareSnapshotValue, ShareStateRecord, ShareUpdateKey, ShareUpdateValue,
};
use std::cmp::Ordering;
use std::collections::BTreeMap;

/// Maximum batches of one share-partition, so that its snapshot fits into a record.
pub const BATCHES_MAX: usize = 40_000;

/// The share coordinator for one partition of `__share_group_state`. See the [module](super).
///
/// The caller appends the returned records in order, and responds when they are committed.
#[derive(Clone, Debug)]
pub struct ShareStates {
    /// `share.coordinator.snapshot.update.records.per.snapshot`.
    updates_per_snapshot: u32,
    entries: BTreeMap<SharePartitionKey, Entry>,
}

#[derive(Clone, Debug)]
struct Entry {
    state: StoredState,
    snapshot_epoch: i32,
    created: Timestamp,
    /// Updates since the last snapshot.
    updates: u32,
}

impl ShareStates {
    /// Creates a coordinator without state. Replay the log next.
    pub fn new(updates_per_snapshot: u32) -> ShareStates {
        ShareStates { updates_per_snapshot, entries: BTreeMap::new() }
    }

    /// The number of share-partitions.
    pub fn count(&self) -> usize {
        self.entries.len()
    }

    /// Whether a share-partition has state.
    pub fn contains(&self, key: &SharePartitionKey) -> bool {
        self.entries.contains_key(key)
    }

    /// Applies a record of the log.
    pub fn replay(&mut self, record: &ShareStateRecord) {
        match record {
            ShareStateRecord::Snapshot(key, None) => {
                self.entries.remove(&key_of(&key.group_id, key.topic_id, key.partition));
            }
            ShareStateRecord::Snapshot(key, Some(value)) => {
                let state = StoredState {
                    state_epoch: value.state_epoch,
                    leader_epoch: value.leader_epoch,
                    start_offset: value.start_offset,
                    complete_count: value.delivery_complete_count,
                    batches: combine(value.state_batches.iter().map(from_stored), value.start_offset),
                };
                let created = Timestamp(value.create_timestamp);
                let entry = Entry { state, snapshot_epoch: value.snapshot_epoch, created, updates: 0 };
                self.entries.insert(key_of(&key.group_id, key.topic_id, key.partition), entry);
            }
            ShareStateRecord::Update(key, value) => {
                // If pruning has deleted the snapshot of an update, a later snapshot follows.
                let entry = self.entries.get_mut(&key_of(&key.group_id, key.topic_id, key.partition));
                let (Some(Entry { state, updates, .. }), Some(value)) = (entry, value) else { return };
                *updates += 1;
                state.leader_epoch = state.leader_epoch.max(value.leader_epoch);
                state.start_offset = state.start_offset.max(value.start_offset);
                state.complete_count = value.delivery_complete_count;
                let batches = state.batches.drain(..).chain(value.state_batches.iter().map(from_stored));
                state.batches = combine(batches, state.start_offset);
            }
        }
    }

    /// Decides on an operation, and applies its record. Only a read and a summary return the state.
    pub fn apply(
        &mut self,
        key: &SharePartitionKey,
        operation: StateOperation,
        wall: Timestamp,
    ) -> (Result<StoredState, StateError>, Option<ShareStateRecord>) {
        let record = match self.decide(key, &operation, wall) {
            Ok(record) => record,
            Err(error) => return (Err(error), None),
        };
        if let Some(record) = &record {
            self.replay(record);
        }
        let state = match (operation, self.entries.get(key)) {
            (StateOperation::Read { .. }, Some(entry)) => entry.state.clone(),
            (StateOperation::Summary, Some(entry)) => StoredState { batches: Vec::new(), ..entry.state },
            _ => StoredState::NONE,
        };
        (Ok(state), record)
    }

    /// Writes a snapshot of each share-partition, or a tombstone if its topic no longer exists. Once these
    /// records are committed, the caller may delete all earlier ones.
    pub fn snapshot_all(
        &mut self,
        exists: impl Fn(TopicId) -> bool,
        wall: Timestamp,
    ) -> Vec<ShareStateRecord> {
        let record = |(key, entry): (&SharePartitionKey, &Entry)| match exists(key.partition.topic) {
            true => snapshot(key, &entry.state, entry.snapshot_epoch.wrapping_add(1), entry.created, wall),
            false => ShareStateRecord::Snapshot(snapshot_key(key), None),
        };
        let records: Vec<_> = self.entries.iter().map(record).collect();
        records.iter().for_each(|record| self.replay(record));
        records
    }

    /// The state that a new coordinator must load unchanged.
    pub fn durable_state(&self) -> BTreeMap<&SharePartitionKey, &StoredState> {
        self.entries.iter().map(|(key, entry)| (key, &entry.state)).collect()
    }

    /// The topic of each share-partition.
    pub fn topics(&self) -> impl Iterator<Item = TopicId> {
        self.entries.keys().map(|key| key.partition.topic)
    }

    fn decide(
        &self,
        key: &SharePartitionKey,
        operation: &StateOperation,
        wall: Timestamp,
    ) -> Result<Option<ShareStateRecord>, StateError> {
        let entry = self.entries.get(key);
        match *operation {
            StateOperation::Summary => Ok(None),
            StateOperation::Delete => Ok(entry.map(|_| ShareStateRecord::Snapshot(snapshot_key(key), None))),
            StateOperation::Initialize { state_epoch, start_offset } => {
                if let Some(Entry { state, .. }) = entry.filter(|_| state_epoch != -1) {
                    if state.state_epoch > state_epoch {
                        return Err(StateError::FencedStateEpoch);
                    }
                    // This is a late copy of the request that created the state, which is in use by now.
                    if state.state_epoch == state_epoch && state.leader_epoch != -1 {
                        return Ok(None);
                    }
                }
                let complete_count = if start_offset == -1 { -1 } else { 0 };
                let state = StoredState {
                    state_epoch,
                    leader_epoch: -1,
                    start_offset,
                    complete_count,
                    batches: Vec::new(),
                };
                let snapshot_epoch = entry.map_or(0, |entry| entry.snapshot_epoch.wrapping_add(1));
                Ok(Some(snapshot(key, &state, snapshot_epoch, wall, wall)))
            }
            StateOperation::Read { leader_epoch } => {
                let entry = entry.ok_or(StateError::Uninitialized)?;
                let StoredState { start_offset, complete_count, .. } = entry.state;
                if entry.state.leader_epoch > leader_epoch {
                    return Err(StateError::FencedLeaderEpoch);
                }
                // The record is written in the same epoch too: its commit shows that the state is current.
                let unchanged = StateChanges { start_offset, complete_count, batches: Vec::new() };
                Ok(Some(self.update(key, entry, leader_epoch, &unchanged, wall)))
            }
            StateOperation::Write { state_epoch, leader_epoch, ref changes } => {
                let entry = entry.ok_or(StateError::Uninitialized)?;
                if leader_epoch != -1 && entry.state.leader_epoch > leader_epoch {
                    return Err(StateError::FencedLeaderEpoch);
                }
                if state_epoch != -1 && entry.state.state_epoch != state_epoch {
                    return Err(StateError::FencedStateEpoch);
                }
                // No leader has read this state, so the sender has that of a deleted group with the same ID.
                if leader_epoch != -1 && entry.state.leader_epoch == -1 {
                    return Err(StateError::FencedStateEpoch);
                }
                // A leader writes before its read only if the log was truncated below the state. The write
                // raises the leader epoch, so a late copy of it is merged like any other.
                if leader_epoch > entry.state.leader_epoch {
                    let StateChanges { start_offset, complete_count, ref batches } = *changes;
                    let batches = combine(batches.iter().copied(), start_offset);
                    if batches.len() > BATCHES_MAX {
                        return Err(StateError::TooManyBatches);
                    }
                    let state =
                        StoredState { leader_epoch, start_offset, complete_count, batches, ..entry.state };
                    return Ok(Some(snapshot(key, &state, entry.snapshot_epoch.wrapping_add(1), wall, wall)));
                }
                // A new batch can split an old one.
                if entry.state.batches.len() + 2 * changes.batches.len() > BATCHES_MAX
                    && merged(&entry.state, changes).len() > BATCHES_MAX
                {
                    return Err(StateError::TooManyBatches);
                }
                Ok(Some(self.update(key, entry, entry.state.leader_epoch, changes, wall)))
            }
        }
    }

    /// The record for `changes`: an update, or a snapshot if one is due.
    fn update(
        &self,
        key: &SharePartitionKey,
        entry: &Entry,
        leader_epoch: i32,
        changes: &StateChanges,
        wall: Timestamp,
    ) -> ShareStateRecord {
        let state = &entry.state;
        let start_offset = state.start_offset.max(changes.start_offset);
        let complete_count = match changes.start_offset.cmp(&state.start_offset) {
            Ordering::Less => state.complete_count,
            Ordering::Equal => state.complete_count.max(changes.complete_count),
            Ordering::Greater => changes.complete_count,
        };
        if entry.updates >= self.updates_per_snapshot || changes.batches.len() > BATCHES_MAX / 2 {
            let batches = merged(state, changes);
            let state = StoredState { leader_epoch, start_offset, complete_count, batches, ..*state };
            return snapshot(key, &state, entry.snapshot_epoch.wrapping_add(1), wall, wall);
        }
        let ShareSnapshotKey { group_id, topic_id, partition } = snapshot_key(key);
        let value = ShareUpdateValue {
            snapshot_epoch: entry.snapshot_epoch,
            leader_epoch,
            start_offset,
            delivery_complete_count: complete_count,
            state_batches: combine(changes.batches.iter().copied(), start_offset)
                .iter()
                .map(to_stored)
                .collect(),
        };
        ShareStateRecord::Update(ShareUpdateKey { group_id, topic_id, partition }, Some(value))
    }
}

fn merged(state: &StoredState, changes: &StateChanges) -> Vec<StateBatch> {
    combine(
        state.batches.iter().chain(&changes.batches).copied(),
        state.start_offset.max(changes.start_offset),
    )
}

fn snapshot(
    key: &SharePartitionKey,
    state: &StoredState,
    snapshot_epoch: i32,
    created: Timestamp,
    written: Timestamp,
) -> ShareStateRecord {
    let value = ShareSnapshotValue {
        snapshot_epoch,
        state_epoch: state.state_epoch,
        leader_epoch: state.leader_epoch,
        start_offset: state.start_offset,
        delivery_complete_count: state.complete_count,
        create_timestamp: created.0,
        write_timestamp: written.0,
        state_batches: state.batches.iter().map(to_stored).collect(),
    };
    ShareStateRecord::Snapshot(snapshot_key(key), Some(value))
}

fn snapshot_key(SharePartitionKey { group, partition }: &SharePartitionKey) -> ShareSnapshotKey {
    ShareSnapshotKey {
        group_id: group.to_string(),
        topic_id: partition.topic.0,
        partition: partition.index.0,
    }
}

fn key_of(group: &str, topic: Uuid, index: i32) -> SharePartitionKey {
    let partition = PartitionKey { topic: TopicId(topic), index: PartitionIndex(index) };
    SharePartitionKey { group: group.into(), partition }
}

fn from_stored(batch: &stored::StateBatch) -> StateBatch {
    StateBatch {
        first: batch.first_offset,
        last: batch.last_offset,
        state: DeliveryState::from_id(batch.delivery_state),
        deliveries: batch.delivery_count,
    }
}

fn to_stored(batch: &StateBatch) -> stored::StateBatch {
    stored::StateBatch {
        first_offset: batch.first,
        last_offset: batch.last,
        delivery_state: batch.state as i8,
        delivery_count: batch.deliveries,
    }
}

#[cfg(test)]
#[path = "states_prop.rs"]
mod properties;
