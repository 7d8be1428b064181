//! The group coordinator as a state machine without I/O: it takes client requests and returns records and
//! responses. [`transaction`] is the transaction coordinator.
//!
//! [`Groups`] is one partition of `__consumer_offsets`: every group whose ID hashes to it, with its committed
//! offsets. The state has two parts. The *persisted* part changes only by replaying a record that is in the
//! log or about to be ([`Groups::replay`]). Sessions, timers and delayed requests are *volatile*, and a new
//! coordinator starts without them.
//!
//! The caller appends the records of each [`Effects`] as one batch, in the order in which they were
//! generated, and sends each response as its [`When`] allows. If an append fails, the state no longer matches
//! the log, so the caller must drop the [`Groups`] and load it again. The caller reports commits through
//! [`Groups::committed`] before it sends the responses that waited for them. This applies equally to records
//! of this coordinator and of the previous one. Offsets in transactions are applied only after their append:
//! see [`Groups::decide_txn_commit`].
//!
//! ```text
//! requests ──▶ groups ──▶ group: join, sync, leave, offsets, describe, expiry ──▶ records, responses
//!                ▲          ├ members     the current members
//!       time ────┘          └ persisted   the state in the log, part of which may be uncommitted
//! ```

mod classic;
mod cluster;
pub mod consumer_group;
mod counts;
mod describe;
mod durable;
mod expiry;
mod groups;
mod kind;
mod membership;
mod memory;
mod messages;
mod offsets;
mod pending_offsets;
mod persisted_group;
mod rebalance;
mod settings;
pub mod share_group;
pub mod share_partition;
pub mod share_state;
mod step_context;
pub mod streams_group;
mod timers;
pub mod transaction;
mod txn_offsets;
mod uncommitted;

pub use cluster::{ClusterView, TopicMetadata, metadata_hash};
pub use groups::Groups;
pub use messages::*;
pub use rebalance::{Rebalance, RebalanceCause};
pub use settings::Settings;
pub use txn_offsets::TxnCommitDecision;

#[cfg(test)]
#[path = "cluster_fixture_test.rs"]
mod cluster_fixture;

#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;

#[cfg(test)]
#[path = "log_fixture_test.rs"]
mod log_fixture;
