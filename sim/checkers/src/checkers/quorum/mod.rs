//! Invariants on the metadata quorum and the metadata that it commits.

pub(crate) mod broker_fencing;
pub mod committed;
pub(crate) mod configs;
pub mod controller_registrations;
pub(crate) mod controller_rules;
pub(crate) mod image;
pub(crate) mod metadata;
pub(crate) mod one_vote;
pub(crate) mod quorum_epochs;
pub(crate) mod stable_leadership;
pub(crate) mod stale_epochs;
pub(crate) mod topic_changes;
pub(crate) mod topic_ids;
pub mod voter_files;
pub mod voter_sets;
