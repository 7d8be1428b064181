//! The classic rebalance protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup.

pub(crate) mod group;
pub(crate) mod join;
pub(crate) mod leave;
pub(crate) mod members;
mod rebalance_report;
mod revocation;
pub(crate) mod subscription;
pub(crate) mod sync;
