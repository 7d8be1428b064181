//! State and test helpers that several checkers share.

pub(crate) mod allowed_starts;
pub(crate) mod dense;
pub(crate) mod exposure;
#[cfg(test)]
pub(crate) mod history_builder;
pub(crate) mod read_back;
