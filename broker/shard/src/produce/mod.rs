//! Appends by producers: validation, delayed produce, sequence ordering, transactions and producer expiry.

pub(crate) mod append;
pub(crate) mod delayed_produce;
pub mod describe_producers;
pub mod handover;
mod leader_append;
pub mod messages;
pub mod pauses;
pub(crate) mod placement;
pub(crate) mod producer_expiry;
pub(crate) mod requests;
pub(crate) mod sequence_gate;
pub(crate) mod transactions;
pub(crate) mod verification;
