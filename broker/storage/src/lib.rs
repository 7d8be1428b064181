//! The log directories: their checkpoints, journals and deletions, and full, stalled or failed disks.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

pub mod checkpoints;
pub mod deadline_timer;
pub(crate) mod device;
mod dir_deletion;
pub mod dir_failure;
pub mod dir_rename;
pub mod disk_full;
mod disk_reserve;
pub mod disk_space;
pub mod disk_stall;
pub mod disk_state;
pub mod fd_permits;
pub mod journal;
mod journal_rounds;
pub mod log_dir;
pub mod log_dirs;
pub mod moved_by_hand;
pub mod moves;
pub(crate) mod open_transactions;
pub mod placements;
pub mod recovery_report;
pub mod saved_log_start;
pub mod set_aside;
pub mod unopened_logs;
