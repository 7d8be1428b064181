//! Streams groups (KIP-1071): the members send their topology, and the coordinator assigns its tasks.
//!
//! The epochs and the reconciliation are those of [consumer groups](crate::consumer_group), with two rules: a
//! task is active in at most one member, and a process has a task in at most one role. The second rule exists
//! because the members of a process share the task's state directory.
//!
//! ```text
//! topology + the cluster's topics ──▶ plan ──▶ assignor ──▶ targets ──▶ warm-ups ──▶ reconciliation
//!                                      └─▶ missing internal topics, which the caller creates
//! ```

mod assignor;
mod describe;
pub(crate) mod durable;
mod group;
mod heartbeat;
mod locations;
mod log;
mod members;
mod messages;
mod plan;
mod reconcile;
mod requests;
mod topology;
mod warmup;

pub(crate) use group::StreamsGroup;
pub(crate) use log::replay;
pub use messages::*;
pub use plan::summary;
pub(crate) use requests::handle;
pub use topology::ID_BYTES_MAX;

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
