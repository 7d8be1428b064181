//! Invariants on progress, resource use and isolation between clients.

pub(crate) mod bounded;
pub(crate) mod isolation;
pub(crate) mod quiet;
