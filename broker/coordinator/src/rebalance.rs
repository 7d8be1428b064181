//! Reports of why groups rebalance. They are for operators, and no decision depends on them.

use crate::Client;

/// The start of a rebalance, or the removal of a member that delayed one.
#[derive(Clone, Debug, PartialEq)]
pub struct Rebalance {
    /// The group ID.
    pub group: String,
    /// The generation or group epoch that the rebalance ends.
    pub generation: i32,
    /// What the member did, or what happened to the group.
    pub cause: RebalanceCause,
    /// The ID and the client of the member that caused it.
    pub member: Option<(String, Client)>,
}

/// Why a group rebalances.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RebalanceCause {
    /// The member joined.
    Joined,
    /// The member left.
    Left,
    /// An administrator removed the static member.
    Removed,
    /// The member joined again with another subscription or other assignors.
    MetadataChanged,
    /// The group's leader joined again to compute a new assignment.
    LeaderRejoined,
    /// A new process took over the static member's instance ID.
    Replaced,
    /// The member sent no heartbeat within its session timeout.
    SessionTimeout,
    /// The member did not rejoin, or did not revoke its partitions, within the rebalance timeout.
    RebalanceTimeout,
    /// The member sent no SyncGroup within the rebalance timeout.
    SyncTimeout,
    /// The coordinator could not store the assignment.
    AssignmentRejected,
    /// The group has more members than `group.max.size`.
    TooLarge,
    /// A subscribed topic was created or deleted, or has more partitions.
    TopicsChanged,
}
