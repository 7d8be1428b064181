//! A member of a consumer group: partitions that are shared out among all who read, and offsets that outlive them.
//!
//! ```text
//! handle ──poll, commit──▶ task ── membership ┬ coordinator   which broker looks after the group
//!    ▲                      │                 ├ assignor      who reads what, where this member has to say
//!    └──records, changes────┤                 └ requests      what goes over the wire
//!                           └── consumer      reads what the member was given
//! ```
//!
//! It speaks Kafka's classic protocol, in which one of the members assigns, and can be in one group with members that others
//! wrote. Everything but `handle` and `task` is pure. What `membership_prop` holds the core to is this:
//!
//! * no partition is read by two members of one generation, and none passes from one member to another before the first one's
//!   owner has polled since it was told;
//! * once nothing fails any more, each partition has a member that reads it from where the group has got to.
//!
//! A record is read at least once by the group, as long as nothing is committed before it has been dealt with. By themselves,
//! members commit what earlier polls handed out when their owner polls again.

mod assignor;
mod config;
mod coordinator;
mod handle;
mod membership;
#[cfg(test)]
#[path = "model_test.rs"]
mod model;
mod requests;
mod task;

pub use assignor::Assignor;
pub use config::{
    Assignment, Change, CommitError, GroupConfig, GroupConfigError, MemberError, Offsets, Place, Polled,
};
pub use handle::Member;
