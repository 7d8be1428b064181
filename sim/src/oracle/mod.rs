//! An independent reader of the on-disk formats. It shares no code with the broker's log, so both would have
//! to be wrong to hide a bug.

pub(crate) mod cleanup;
pub mod data_dir;
mod journal;
pub(crate) mod metadata;
pub(crate) mod producers;
mod transactions;
pub(crate) mod voters;
