//! Writes the dead letters of share groups (KIP-1191).
//!
//! A share-partition has one write in progress, in a task of its own. The task finds or creates the topic,
//! builds one batch, and produces it with acks=all.
//!
//! | failure | outcome |
//! |---|---|
//! | a retriable error, or no response | The records stay archiving, and the share-partition tries again. |
//! | the batch is too large or invalid | Each dead letter is sent alone, and then without its copy. |
//! | invalid configs, or any other error | As in Kafka, the records are archived without dead letters. |

mod batch;
mod groups;
mod produce;
mod topic;
mod write;

pub use groups::GroupDeadLetters;
pub use produce::LocalHandlers;
pub(super) use write::{LETTERS_MAX, Progress};

use crate::transactions::batch_sender::BatchSender;
use groups::Groups;
use produce::RemoteProduce;
use std::sync::Arc;
use sync::Locked;
use tokio::sync::Semaphore;

/// Maximum writes of all groups that hold records in memory. Further ones wait.
const WRITES_MAX: usize = 32;

/// What the dead-letter writes of one broker have in common.
pub(super) struct DeadLetterWriter {
    local: Arc<dyn LocalHandlers>,
    remote: BatchSender<RemoteProduce>,
    groups: Locked<Groups>,
    writes: Semaphore,
}

impl DeadLetterWriter {
    pub(super) fn new(local: Arc<dyn LocalHandlers>, remote: BatchSender<RemoteProduce>) -> DeadLetterWriter {
        DeadLetterWriter {
            local,
            remote,
            groups: Locked::new(Groups::new()),
            writes: Semaphore::new(WRITES_MAX),
        }
    }
}

/// The reason why dead letters were not written, for the log.
enum Failure {
    /// A later attempt may succeed.
    Retriable(String),
    /// Only an administrator can correct it.
    Permanent(String),
}
