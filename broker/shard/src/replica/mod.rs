//! The life of a replica: opening and closing its log, its role, follower appends and the ISR.

pub(crate) mod close;
pub(crate) mod corrupt_logs;
mod describe;
pub(crate) mod divergent_records;
pub(crate) mod fetch_responses;
pub(crate) mod follower;
mod follower_append;
pub(crate) mod isr;
pub(crate) mod isr_checks;
pub mod messages;
pub(crate) mod missing_prefix;
pub mod moving;
pub(crate) mod open_log;
pub(crate) mod open_queue;
mod outdated_logs;
pub(crate) mod roles;
pub(crate) mod truncation;
