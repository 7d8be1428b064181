//! Invariants on consumer groups and committed offsets.

pub(crate) mod committed_offsets;
pub(crate) mod owners;
pub(crate) mod passed_over;
