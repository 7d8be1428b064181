//! The channels from the shards to the replica fetchers and to the AlterPartition task.
//!
//! They are unbounded, so a shard never waits for those tasks. A shard sends at most one message for each
//! change of a partition.

use super::replica::messages::Want;
use model::PartitionKey;
use replica::Proposal;
use tokio::sync::mpsc;

/// Sender through which shards assign partitions to fetchers. Cheap to clone.
#[derive(Clone, Debug)]
pub struct Wants {
    /// Bound: see [`super::fetcher`].
    wants: mpsc::UnboundedSender<Want>,
}

/// Receiver of assignments, held until the manager starts.
pub struct Wanting {
    pub wants: mpsc::UnboundedReceiver<Want>,
}

impl Wants {
    /// Creates the channel.
    pub fn new() -> (Wants, Wanting) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Wants { wants: sender }, Wanting { wants: receiver })
    }

    /// Starts, moves or stops the fetching of a partition.
    pub fn want(&self, want: Want) {
        // The receiver is closed only when the broker stops.
        let _ = self.wants.send(want);
    }
}

/// Sender through which shards submit proposals. Cheap to clone. Bound: one pending proposal for each
/// partition.
#[derive(Clone, Debug)]
pub struct Proposals {
    proposals: mpsc::UnboundedSender<(PartitionKey, Proposal)>,
}

/// Receiver of proposals, held until the task starts.
pub struct Proposed {
    pub proposals: mpsc::UnboundedReceiver<(PartitionKey, Proposal)>,
}

impl Proposals {
    /// Creates the channel.
    pub fn new() -> (Proposals, Proposed) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (Proposals { proposals: sender }, Proposed { proposals: receiver })
    }

    /// Queues a proposal for the controller.
    pub fn propose(&self, partition: PartitionKey, proposal: Proposal) {
        // The receiver is closed only when the broker stops.
        let _ = self.proposals.send((partition, proposal));
    }
}
