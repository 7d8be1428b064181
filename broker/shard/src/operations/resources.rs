//! The descriptors and the other I/O that an operation may have to wait for.

use super::Operation;
use super::queues::{OperationQueues, Resource};
use crate::open_files::{LogFiles, OpenFiles};
use crate::{Partitions, Shard};
use model::PartitionKey;
use runtime::Runtime;
use scheduler::Scheduler;

impl<R: Runtime> Shard<R> {
    /// Runs the blocked operations whose resource has become free. Returns whether there were any.
    pub(crate) fn run_blocked_operations(&mut self) -> bool {
        let mut has_run = false;
        for resource in
            [Resource::UnusedFiles, Resource::SealedFile, Resource::ActiveFile, Resource::SettledLog]
        {
            let mut position = 0;
            while let Some(key) = self.operations.blocked(resource, position) {
                if self.acquire(key, resource) {
                    self.operations.unblock(resource, position);
                    self.run_operations();
                    has_run = true;
                } else if matches!(resource, Resource::UnusedFiles | Resource::SettledLog) {
                    position += 1;
                } else {
                    break;
                }
            }
        }
        has_run
    }

    /// The first of the resources that the log has to wait for.
    pub(crate) fn lacking(&mut self, key: PartitionKey, resources: &[Resource]) -> Option<Resource> {
        let is_behind_others = self.operations.blocked(Resource::ActiveFile, 0).is_some()
            && !self.open_files.keeps(key)
            && !self.dir.failure.has_failed();
        resources.iter().copied().find(|resource| {
            (*resource == Resource::ActiveFile && is_behind_others) || !self.acquire(key, *resource)
        })
    }

    /// After a failure of the log directory, each operation proceeds and fails.
    fn acquire(&mut self, key: PartitionKey, resource: Resource) -> bool {
        self.dir.failure.has_failed()
            || match resource {
                Resource::ActiveFile => {
                    let (open_files, mut logs) = self.files();
                    open_files.reserve(key, &mut logs)
                }
                // On a full disk, a log with a write buffer cannot be fsynced.
                Resource::SealedFile => self.open_files.may_roll() || self.scheduler.any_lacks_space(),
                Resource::UnusedFiles => !self.changes_files(key),
                Resource::SettledLog => self.has_settled(key),
            }
    }

    /// Whether running I/O changes the log's files, so that it must not be truncated or removed.
    pub(crate) fn changes_files(&self, key: PartitionKey) -> bool {
        self.scheduler.uses_files(key) || self.log_starts.covers(key) || self.cleaning.swaps(key)
    }

    /// Stops counting the log's sealed segments if they are closed.
    pub(crate) fn release_sealed_files(&mut self, key: PartitionKey) {
        if !self.partitions[&key].log.has_open_sealed_segment() {
            self.open_files.sealed_closed(key);
        }
    }

    /// See [`OpenFiles::continue_closing`].
    pub(crate) fn continue_closing(&mut self, key: PartitionKey) {
        let (open_files, mut logs) = self.files();
        open_files.continue_closing(key, &mut logs);
    }

    fn files(&mut self) -> (&mut OpenFiles, ShardLogs<'_, R>) {
        let Shard { open_files, rt, partitions, operations, scheduler, .. } = self;
        (open_files, ShardLogs { rt, partitions, operations, scheduler })
    }
}

struct ShardLogs<'a, R: Runtime> {
    rt: &'a R,
    partitions: &'a mut Partitions<R::Disk>,
    operations: &'a OperationQueues<Operation>,
    scheduler: &'a mut Scheduler,
}

impl<R: Runtime> LogFiles for ShardLogs<'_, R> {
    fn try_close(&mut self, key: PartitionKey) -> bool {
        let unused = self.partitions.get_mut(&key).filter(|_| !self.operations.is_running(key));
        let is_closed = unused.is_some_and(|partition| partition.log.attached().close_file());
        if !is_closed {
            self.scheduler.sync_in_background(key, self.rt.now());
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
