//! The broker's invariants that the requests and responses of any client can show.

mod committed_offsets;
mod log_invariants;

pub(super) use committed_offsets::CommittedOffsets;
pub(super) use log_invariants::LogInvariants;
