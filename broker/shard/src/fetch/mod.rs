//! Reads from a shard's partitions: delayed fetches and the tail cache.

pub(crate) mod delayed_fetch;
pub(crate) mod follower_reads;
pub mod messages;
pub mod offset_messages;
pub(crate) mod read;
pub mod tail_cache;
pub mod watchers;
