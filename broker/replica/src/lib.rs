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

pub use divergence::{Fit, fit};
pub use follower::{Answer, Follower, Found, Todo};
pub use isr::Isr;
pub use leader::{Acks, Advance, Ends, Leader, Leadership, Refusal, Rules, Step, Stranger};
pub use membership::{Proposal, Verdict};
pub use remote::Fetched;

#[cfg(test)]
mod cluster_prop;
