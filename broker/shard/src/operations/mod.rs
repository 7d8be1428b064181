//! Runs the changes of each partition in the order of their arrival. One that waits for the disk delays only
//! the later changes of its own partition, and no read.
//!
//! | file | job |
//! |---|---|
//! | `queues` | the order |
//! | `resources` | the descriptors and the other I/O that an operation may have to wait for |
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
mod resources;

use super::Shard;
use super::messages::Message;
use super::produce::handover::PendingDrain;
use super::produce::requests::QueuedPart;
use super::produce::transactions::PendingVerification;
use super::replica::fetch_responses::PartId;
use super::replica::messages::ReplicatedPart;
use appends::Append;
use bytes::Bytes;
use model::{Offset, PartitionKey};
use runtime::Runtime;
use sync::Generation;

/// The waiting operations from which a shard receives no further message.
pub(super) const OPERATIONS_MAX: usize = 65_536;

/// A change of one partition, or a read that must not overtake the changes.
pub enum Operation {
    Produce(QueuedPart),
    Replicate(PartId, ReplicatedPart),
    /// An append that has its offsets, and has waited for a descriptor.
    Append(Box<Append>),
    Verify(Box<PendingVerification>),
    Drain(Box<PendingDrain>),
    PrepareSnapshot,
    /// Roll a log without an append.
    SealAll,
    /// Write the active segment back if its file was removed.
    CheckActiveFile,
    /// Roll a log whose records have expired up to this offset, unless it was truncated since.
    RollExpired(Offset, Generation),
    /// Store the producer snapshot at this offset, unless the log was truncated since its rebuild.
    RestoreProducers(Offset, Bytes, Generation),
    /// A message that concerns only this partition.
    Message(Message),
}

pub type Progress = queues::Progress<Operation>;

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
            Operation::SealAll => return self.seal_all(key),
            Operation::CheckActiveFile => return self.check_active_file(key),
            Operation::RollExpired(to, open) => return self.roll_expired(key, to, open),
            Operation::RestoreProducers(at, content, open) => {
                return self.restore_producers(key, at, content, &open);
            }
            Operation::Message(Message::RemoveReplica(removal)) => return self.begin_removal(removal),
            Operation::Message(Message::Move(_, step)) => return self.run_move_step(key, *step),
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
}
