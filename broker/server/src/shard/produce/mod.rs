//! Appends by producers: delayed produce, sequence ordering and producer expiry.

pub(crate) mod append;
pub(crate) mod delayed_produce;
pub(crate) mod describe_producers;
pub(crate) mod messages;
pub(crate) mod producer_expiry;
pub(crate) mod sequence_gate;
