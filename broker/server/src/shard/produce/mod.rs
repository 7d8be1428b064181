//! Appends by producers: validation, delayed produce, sequence ordering, transactions and producer expiry.

pub(crate) mod append;
pub(crate) mod delayed_produce;
pub(crate) mod describe_producers;
pub(crate) mod handover;
mod leader_append;
pub(crate) mod messages;
pub(crate) mod pauses;
pub(crate) mod placement;
pub(crate) mod producer_expiry;
pub(crate) mod requests;
pub(crate) mod sequence_gate;
pub(crate) mod transactions;
pub(crate) mod verification;
