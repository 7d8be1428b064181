//! The cleanup: retention, compaction, the expiry of producers, and a shard's steps of repairs, of the scrub
//! and of tiered storage. It reads views of the logs, and submits operations to the store.

mod compaction;
mod repair_steps;
mod retention;
mod retention_schedule;
mod rewrite_host;
mod state;
mod tiered;

pub(crate) use state::Cleanup;
