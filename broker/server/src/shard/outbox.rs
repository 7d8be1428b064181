//! The channels from the shards to the replica fetchers and to the AlterPartition task.
//!
//! They are unbounded, so a shard never waits for those tasks. A shard sends at most one message for each
//! change of a partition.

use super::replica::messages::Want;
use model::PartitionKey;
use replica::Proposal;
use tokio::sync::mpsc;

/// Where shards say what is to be fetched. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Wants {
    /// Bound: see [`super::fetcher`].
    wants: mpsc::UnboundedSender<Want>,
}

/// The other end, until the fetchers begin.
pub struct Wanting {
    pub wants: mpsc::UnboundedReceiver<Want>,
}

impl Wants {
    /// Both ends.
    pub fn new() -> (Wants, Wanting) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Wants { wants: sender }, Wanting { wants: receiver })
    }

    /// Has a partition fetched, or no more.
    pub fn want(&self, want: Want) {
        // Nobody fetches any more when the broker stops.
        let _ = self.wants.send(want);
    }
}

/// Where shards tell their proposals. Cheap to clone. Bound: each partition has one at a time.
#[derive(Clone, Debug)]
pub struct Proposals {
    proposals: mpsc::UnboundedSender<(PartitionKey, Proposal)>,
}

/// The other end, until the task begins.
pub struct Proposed {
    pub proposals: mpsc::UnboundedReceiver<(PartitionKey, Proposal)>,
}

impl Proposals {
    /// Both ends.
    pub fn new() -> (Proposals, Proposed) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Proposals { proposals: sender }, Proposed { proposals: receiver })
    }

    /// Has the controller asked.
    pub fn propose(&self, partition: PartitionKey, proposal: Proposal) {
        // Nobody asks any more when the broker stops.
        let _ = self.proposals.send((partition, proposal));
    }
}
