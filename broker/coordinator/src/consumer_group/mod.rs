//! Consumer groups of KIP-848: the coordinator computes the assignment, and moves each member to its part of
//! it through heartbeats. No member waits for the whole group.
//!
//! ```text
//! group epoch       grows when members, subscriptions or subscribed topics change
//!    │ assignor
//! assignment epoch  the group epoch of the target assignment
//!    │ reconciliation, for each member in its heartbeats
//! member epoch      the assignment epoch that the member has reached
//! ```
//!
//! A member gets a partition only after its previous owner has revoked it or has been removed. All of this is
//! in the log, so a new coordinator continues a rebalance where the previous one stopped.

mod assignment;
mod classic_members;
mod conversion;
pub(crate) mod durable;
mod group;
mod heartbeat;
mod log;
mod member;
mod members;
mod messages;
mod range;
mod reconcile;
mod regexes;
mod requests;
mod uniform;

pub(crate) use group::ConsumerGroup;
pub(crate) use log::replay;
pub use messages::*;
pub(crate) use requests::{handle, handle_classic};

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
