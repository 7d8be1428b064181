//! The states of a shard's logs, with the queues as indexes. A queue changes only with a state, so the two
//! cannot disagree.

use crate::log_state::{LogState, QUEUES, Queue};
use model::{Instant, PartitionKey};
use std::collections::{BTreeMap, BTreeSet};

/// Size limit of each collection: the shard's partitions, and removed ones until their I/O has ended.
#[derive(Debug, Default)]
pub(crate) struct LogTable {
    /// Boxed, because a map allocates up to twice as many slots as it has entries.
    states: BTreeMap<PartitionKey, Box<LogState>>,
    queues: [BTreeSet<(Instant, PartitionKey)>; QUEUES],
    buffer_memory: u64,
}

impl LogTable {
    pub(crate) fn insert(&mut self, key: PartitionKey) {
        let before = self.states.insert(key, Box::default());
        assert!(before.is_none(), "{key} is opened while its files are in use");
    }

    pub(crate) fn get(&self, key: PartitionKey) -> Option<&LogState> {
        self.states.get(&key).map(Box::as_ref)
    }

    /// Changes the state of a known log.
    pub(crate) fn update<T>(&mut self, key: PartitionKey, change: impl FnOnce(&mut LogState) -> T) -> T {
        let state = self.states.get_mut(&key).unwrap_or_else(|| panic!("{key} has no write state"));
        let before = state.positions();
        self.buffer_memory -= state.usage.buffer_memory;
        let output = change(state);
        self.buffer_memory += state.usage.buffer_memory;
        state.assert_invariants();
        for ((queue, before), after) in self.queues.iter_mut().zip(before).zip(state.positions()) {
            if before != after {
                assert!(before.is_none_or(|at| queue.remove(&(at, key))), "{key} was not queued");
                queue.extend(after.map(|at| (at, key)));
            }
        }
        if state.is_removed && !state.uses_files() {
            self.states.remove(&key);
        }
        output
    }

    /// The logs of a queue in order, each with its position.
    pub(crate) fn iter(&self, queue: Queue) -> impl ExactSizeIterator<Item = (Instant, PartitionKey)> {
        self.queues[queue as usize].iter().copied()
    }

    pub(crate) fn first(&self, queue: Queue) -> Option<(Instant, PartitionKey)> {
        self.queues[queue as usize].first().copied()
    }

    pub(crate) fn len(&self, queue: Queue) -> usize {
        self.queues[queue as usize].len()
    }

    /// The memory of all write buffers.
    pub(crate) fn buffer_memory(&self) -> u64 {
        self.buffer_memory
    }

    /// Compares the indexes with all states.
    pub(crate) fn audit(&self) {
        let memory: u64 = self.states.values().map(|state| state.usage.buffer_memory).sum();
        assert_eq!(self.buffer_memory, memory, "the buffer sizes do not add up");
        for (index, queue) in self.queues.iter().enumerate() {
            let queued =
                self.states.iter().filter_map(|(key, state)| Some((state.positions()[index]?, *key)));
            assert_eq!(*queue, queued.collect(), "queue {index} differs from the states");
        }
    }
}
