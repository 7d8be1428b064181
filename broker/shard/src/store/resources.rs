//! The order of a partition's operations, and the descriptors and the other I/O that one may wait for.

use super::open_files::{LogFiles, OpenFiles};
use super::operation::{Operation, Progress};
use super::queues::{OperationQueues, Resource};
use super::state::Store;
use super::stored_log::Logs;
use model::{Instant, PartitionKey};
use runtime::Disk;
use scheduler::Scheduler;

/// The waiting operations from which a shard receives no further message.
const OPERATIONS_MAX: usize = 65_536;

/// The position of one pass over the blocked operations.
#[derive(Default)]
pub struct BlockedCursor {
    resource: usize,
    position: usize,
}

impl<D: Disk> Store<D> {
    /// Adds an operation to its partition's queue.
    pub fn push(&mut self, key: PartitionKey, operation: Operation) {
        self.operations.push(key, operation);
    }

    /// Whether the queues can take further messages.
    pub fn has_room(&self) -> bool {
        self.operations.len() < OPERATIONS_MAX
    }

    /// Whether an operation of the partition waits or runs.
    pub fn has_operations(&self, key: PartitionKey) -> bool {
        self.operations.contains(key)
    }

    /// An operation that need not wait. The caller runs it, and passes its progress to `set_progress`.
    pub fn next_operation(&mut self) -> Option<(PartitionKey, Operation)> {
        self.operations.begin()
    }

    /// Removes the partition's next operation if it `joins` the running one.
    pub fn take_if(
        &mut self,
        key: PartitionKey,
        joins: impl FnOnce(&Operation) -> bool,
    ) -> Option<Operation> {
        self.operations.take_if(key, joins)
    }

    pub fn set_progress(&mut self, key: PartitionKey, progress: Progress) {
        self.operations.resume(key, progress);
    }

    /// Records the progress of an operation whose I/O has ended.
    pub fn resume(&mut self, key: PartitionKey, progress: Progress, now: Instant) {
        self.operations.resume(key, progress);
        self.continue_closing(key, now);
    }

    pub fn has_blocked(&self) -> bool {
        self.operations.has_blocked()
    }

    /// Makes the next operation ready whose resource has become free, and returns whether there is one. It
    /// must run before the next call, because it takes the resource only then.
    pub fn unblock_next(&mut self, cursor: &mut BlockedCursor, now: Instant) -> bool {
        const ORDER: [Resource; 3] = [Resource::UnusedFiles, Resource::SealedFile, Resource::ActiveFile];
        while let Some(&resource) = ORDER.get(cursor.resource) {
            match self.operations.blocked(resource, cursor.position) {
                Some(key) if self.acquire(key, resource, now) => {
                    self.operations.unblock(resource, cursor.position);
                    return true;
                }
                Some(_) if resource == Resource::UnusedFiles => cursor.position += 1,
                _ => *cursor = BlockedCursor { resource: cursor.resource + 1, position: 0 },
            }
        }
        false
    }

    /// Makes the first operation ready that waits for a log which `has_settled`. Returns whether there is
    /// one.
    pub fn unblock_settled(&mut self, has_settled: impl Fn(&Store<D>, PartitionKey) -> bool) -> bool {
        let mut waiting = (0..).map_while(|position| self.operations.blocked(Resource::SettledLog, position));
        let position = waiting.position(|key| has_settled(self, key));
        position.inspect(|position| self.operations.unblock(Resource::SettledLog, *position)).is_some()
    }

    /// The first of the resources that the log has to wait for.
    pub fn lacking(&mut self, key: PartitionKey, resources: &[Resource], now: Instant) -> Option<Resource> {
        let is_behind_others = self.operations.blocked(Resource::ActiveFile, 0).is_some()
            && !self.open_files.keeps(key)
            && self.check().is_ok();
        resources.iter().copied().find(|resource| {
            (*resource == Resource::ActiveFile && is_behind_others) || !self.acquire(key, *resource, now)
        })
    }

    /// After a failure of the log directory, each operation proceeds and fails.
    fn acquire(&mut self, key: PartitionKey, resource: Resource, now: Instant) -> bool {
        self.check().is_err()
            || match resource {
                Resource::ActiveFile => {
                    let (open_files, mut logs) = self.files(now);
                    open_files.reserve(key, &mut logs)
                }
                // On a full disk, a log with a write buffer cannot be fsynced.
                Resource::SealedFile => self.open_files.may_roll() || self.scheduler.any_lacks_space(),
                Resource::UnusedFiles => !self.changes_files(key),
                Resource::SettledLog => false,
            }
    }

    /// Whether running I/O changes the log's files, so that it must not be truncated or moved.
    pub fn changes_files(&self, key: PartitionKey) -> bool {
        let is_swapping = self.rewrites.get(&key).is_some_and(|rewrite| rewrite.is_swapping);
        self.scheduler.uses_files(key) || self.log_starts.covers(key) || is_swapping
    }

    /// Whether any I/O uses the log's files, so that they must not be removed.
    pub fn uses_files(&self, key: PartitionKey) -> bool {
        self.changes_files(key) || self.rewrites.contains_key(&key) || self.in_transit.contains(&key)
    }

    /// See [`OpenFiles::continue_closing`].
    pub(super) fn continue_closing(&mut self, key: PartitionKey, now: Instant) {
        let (open_files, mut logs) = self.files(now);
        open_files.continue_closing(key, &mut logs);
    }

    fn files(&mut self, now: Instant) -> (&mut OpenFiles, ActiveSegments<'_, D>) {
        let Store { open_files, logs, operations, scheduler, .. } = self;
        (open_files, ActiveSegments { logs, operations, scheduler, now })
    }
}

struct ActiveSegments<'a, D: Disk> {
    logs: &'a mut Logs<D>,
    operations: &'a OperationQueues<Operation>,
    scheduler: &'a mut Scheduler,
    now: Instant,
}

impl<D: Disk> LogFiles for ActiveSegments<'_, D> {
    fn try_close(&mut self, key: PartitionKey) -> bool {
        let is_closed = !self.operations.is_running(key)
            && self.logs.attached(key).is_some_and(|stored| stored.log.close_file());
        if !is_closed {
            self.scheduler.sync_in_background(key, self.now);
        }
        is_closed
    }

    fn is_busy(&self, key: PartitionKey) -> bool {
        self.scheduler.will_sync(key) || self.operations.is_running(key)
    }

    fn lacks_space(&self) -> bool {
        self.scheduler.any_lacks_space()
    }
}
