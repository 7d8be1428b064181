//! An independent reader of the on-disk formats. It shares no code with the broker's log, so both would have
//! to be wrong to hide a bug.

pub mod assignments;
pub mod bucket;
pub mod cleanup;
mod compaction;
pub mod data_dir;
mod journal;
pub mod leftovers;
pub mod metadata;
pub mod producers;
pub mod replica_dirs;
mod transactions;
pub mod voters;
