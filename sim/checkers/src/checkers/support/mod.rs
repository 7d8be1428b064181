//! State and test helpers that several checkers share.

pub mod conditions;
pub(crate) mod dense;
pub(crate) mod epoch_starts;
pub mod faults;
#[cfg(test)]
pub(crate) mod history_builder;
pub(crate) mod leaders;
pub(crate) mod placement;
pub mod round;
pub(crate) mod snapshot_downloads;
