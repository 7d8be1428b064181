//! An independent reader of the on-disk formats. It shares no code with the broker's log, so both would have
//! to be wrong to hide a bug.

#[doc(hidden)]
pub mod assignments;
#[doc(hidden)]
pub mod bucket;
#[doc(hidden)]
pub mod cleanup;
#[doc(hidden)]
pub mod committed_records;
mod compaction;
pub mod data_dir;
mod journal;
pub mod leftovers;
pub mod metadata;
#[doc(hidden)]
pub mod producers;
#[doc(hidden)]
pub mod replica_dirs;
mod transactions;
pub mod voters;
