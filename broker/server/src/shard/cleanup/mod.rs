//! Removal of records: retention, DeleteRecords and compaction.

pub(crate) mod compaction;
pub(crate) mod delete_records;
pub(crate) mod io_throttler;
pub(crate) mod log_cleaner;
pub(crate) mod log_start;
pub(crate) mod messages;
pub(crate) mod retention;
