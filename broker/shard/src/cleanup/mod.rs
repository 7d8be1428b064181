//! Removal of records: retention, DeleteRecords and compaction.

pub(crate) mod compaction;
pub(crate) mod delete_records;
pub mod io_throttler;
pub mod log_cleaner;
pub(crate) mod log_start;
pub mod messages;
pub(crate) mod retention;
