//! A consumer group member: partitions are divided among the members, and committed offsets outlive them.
//!
//! ```text
//! handle ──poll, commit──▶ task ── membership ┬ coordinator   finds the group's coordinator
//!    ▲                      │                 ├ assignor      assigns partitions if this member leads
//!    └──records, changes────┤                 └ requests      builds requests, parses responses
//!                           └── consumer      reads the assigned partitions
//! ```
//!
//! It uses Kafka's classic protocol, in which one member computes the assignment, and can share a group with
//! other client libraries. Everything except `handle` and `task` is pure. `membership_prop` checks these
//! properties:
//!
//! * No partition has two owners in one generation, and none moves before the old owner's application has
//!   been notified and has polled again.
//! * Once faults stop, every partition has an owner that resumes from the group's committed offset.
//!
//! Delivery is at least once, provided that no offset is committed before its record is processed.
//! Auto-commit covers only the records of earlier polls, when the application polls again.

mod assignor;
mod config;
mod handle;
mod membership;
#[cfg(test)]
#[path = "model_fixture_test.rs"]
mod model;
mod requests;
mod task;

pub use assignor::Assignor;
pub use config::{
    Assignment, Change, CommitError, GroupConfig, GroupConfigError, GroupMetadata, MemberError, Offsets,
    Polled, TopicPartition,
};
pub use handle::Member;
