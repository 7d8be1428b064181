//! The roles of a replica. Each has a file with its own state. [`crate::Quorum`] implements the transitions.

mod candidate;
mod follower;
mod leader;
mod prospective;
mod resigned;
mod unattached;

pub(crate) use candidate::Candidate;
pub(crate) use follower::{FetchState, Follower, SnapshotDownload};
pub(crate) use leader::{DelayedFetch, Leader};
pub(crate) use prospective::Prospective;
pub(crate) use resigned::Resigned;
pub(crate) use unattached::Unattached;

pub use leader::Progress;

use crate::request_tracker::RequestTracker;
use crate::voters::ReplicaKey;
use model::{BrokerId, Instant};
use std::fmt;

/// A role with its state.
#[derive(Clone, Debug)]
pub(crate) enum Role {
    Unattached(Unattached),
    Follower(Follower),
    Prospective(Prospective),
    Candidate(Candidate),
    Leader(Leader),
    Resigned(Resigned),
}

/// A role without its state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RoleName {
    /// Knows the epoch but follows no leader. May have voted.
    Unattached,
    /// Follows the epoch's leader.
    Follower,
    /// Requests pre-votes to learn whether it could win an election (KIP-996).
    Prospective,
    /// Has started an election in this epoch and is waiting for votes.
    Candidate,
    /// Leads the epoch.
    Leader,
    /// Has resigned as leader, and neither leads nor votes again in this epoch.
    Resigned,
}

impl Role {
    pub(crate) fn name(&self) -> RoleName {
        match self {
            Role::Unattached(_) => RoleName::Unattached,
            Role::Follower(_) => RoleName::Follower,
            Role::Prospective(_) => RoleName::Prospective,
            Role::Candidate(_) => RoleName::Candidate,
            Role::Leader(_) => RoleName::Leader,
            Role::Resigned(_) => RoleName::Resigned,
        }
    }

    /// The vote that `me` has cast in the current epoch.
    pub(crate) fn voted(&self, me: ReplicaKey) -> Option<ReplicaKey> {
        match self {
            Role::Unattached(role) => role.voted,
            Role::Follower(role) => role.voted,
            Role::Prospective(role) => role.voted,
            Role::Candidate(_) | Role::Leader(_) | Role::Resigned(_) => Some(me),
        }
    }

    /// The current or former leader of this epoch that `me` must persist.
    pub(crate) fn elected(&self, me: ReplicaKey) -> Option<BrokerId> {
        match self {
            Role::Unattached(_) | Role::Candidate(_) => None,
            Role::Follower(role) => Some(role.leader),
            Role::Prospective(role) => role.leader,
            Role::Leader(_) | Role::Resigned(_) => Some(me.id),
        }
    }

    /// When the role times out.
    pub(crate) fn deadline(&self) -> Option<Instant> {
        match self {
            Role::Unattached(role) => role.deadline,
            Role::Follower(role) => Some(role.deadline),
            Role::Prospective(role) => Some(role.deadline),
            Role::Candidate(role) => Some(role.deadline),
            Role::Leader(role) => role.check_quorum,
            Role::Resigned(role) => role.deadline,
        }
    }

    /// The tracker for the request that this role sends to several peers.
    pub(crate) fn requests(&self) -> Option<&RequestTracker> {
        match self {
            Role::Unattached(role) => Some(&role.discovery),
            Role::Prospective(role) => Some(&role.vote_requests),
            Role::Candidate(role) => Some(&role.vote_requests),
            Role::Leader(role) => Some(&role.begin_epoch_requests),
            Role::Resigned(role) => Some(&role.end_epoch_requests),
            Role::Follower(_) => None,
        }
    }

    /// Mutable access to the role's request tracker.
    pub(crate) fn requests_mut(&mut self) -> Option<&mut RequestTracker> {
        match self {
            Role::Unattached(role) => Some(&mut role.discovery),
            Role::Prospective(role) => Some(&mut role.vote_requests),
            Role::Candidate(role) => Some(&mut role.vote_requests),
            Role::Leader(role) => Some(&mut role.begin_epoch_requests),
            Role::Resigned(role) => Some(&mut role.end_epoch_requests),
            Role::Follower(_) => None,
        }
    }
}

impl fmt::Display for RoleName {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            RoleName::Unattached => "unattached",
            RoleName::Follower => "follower",
            RoleName::Prospective => "prospective",
            RoleName::Candidate => "candidate",
            RoleName::Leader => "leader",
            RoleName::Resigned => "resigned",
        })
    }
}
