//! Reads from a shard's partitions: delayed fetches and the tail cache.

pub(crate) mod delayed_fetch;
pub(crate) mod follower_reads;
pub(crate) mod messages;
pub(crate) mod offset_messages;
pub(crate) mod read;
pub(crate) mod tail_cache;
pub(crate) mod watchers;
