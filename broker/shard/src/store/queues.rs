//! One queue of operations for each partition that has any.
//!
//! ```text
//! no queue ─▶ ready ─┬─▶ empty: no queue
//!               ▲    ├─▶ running: its operation waits for I/O ─┐
//!               │    └─▶ blocked: it waits for a resource ─────┤
//!               └──────────────────────────────────────────────┘
//! ```

use model::PartitionKey;
use std::collections::{BTreeMap, VecDeque};

/// What an operation needs before it can begin.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Resource {
    /// A descriptor for the active segment.
    ActiveFile,
    /// A descriptor for the segment that a roll seals.
    SealedFile,
    /// The end of all other I/O on the log's files.
    UnusedFiles,
    /// The fsync and the commit of all records, before the log moves.
    SettledLog,
}

/// How far an operation has got.
#[must_use]
pub enum Progress<T> {
    Done,
    /// Its I/O has begun. The partition's later operations wait for [`OperationQueues::resume`].
    Running,
    /// This operation runs next, after [`OperationQueues::unblock`].
    Blocked(Resource, T),
}

/// Size limit: the shard receives no message while it has too many operations.
pub struct OperationQueues<T> {
    queues: BTreeMap<PartitionKey, Queue<T>>,
    ready: VecDeque<PartitionKey>,
    /// By resource, in the order of arrival.
    blocked: [VecDeque<PartitionKey>; 4],
    len: usize,
}

struct Queue<T> {
    operations: VecDeque<T>,
    is_running: bool,
}

impl<T> OperationQueues<T> {
    pub fn new() -> OperationQueues<T> {
        OperationQueues {
            queues: BTreeMap::new(),
            ready: VecDeque::new(),
            blocked: Default::default(),
            len: 0,
        }
    }

    /// The number of operations that have not begun.
    pub fn len(&self) -> usize {
        self.len
    }

    /// Whether no operation waits or runs.
    pub fn is_empty(&self) -> bool {
        self.queues.is_empty()
    }

    /// Whether an operation of the partition waits or runs.
    pub fn contains(&self, key: PartitionKey) -> bool {
        self.queues.contains_key(&key)
    }

    pub fn is_running(&self, key: PartitionKey) -> bool {
        self.queues.get(&key).is_some_and(|queue| queue.is_running)
    }

    pub fn push(&mut self, key: PartitionKey, operation: T) {
        let queue = self.queues.entry(key).or_insert_with(|| {
            self.ready.push_back(key);
            Queue { operations: VecDeque::with_capacity(1), is_running: false }
        });
        queue.operations.push_back(operation);
        self.len += 1;
    }

    /// Returns an operation that can begin. It counts as running until [`OperationQueues::resume`].
    pub fn begin(&mut self) -> Option<(PartitionKey, T)> {
        let key = self.ready.pop_front()?;
        let queue = self.queues.get_mut(&key).expect("a ready partition has a queue");
        assert!(!std::mem::replace(&mut queue.is_running, true), "{key} runs two operations");
        self.len -= 1;
        Some((key, queue.operations.pop_front().expect("a ready partition has an operation")))
    }

    /// Removes the partition's next operation if it `joins` the one that has just begun.
    pub fn take_if(&mut self, key: PartitionKey, joins: impl FnOnce(&T) -> bool) -> Option<T> {
        let operations = &mut self.queues.get_mut(&key)?.operations;
        operations.front().filter(|next| joins(next))?;
        self.len -= 1;
        operations.pop_front()
    }

    /// Records the progress of the partition's running operation.
    pub fn resume(&mut self, key: PartitionKey, progress: Progress<T>) {
        let queue =
            self.queues.get_mut(&key).filter(|queue| queue.is_running).expect("an operation is running");
        queue.is_running = matches!(progress, Progress::Running);
        match progress {
            Progress::Running => {}
            Progress::Done if queue.operations.is_empty() => drop(self.queues.remove(&key)),
            Progress::Done => self.ready.push_back(key),
            Progress::Blocked(resource, operation) => {
                queue.operations.push_front(operation);
                self.len += 1;
                self.blocked[resource as usize].push_back(key);
            }
        }
    }

    pub fn has_blocked(&self) -> bool {
        self.blocked.iter().any(|keys| !keys.is_empty())
    }

    /// The partition at this position among those that wait for the resource.
    pub fn blocked(&self, resource: Resource, position: usize) -> Option<PartitionKey> {
        self.blocked[resource as usize].get(position).copied()
    }

    /// Makes that partition ready.
    pub fn unblock(&mut self, resource: Resource, position: usize) {
        self.ready.extend(self.blocked[resource as usize].remove(position));
    }
}

#[cfg(test)]
#[path = "queues_prop.rs"]
mod properties;
