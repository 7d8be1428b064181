//! The candidate role: the replica has started an election and persisted its vote for itself.

use crate::request_tracker::RequestTracker;
use model::{BrokerId, Instant};
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    /// The voters that granted their vote, including this replica.
    pub(crate) granted: BTreeSet<BrokerId>,
    pub(crate) rejected: BTreeSet<BrokerId>,
    pub(crate) vote_requests: RequestTracker,
    pub(crate) deadline: Instant,
    /// Number of consecutive elections lost before this one.
    pub(crate) elections_lost: u32,
}
