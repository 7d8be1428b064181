//! The messages of a move between log directories, and their results.

use crate::sequence_gate::SequenceGate;
use model::{Offset, PartitionEpoch};
use runtime::DiskError;
use std::pin::Pin;
use std::sync::Arc;
use storage::checkpoints::ClosedLog;
use sync::{Generation, Locked};
use tokio::sync::oneshot;

/// The batches that either shard has rejected while the log was closed. Their successors must wait for them.
pub type SharedGate = Arc<Locked<SequenceGate>>;

/// A message about one moving replica.
pub enum MoveStep {
    /// Pause compaction while `copy` is current. The reply is dropped if the log is not open.
    Round {
        copy: Generation,
        /// A segment in which the last round has found corruption.
        suspect: Option<Offset>,
        reply: oneshot::Sender<RoundStart>,
    },
    Close(CloseRequest),
    ShareGate(SharedGate),
}

/// The state of a log before a round of its copy.
pub struct RoundStart {
    /// Whether the earlier rounds with this generation are still valid.
    pub is_continued: bool,
    /// The log end, or `None` while a compaction or a repair may change the files.
    pub end: Option<Offset>,
}

/// A request to give up a log. The reply is dropped if that is not possible now.
pub struct CloseRequest {
    pub copy: Generation,
    /// The partition epoch in the metadata from which the target will get its role.
    pub partition_epoch: PartitionEpoch,
    /// False at first.
    pub has_waited: bool,
    pub reply: oneshot::Sender<Released>,
}

/// A log that its shard has given up. All of its records are fsynced.
pub struct Released {
    /// Its state if `close` fails.
    pub log: ClosedLog,
    pub gate: SharedGate,
    pub close: CloseLog,
}

/// Closes a log, in the task that awaits it.
pub type CloseLog = Pin<Box<dyn Future<Output = Result<(), DiskError>> + Send>>;
