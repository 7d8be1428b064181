//! What a node's disk says about the voters of a dynamic quorum (KIP-853).

use model::{BrokerId, LeaderEpoch, Offset, Uuid};
use std::collections::{BTreeMap, BTreeSet};

/// A node ID and a directory ID. A node with a replaced disk is another replica.
pub type Replica = (BrokerId, Uuid);
/// A voter set.
pub type Voters = BTreeSet<Replica>;

/// The contents of a node's disk, just after the node has changed its metadata log or has been elected.
#[derive(Clone, Debug, Default)]
pub struct VoterFiles {
    pub directory: Option<Uuid>,
    /// The epoch and the candidate in `quorum-state`.
    pub vote: Option<(LeaderEpoch, BrokerId)>,
    /// The end offset and the voters of the latest snapshot. The initial voters are in one that ends at 0.
    pub snapshot: Option<(Offset, Voters)>,
    /// The voter sets that follow the snapshot, by offset.
    pub log: BTreeMap<Offset, Voters>,
}

impl VoterFiles {
    /// The set that the node must use.
    pub fn latest(&self) -> Option<&Voters> {
        self.log.values().next_back().or(self.snapshot.as_ref().map(|(_, voters)| voters))
    }

    /// The last set before an offset.
    pub fn below(&self, offset: Offset) -> Option<&Voters> {
        let in_log = self.log.range(..offset).next_back().map(|(_, voters)| voters);
        in_log.or(self.snapshot.as_ref().map(|(_, voters)| voters))
    }

    /// Whether a leader with these files may commit the records below `end` when `replicas` have them: they
    /// are a majority of the set at `end`, or of a later one.
    pub fn may_commit(&self, end: Offset, replicas: &BTreeSet<Replica>) -> bool {
        let later = self.log.range(end..).map(|(_, voters)| voters);
        self.below(end).into_iter().chain(later).any(|voters| is_majority(replicas, voters))
    }
}

/// Whether `replicas` include more than half of `voters`.
pub(crate) fn is_majority(replicas: &BTreeSet<Replica>, voters: &Voters) -> bool {
    2 * voters.intersection(replicas).count() > voters.len()
}

/// Formats replicas as `1/DIRECTORY_ID, …`.
pub fn list(replicas: &BTreeSet<Replica>) -> String {
    let each: Vec<String> = replicas.iter().map(|(id, directory)| format!("{id}/{directory}")).collect();
    format!("[{}]", each.join(", "))
}
