//! Invariants on progress, resource use and isolation between clients.

pub(crate) mod bounded;
pub(crate) mod cut_off;
mod finding;
pub(crate) mod isolation;
pub(crate) mod majority_progress;
pub(crate) mod quiet;

pub use finding::{Attempt, Finding};
