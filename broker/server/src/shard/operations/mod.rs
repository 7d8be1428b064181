//! Runs the changes of each partition in the order of their arrival. One that waits for the disk delays only
//! the later changes of its own partition, and no read.
//!
//! | file | job |
//! |---|---|
//! | `queues` | the order |
//! | `appends` | the steps of an append, for leaders and followers |
//! | `append_writes` | the running writes of appends |
//! | `jobs` | the tasks that take a log for a roll, a truncation or other I/O |
//! | `log_slot` | a log or, during a job, its copy for reads |
//! | `log_events` | results of other I/O, which wait while a job has the log |

pub(super) mod append_writes;
pub(super) mod appends;
pub(super) mod jobs;
pub(super) mod log_events;
pub(super) mod log_slot;
pub(super) mod queues;

use super::Shard;
use super::messages::Message;
use super::produce::handover::PendingDrain;
use super::produce::requests::QueuedPart;
use super::produce::transactions::PendingVerification;
use super::replica::fetch_responses::PartId;
use super::replica::messages::ReplicatedPart;
use appends::Append;
use model::{Offset, PartitionKey};
use queues::Resource;
use runtime::Runtime;
use std::sync::Weak;

/// The waiting operations from which a shard receives no further message.
pub(super) const OPERATIONS_MAX: usize = 65_536;

/// A change of one partition, or a read that must not overtake the changes.
pub(crate) enum Operation {
    Produce(QueuedPart),
    Replicate(PartId, ReplicatedPart),
    /// An append that has its offsets, and has waited for a descriptor.
    Append(Box<Append>),
    Verify(Box<PendingVerification>),
    Drain(Box<PendingDrain>),
    PrepareSnapshot,
    /// Roll a log whose records have expired up to this offset, unless it was truncated since.
    RollExpired(Offset, Weak<()>),
    /// A message that concerns only this partition.
    Message(Message),
}

pub(crate) type Progress = queues::Progress<Operation>;

impl<R: Runtime> Shard<R> {
    /// Runs the operations that need not wait.
    pub(super) fn run_operations(&mut self) {
        while let Some((key, operation)) = self.operations.begin() {
            let progress = self.run_operation(key, operation);
            self.operations.resume(key, progress);
        }
    }

    fn run_operation(&mut self, key: PartitionKey, operation: Operation) -> Progress {
        match operation {
            Operation::Produce(first) => return self.append_produced(key, first),
            Operation::Replicate(id, part) => return self.apply_part(id, part),
            Operation::Append(append) => return self.begin_append(*append),
            Operation::PrepareSnapshot => return self.prepare_snapshot(key),
            Operation::RollExpired(to, open) => return self.roll_expired(key, to, open),
            Operation::Message(Message::RemoveReplica(removal)) => return self.begin_removal(removal),
            Operation::Message(message) => self.serve(message),
            Operation::Drain(pending) => self.continue_drain(*pending, Some(key)),
            Operation::Verify(pending) => self.continue_verification(*pending, Some(key)),
        }
        Progress::Done
    }

    /// Records the progress of an operation whose I/O has ended.
    fn resume(&mut self, key: PartitionKey, progress: Progress) {
        self.operations.resume(key, progress);
        self.continue_closing(key);
    }

    /// Runs the blocked operations whose resource has become free. Returns whether there were any.
    pub(super) fn run_blocked_operations(&mut self) -> bool {
        let mut has_run = false;
        for resource in [Resource::UnusedFiles, Resource::SealedFile, Resource::ActiveFile] {
            let mut position = 0;
            while let Some(key) = self.operations.blocked(resource, position) {
                if self.acquire(key, resource) {
                    self.operations.unblock(resource, position);
                    self.run_operations();
                    has_run = true;
                } else if resource == Resource::UnusedFiles {
                    position += 1;
                } else {
                    break;
                }
            }
        }
        has_run
    }

    /// The first of the resources that the log has to wait for.
    pub(super) fn lacking(&mut self, key: PartitionKey, resources: &[Resource]) -> Option<Resource> {
        let is_behind_others = self.operations.blocked(Resource::ActiveFile, 0).is_some()
            && !self.keeps_file(key)
            && !self.dir.failure.has_failed();
        resources.iter().copied().find(|resource| {
            (*resource == Resource::ActiveFile && is_behind_others) || !self.acquire(key, *resource)
        })
    }

    /// After a failure of the log directory, each operation proceeds and fails.
    fn acquire(&mut self, key: PartitionKey, resource: Resource) -> bool {
        self.dir.failure.has_failed()
            || match resource {
                Resource::ActiveFile => self.reserve_file(key),
                // On a full disk, a log with a write buffer cannot be fsynced.
                Resource::SealedFile => self.open_files.may_roll() || self.scheduler.any_lacks_space(),
                Resource::UnusedFiles => !self.changes_files(key),
            }
    }

    /// Whether running I/O changes the log's files, so that it must not be truncated or removed.
    pub(super) fn changes_files(&self, key: PartitionKey) -> bool {
        self.scheduler.uses_files(key) || self.log_starts.covers(key) || self.cleaning.swaps(key)
    }
}
