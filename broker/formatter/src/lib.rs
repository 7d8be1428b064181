//! Formats a node's directories, for `tidemark format` and for a first start, and checks their identity at
//! every start.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

pub mod bootstrap;
pub mod dir_survey;
mod error;
pub mod format;
pub mod format_all;
pub mod initial_features;
pub mod initial_voters;

pub use error::StartError;
