//! Invariants on progress, resource use and isolation between clients.

pub(crate) mod bounded;
pub(crate) mod cluster_recovery;
mod finding;
pub(crate) mod isolated_leaders;
pub(crate) mod isolation;
pub(crate) mod majority_progress;

pub use finding::{Attempt, Finding};
