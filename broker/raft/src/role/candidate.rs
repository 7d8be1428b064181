//! The candidate role: the replica has started an election and persisted its vote for itself.

use crate::canvass::Canvass;
use model::{BrokerId, Instant};
use std::collections::BTreeSet;

#[derive(Clone, Debug)]
pub(crate) struct Candidate {
    /// The voters that granted their vote, including this replica.
    pub(crate) granted: BTreeSet<BrokerId>,
    pub(crate) rejected: BTreeSet<BrokerId>,
    pub(crate) canvass: Canvass,
    pub(crate) deadline: Instant,
    /// Number of consecutive elections lost before this one.
    pub(crate) lost: u32,
}
