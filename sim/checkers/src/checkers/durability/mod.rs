//! Invariants on acknowledged records and on what a disk holds after a crash.

pub(crate) mod acked_synced;
pub(crate) mod file_removals;
pub(crate) mod log_dir_failures;
pub(crate) mod paused_leaders;
pub(crate) mod recovered;
pub(crate) mod replayed_state;
pub(crate) mod stored_files;
