//! A shard: the task that owns a subset of a log directory's partitions. It never waits for the disk.
//!
//! It has five parts. Each owns its state, calls only the parts above it in this table, and reports to the
//! others by returning values. The first four take the time as an argument, and start no task.
//!
//! | part | owns | invariant |
//! |---|---|---|
//! | `store` | the logs, their queues of operations, the scheduler | Only it changes a log, plans I/O or fails the directory. |
//! | `replicas` | the role, ISR and high watermark of each partition | A partition has one state. |
//! | `requests` | open requests, the purgatory, the tail cache | Each request gets one response. |
//! | `cleanup` | the schedules of retention, compaction and repairs | It reads logs, and submits operations. |
//! | `task` | the inbox, the timer and the running I/O | [`Shard`] only routes. |
//!
//! The modules below the parts have the messages and the types that other tasks share with a shard.
//! `log_cleaner` and `scrub` are such tasks.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

mod cleanup;
pub mod corruption;
pub mod error_codes;
pub mod file_records;
pub mod handle;
pub mod idle_fetch_wait;
pub mod io_throttler;
pub mod log_cleaner;
pub mod messages;
pub mod outbox;
pub mod pauses;
pub mod remote_reads;
mod replicas;
mod requests;
pub mod scrub;
mod sequence_gate;
mod store;
mod task;
pub mod topic_requests;
pub mod topic_stats;
pub mod watchers;

pub use requests::{TailCache, produce_rules};
pub use store::{Io, Outcome};
pub use task::{INBOX_MAX, Shard, ShardHandles};
