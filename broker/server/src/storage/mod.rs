//! The log directories: their format, checkpoints and deletions, and full, stalled or failed disks.

pub(crate) mod bootstrap;
pub(crate) mod checkpoints;
pub(crate) mod dir_deletion;
pub(crate) mod dir_failure;
pub(crate) mod dir_rename;
pub(crate) mod dir_survey;
pub(crate) mod disk_fencing;
pub(crate) mod disk_full;
mod disk_reserve;
pub(crate) mod disk_space;
pub(crate) mod disk_stall;
pub(crate) mod disk_state;
pub(crate) mod format;
pub(crate) mod format_all;
pub(crate) mod initial_features;
pub(crate) mod initial_voters;
pub(crate) mod journal;
pub(crate) mod log_dir;
pub(crate) mod log_dirs;
pub(crate) mod moved_by_hand;
pub(crate) mod moves;
pub(crate) mod open_transactions;
pub(crate) mod placements;
pub(crate) mod recovery_report;
pub(crate) mod set_aside;
pub(crate) mod tiered_topics;
pub(crate) mod unopened_logs;
