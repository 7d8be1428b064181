//! The task of a shard. It owns the other four parts, routes between them, and starts their I/O.

mod io_tasks;
mod shard;

pub use shard::{INBOX_MAX, Shard, ShardHandles};
