//! Checks which voter is at an address: before the leader stores the address, and when a node cannot reach a
//! voter at the address that it knows.
//!
//! The check is a pre-vote for an empty log, addressed to the voter. The receiver rejects it unless the
//! cluster ID, the node ID and the directory ID are its own, and a pre-vote grants nothing. The quorum's
//! safety does not depend on an address, because every real vote is checked in the same way.

use super::QuorumMembers;
use crate::node_client::{NodeClient, NodeClientError};
use crate::wire::{self, InvalidResponse};
use model::config::Endpoint;
use model::time::Duration;
use model::{BrokerId, Instant, LeaderEpoch, Offset};
use protocol::ErrorCode;
use raft::{EpochEnd, Failure, ReplicaKey, Vote};
use runtime::Runtime;
use std::collections::BTreeMap;

/// Time for which all requests to a voter must have failed before a search for it.
const SEARCH_AFTER: Duration = Duration::from_secs(1);
/// Pause between the timeout of one search and the next search.
const SEARCH_BACKOFF: Duration = Duration::from_secs(1);
/// Interval between warnings about one address of a voter.
const WARNING_INTERVAL: Duration = Duration::from_secs(30);

/// Why a voter is not known to be at an address.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum AddressError {
    #[error("the connection was refused")]
    Refused,
    #[error("there was no response")]
    TimedOut,
    #[error("the name lookup, the connection or the login failed")]
    Lost,
    #[error("the node there belongs to another cluster")]
    OtherCluster,
    #[error("the node there has another node ID or directory ID")]
    OtherNode,
    #[error("the listener there does not serve the metadata quorum")]
    OtherListener,
    #[error("{0}")]
    Invalid(InvalidResponse),
}

/// The parameters of the checks for one voter.
#[derive(Clone)]
pub(crate) struct AddressCheck<R> {
    pub rt: R,
    pub members: QuorumMembers,
    pub voter: ReplicaKey,
    /// This node's epoch. Kafka rejects an older epoch before it compares the voter's IDs.
    pub epoch: LeaderEpoch,
    pub timeout: Duration,
}

/// The result of a search for a voter.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct FoundVoter {
    pub id: BrokerId,
    /// The address that the voter set or the leader gives.
    pub given: Endpoint,
    /// The address at which the voter has responded.
    pub at: Endpoint,
}

impl<R: Runtime> AddressCheck<R> {
    /// Checks that the voter responds at `address`.
    pub async fn run(self, address: Endpoint) -> Result<(), AddressError> {
        let AddressCheck { rt, members, voter, epoch, timeout } = self;
        let (local, to) = (&members.local, members.controllers.load().listener_at(&address));
        let client_id = format!("quorum-{}-address", local.me.id);
        let mut link = NodeClient::for_controller(rt, &members.security, to, client_id);
        let last = EpochEnd { epoch: LeaderEpoch(0), end: Offset::ZERO };
        let vote = Vote { epoch, candidate: local.me, last, pre_vote: true };
        let make = |version| wire::vote::request(local, voter, version, &vote);
        let called = link.call(wire::vote::VERSIONS, link.deadline(timeout), make).await;
        let (_, response) = called.map_err(|error| match error {
            NodeClientError::Failed(Failure::Refused) => AddressError::Refused,
            NodeClientError::Failed(Failure::TimedOut | Failure::Mute) => AddressError::TimedOut,
            NodeClientError::Failed(Failure::Lost) => AddressError::Lost,
            NodeClientError::UnsupportedVersion => AddressError::OtherListener,
        })?;
        wire::vote::read_response(response).map(drop).map_err(|invalid| match invalid {
            InvalidResponse::Rejected(ErrorCode::InconsistentClusterId) => AddressError::OtherCluster,
            InvalidResponse::Rejected(ErrorCode::InvalidVoterKey) => AddressError::OtherNode,
            invalid => AddressError::Invalid(invalid),
        })
    }

    /// Checks all possible addresses of the voter concurrently, and returns the first one that works.
    pub async fn search(self) -> Option<FoundVoter> {
        let id = self.voter.id;
        let (given, addresses) = self.members.controllers.load().possible_addresses(id)?;
        let check = |at: Endpoint| (self.rt.spawn("address", self.clone().run(at.clone())), at);
        let checks: Vec<_> = addresses.into_iter().map(check).collect();
        for (check, at) in checks {
            if check.await.is_ok_and(|outcome| outcome.is_ok()) {
                return Some(FoundVoter { id, given, at });
            }
        }
        None
    }
}

/// Decides when the failed requests on one connection start a search.
#[derive(Debug, Default)]
pub(crate) struct SearchSchedule {
    /// The earliest time of the next search. `None` unless the last request failed.
    due: Option<Instant>,
}

impl SearchSchedule {
    pub fn record_response(&mut self) {
        self.due = None;
    }

    /// Records the failure of a request. Returns whether to start a search, which takes up to `timeout`.
    pub fn record_failure(&mut self, sent_at: Instant, now: Instant, timeout: Duration) -> bool {
        let is_due = now >= *self.due.get_or_insert(sent_at + SEARCH_AFTER);
        if is_due {
            self.due = Some(now + timeout + SEARCH_BACKOFF);
        }
        is_due
    }
}

/// Rate limiter for the warning that an address is not stored. A voter repeats its request until it succeeds.
#[derive(Debug, Default)]
pub(crate) struct AddressWarnings {
    /// The last address of each node, and the time of its warning. Size limit: the controllers.
    last: BTreeMap<BrokerId, (Endpoint, Instant)>,
}

impl AddressWarnings {
    /// Whether to log a warning if the check that starts now fails.
    pub(crate) fn is_due(&mut self, id: BrokerId, address: &Endpoint, now: Instant) -> bool {
        self.last.retain(|_, (_, at)| now < *at + WARNING_INTERVAL);
        let is_due = self.last.get(&id).is_none_or(|(last, _)| last != address);
        if is_due {
            self.last.insert(id, (address.clone(), now));
        }
        is_due
    }
}

#[cfg(test)]
#[path = "voter_addresses_test.rs"]
mod tests;
