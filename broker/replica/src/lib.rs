//! Replication of one partition as a pure state machine: the ISR, the high watermark and truncation.
//!
//! The caller reports events (an append, a completed fsync, a follower's fetch) and gets back their effects.
//! The crate uses no clock, disk or network, and never reads the log.
//!
//! - [`Leader`]: leader state, which owns the high watermark.
//! - [`Follower`]: follower state: the fetch offset and the handling of responses.
//! - [`Isr`]: the in-sync replicas and their minimum size.
//! - [`fit`]: divergence detection by leader epoch end offsets.

mod divergence;
mod follower;
mod isr;
mod leader;
mod membership;
mod remote;
mod removed;

pub use divergence::{DivergentRecords, Fit, fit};
pub use follower::{FetchOutcome, Follower, FollowerAction, LeaderResponse};
pub use isr::Isr;
pub use leader::{
    Acks, AdmitError, Advance, Ends, FollowerFetchError, Leader, LeaderConfig, Leadership, Step,
};
pub use membership::{Proposal, ProposalResult};
pub use remote::Fetched;
pub use removed::RemovedComparison;

/// Maximum time for which a planned change of leader waits for the followers.
pub const DRAIN_MAX: model::time::Duration = model::time::Duration::from_secs(1);
