//! State and test helpers that several checkers share.

pub(crate) mod allowed_starts;
pub mod conditions;
pub(crate) mod dense;
pub(crate) mod epoch_starts;
pub mod faults;
#[cfg(test)]
pub(crate) mod history_builder;
pub(crate) mod leaders;
pub(crate) mod page_cache_loss;
pub(crate) mod placement;
pub(crate) mod read_back;
pub mod round;
pub(crate) mod snapshot_downloads;
pub(crate) mod unclean_elections;
