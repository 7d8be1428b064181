//! Durability of a shard's logs: group commit, scheduled flushes and checkpoint updates.

pub(crate) mod background_writes;
pub(crate) mod group_commit;
pub(crate) mod high_watermarks;
pub(crate) mod journal_commit;
pub(crate) mod load;
mod pace;
pub(crate) mod recovery_points;
pub(crate) mod scheduled;
pub(crate) mod snapshots;
