//! The prospective role: the replica requests pre-votes without increasing its epoch (KIP-996), so that a
//! replica returning from a network partition does not disrupt the leader.

use crate::request_tracker::RequestTracker;
use crate::voters::ReplicaKey;
use model::{BrokerId, Instant};
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct Prospective {
    /// This replica's earlier vote in this epoch.
    pub(crate) voted: Option<ReplicaKey>,
    /// The leader that this replica followed in this epoch.
    pub(crate) leader: Option<BrokerId>,
    pub(crate) granted: BTreeSet<BrokerId>,
    pub(crate) rejected: BTreeSet<BrokerId>,
    pub(crate) vote_requests: RequestTracker,
    pub(crate) deadline: Instant,
    /// Number of consecutive lost elections.
    pub(crate) elections_lost: u32,
}
