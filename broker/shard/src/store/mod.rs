//! The store: a shard's logs, and their I/O. No other part changes a log, plans I/O or fails the directory.
//!
//! ```text
//! push ─▶ the partition's queue ─▶ next_operation ─▶ append, truncate, ... ─▶ next_io
//!                                       next_report ◀─ io_ended ◀─ the task ◀────┘
//! ```
//!
//! The changes of a partition run in the order of their arrival. One that waits for the disk delays only the
//! later changes of its own partition, and no read.
//!
//! A full disk fails only the operation. Any other failed write, and every failed fsync, fails the log
//! directory. The store then plans no more I/O, and returns KAFKA_STORAGE_ERROR for every log.

mod active_files;
mod appends;
mod flush;
mod io;
mod job;
mod jobs;
mod lifecycle;
mod log_start;
mod missing_prefix;
mod open_files;
mod open_log;
mod operation;
mod outcomes;
mod outdated_logs;
mod queues;
mod recovery_points;
mod resources;
mod rewrites;
mod start_queue;
mod state;
mod stored_log;

pub use io::{Io, IoFuture, Outcome, SyncGroup};
pub(crate) use io::{RepairOutcome, RepairResult, RewriteRequest};
pub(crate) use missing_prefix::MissingPrefix;
pub(crate) use open_log::{CorruptLog, OpenLogError, OpenRequest, OpenedLog, Stage};
pub(crate) use operation::{
    Append, Decision, LogOperation, Operation, PartId, PartResult, PendingDrain, PendingVerification,
    PlacedPart, Progress, QueuedPart, Removal, Sequel, Source,
};
pub(crate) use outdated_logs::has_every_offset;
pub(crate) use queues::Resource;
pub(crate) use resources::BlockedCursor;
pub(crate) use state::{NotApplied, Report, Store};
pub(crate) use stored_log::StoredLog;
