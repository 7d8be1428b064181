//! JSON and JSON Lines.

pub(crate) mod envelope;
pub(crate) mod reader;
pub(crate) mod syntax;
pub(crate) mod writer;
