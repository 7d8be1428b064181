//! The channels from the shards to the replica fetchers and to the AlterPartition task.
//!
//! They are unbounded, so a shard never waits for those tasks. A shard sends at most one message for each
//! change of a partition.

use crate::messages::replica::FetchAssignment;
use model::PartitionKey;
use replica::Proposal;
use tokio::sync::mpsc;

/// Sender through which shards assign partitions to fetchers. Cheap to clone.
#[derive(Clone, Debug)]
pub struct AssignmentSender {
    /// Size limit: one message for each followed partition.
    assignments: mpsc::UnboundedSender<FetchAssignment>,
}

/// Receiver of assignments, held until the manager starts.
pub struct AssignmentReceiver {
    pub assignments: mpsc::UnboundedReceiver<FetchAssignment>,
}

impl AssignmentSender {
    /// Creates the channel.
    pub fn new() -> (AssignmentSender, AssignmentReceiver) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (AssignmentSender { assignments: sender }, AssignmentReceiver { assignments: receiver })
    }

    /// Starts, moves or stops the fetching of a partition.
    pub fn assign(&self, assignment: FetchAssignment) {
        // The receiver is closed only when the broker stops.
        let _ = self.assignments.send(assignment);
    }
}

/// Sender through which shards submit proposals. Cheap to clone. Size limit: one pending proposal for each
/// partition.
#[derive(Clone, Debug)]
pub struct ProposalSender {
    proposals: mpsc::UnboundedSender<(PartitionKey, Proposal)>,
}

/// Receiver of proposals, held until the task starts.
pub struct ProposalReceiver {
    pub proposals: mpsc::UnboundedReceiver<(PartitionKey, Proposal)>,
}

impl ProposalSender {
    /// Creates the channel.
    pub fn new() -> (ProposalSender, ProposalReceiver) {
        let (sender, receiver) = mpsc::unbounded_channel();
        (ProposalSender { proposals: sender }, ProposalReceiver { proposals: receiver })
    }

    /// Queues a proposal for the controller.
    pub(crate) fn propose(&self, partition: PartitionKey, proposal: Proposal) {
        // The receiver is closed only when the broker stops.
        let _ = self.proposals.send((partition, proposal));
    }
}
