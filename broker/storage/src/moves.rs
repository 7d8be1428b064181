//! The requested moves of replicas between log directories (KIP-113). `cluster::log_dirs` performs them.

use log::PartitionName;
use model::{Offset, PartitionKey};
use std::collections::BTreeMap;
use sync::{Counter, Locked};
use tokio::sync::Notify;

/// One requested move.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Move {
    pub name: PartitionName,
    /// The position of the target in `log.dirs`.
    pub target: usize,
    /// The size of the copied batches.
    pub bytes: u64,
    /// The offset after the last copied batch.
    pub end: Offset,
}

/// The moves of one broker.
pub struct Moves {
    state: Locked<State>,
    /// For each directory, notified when a move to it is added or removed.
    changed: Vec<Notify>,
    /// The bytes that all moves have copied.
    pub copied_bytes: Counter,
}

#[derive(Default)]
struct State {
    /// Size limit: the broker's replicas.
    moves: BTreeMap<PartitionKey, Move>,
    /// The requested directories of replicas that this broker does not have yet. Size limit: the partitions
    /// of the cluster.
    preferred: BTreeMap<PartitionKey, usize>,
    /// The replicas whose directory may change at any moment. Size limit: the directories.
    switching: Vec<PartitionKey>,
}

impl Moves {
    pub fn new(dirs: usize) -> Moves {
        let changed = (0..dirs).map(|_| Notify::new()).collect();
        Moves { state: Locked::new(State::default()), changed, copied_bytes: Counter::default() }
    }

    /// Requests that a replica end up in `target`, which replaces an earlier request. `current` returns its
    /// directory, if it has one.
    pub fn request(
        &self,
        key: PartitionKey,
        name: PartitionName,
        target: usize,
        current: impl FnOnce() -> Option<usize>,
    ) {
        self.state.with(|state| {
            let current = current();
            if current.is_none() {
                state.preferred.insert(key, target);
            } else if state.moves.get(&key).is_none_or(|known| known.target != target) {
                state.moves.remove(&key).inspect(|known| self.changed[known.target].notify_one());
                if current != Some(target) || state.switching.contains(&key) {
                    state.moves.insert(key, Move { name, target, bytes: 0, end: Offset::ZERO });
                    self.changed[target].notify_one();
                }
            }
        });
    }

    /// Removes and returns the directory that was requested for a new replica.
    pub fn take_preferred(&self, key: PartitionKey) -> Option<usize> {
        self.state.with(|state| state.preferred.remove(&key))
    }

    /// Drops the requested directories of deleted partitions.
    pub fn forget_deleted(&self, exists: impl Fn(PartitionKey) -> bool) {
        self.state.with(|state| state.preferred.retain(|key, _| exists(*key)));
    }

    /// Ends the moves that `is_ended` selects.
    pub fn remove(&self, mut is_ended: impl FnMut(PartitionKey, &Move) -> bool) {
        self.state.with(|state| {
            for (_, ended) in state.moves.extract_if(.., |key, it| is_ended(*key, it)) {
                self.changed[ended.target].notify_one();
            }
        });
    }

    /// Records the progress of a move to `target`.
    pub fn record_progress(&self, key: PartitionKey, target: usize, bytes: u64, end: Offset) {
        self.state.with(|state| {
            if let Some(known) = state.moves.get_mut(&key).filter(|it| it.target == target) {
                (known.bytes, known.end) = (bytes, end);
            }
        });
    }

    /// Returns whether the move to `target` is still requested. If so, the caller must call
    /// [`Moves::end_switch`].
    pub fn begin_switch(&self, key: PartitionKey, target: usize) -> bool {
        self.state.with(|state| {
            let may_begin = state.moves.get(&key).is_some_and(|it| it.target == target);
            state.switching.extend(may_begin.then_some(key));
            may_begin
        })
    }

    /// Ends a switch after which the replica is in `current`.
    pub fn end_switch(&self, key: PartitionKey, current: usize) {
        self.state.with(|state| {
            state.switching.retain(|it| *it != key);
            if state.moves.get(&key).is_some_and(|it| it.target == current) {
                state.moves.remove(&key);
                self.changed[current].notify_one();
            }
        });
    }

    /// The moves to one directory.
    pub fn to(&self, target: usize) -> BTreeMap<PartitionKey, Move> {
        self.state.with(|state| {
            state.moves.iter().filter(|(_, it)| it.target == target).map(|(k, it)| (*k, it.clone())).collect()
        })
    }

    /// Whether the moves to `target` are those of `keys`, which are sorted. It copies nothing.
    pub fn are_to<'a>(&self, target: usize, keys: impl Iterator<Item = &'a PartitionKey>) -> bool {
        self.state.with(|state| {
            state.moves.iter().filter(|(_, it)| it.target == target).map(|(key, _)| *key).eq(keys.copied())
        })
    }

    /// Waits until the moves to `target` may have changed. Supports one waiter for each directory.
    pub async fn changed(&self, target: usize) {
        self.changed[target].notified().await;
    }
}

#[cfg(test)]
#[path = "moves_test.rs"]
mod tests;
