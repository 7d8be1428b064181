//! Shortcuts for the scripted tests of a cluster.

use super::cluster::Cluster;
use model::BrokerId;
use raft::{Quorum, Timeouts};

impl Cluster {
    /// A cluster of `voters` voters and one observer. If `formatted`, each voter starts with the
    /// `quorum-state` file that marks it as new.
    pub(crate) fn new(voters: usize, formatted: bool) -> Cluster {
        Cluster::with(voters, voters + 1, formatted, None, Timeouts::DEFAULT).unwrap()
    }

    /// The durable end of `voter`'s log, as far as `leader` knows.
    pub(crate) fn known_end(&self, leader: usize, voter: usize) -> usize {
        let voters = self.replicas[leader].quorum.as_ref().and_then(Quorum::voters);
        let progress = voters.and_then(|voters| voters.get(&BrokerId(voter as i32)));
        progress.map_or(0, |progress| progress.end.0.0 as usize)
    }
}
