//! The voter set. A voter is a node together with its metadata directory (KIP-853), because a node that
//! returns with an empty disk must not vote twice in an epoch.

use model::{BrokerId, DirectoryId};
use std::collections::BTreeSet;
use std::fmt;

/// A node and the incarnation of its metadata directory.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct ReplicaKey {
    /// The node ID.
    pub id: BrokerId,
    /// The directory ID, or `None` if voters are configured by node ID alone (`kraft.version` 0).
    pub directory: Option<DirectoryId>,
}

impl ReplicaKey {
    /// Whether a vote recorded for `self` is a vote for `replica`. A vote without a directory ID matches by
    /// node ID.
    pub fn is_vote_for(&self, replica: ReplicaKey) -> bool {
        self.id == replica.id && (self.directory.is_none() || self.directory == replica.directory)
    }
}

impl fmt::Display for ReplicaKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.id.fmt(f)
    }
}

/// The set of voters. The default is empty, for a node that has yet to read the voters from the log.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Voters {
    members: BTreeSet<ReplicaKey>,
}

impl Voters {
    /// Creates a voter set. Panics if it is empty or has a duplicate node ID.
    pub fn new(members: impl IntoIterator<Item = ReplicaKey>) -> Voters {
        let members: BTreeSet<ReplicaKey> = members.into_iter().collect();
        let ids: BTreeSet<BrokerId> = members.iter().map(|member| member.id).collect();
        assert!(!members.is_empty(), "a quorum without voters");
        assert_eq!(ids.len(), members.len(), "two voters with the same id: {members:?}");
        Voters { members }
    }

    /// The voters, sorted by ID.
    pub fn iter(&self) -> impl Iterator<Item = ReplicaKey> + '_ {
        self.members.iter().copied()
    }

    /// Whether `replica` is a voter. If the set has directory IDs, the directory must match too.
    pub fn contains(&self, replica: ReplicaKey) -> bool {
        self.iter().any(|voter| voter.is_vote_for(replica))
    }

    /// Whether `replica` is the only voter.
    pub fn is_only(&self, replica: ReplicaKey) -> bool {
        self.members.len() == 1 && self.contains(replica)
    }

    /// Number of voters.
    #[allow(clippy::len_without_is_empty)]
    pub fn len(&self) -> usize {
        self.members.len()
    }

    /// Number of voters that form a majority.
    pub fn majority(&self) -> usize {
        self.members.len() / 2 + 1
    }
}
