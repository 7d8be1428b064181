//! Formats a node's directories, for `tidemark format` and for a first start, and checks their identity at
//! every start.

#![allow(missing_docs, reason = "only Tidemark's own crates use this one")]

pub mod bootstrap;
pub mod dir_survey;
mod error;
mod format;
mod format_all;
mod initial_features;
mod initial_voters;

pub use error::StartError;
pub use format::{Formatted, Formatting, check_identity, identify, identity, random_cluster_id};
pub use format_all::{format_directories, format_new_node};
pub use initial_features::InitialFeatures;
pub use initial_voters::{InitialController, InitialControllers, new_voter};
