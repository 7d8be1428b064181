//! Plans the moves that repair, drain and balance a cluster. It performs no I/O.
//! The controller's balancer, the command line and the console all use it.
//!
//! ```text
//! metadata + DescribeLogDirs ─▶ Cluster ─plan─▶ Plan: all moves, in order ─next_moves─▶ the few to start now
//! ```
//!
//! A plan depends only on the cluster's present state. The balancer therefore plans again after each few
//! moves, and a new controller needs nothing from its predecessor.

#![allow(missing_docs, reason = "only crates of this workspace use it")]

mod band;
mod cluster;
mod disk_state;
mod disks;
mod factors;
#[cfg(test)]
#[path = "fixture_test.rs"]
mod fixture;
mod layout;
mod leaders;
mod maintenance;
mod pace;
mod plan;
mod replace;
mod resize;
mod running;
mod settings;
mod spread;
mod state;
mod topic_counts;

pub use band::deviation;
pub use cluster::{
    Broker, Cluster, Directory, DirectoryState, DiskSize, Intent, Partition, Presence, Replica, Role,
    StoredLog, copy_headroom, has_future_name,
};
pub use disk_state::DiskState;
pub use factors::{DEFAULT_FACTOR_MAX, factor_settings, growing_topics, growth_settings};
pub use maintenance::{MinIsrViolation, min_isr_violations};
pub use pace::{Pace, next_moves};
pub use plan::{Action, Blocked, Cause, Goal, Load, Move, Notice, Plan, Reason, Scope, plan};
pub use resize::{Host, Resizer};
pub use running::{RunningMove, obsolete_moves};
pub use settings::{ENABLE, EXCLUDE, PREFIX, Settings, is_excluded};
pub use state::{DECOMMISSIONED, MAINTENANCE, NO_BALANCER, RUN_ONCE, RUNNING_MOVES, State, broker_ids};
