//! Invariants on progress, resource use and isolation between clients.

pub(crate) mod bounded;
mod finding;
pub(crate) mod isolated_leaders;
pub(crate) mod isolation;
pub(crate) mod progress;

pub use finding::{Attempt, Finding};
