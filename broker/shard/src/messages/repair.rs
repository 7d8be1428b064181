//! The messages of the repair of segments, and their results.

use log::Replicas;
use model::{Instant, Offset, PartitionKey};
use std::pin::Pin;
use tokio::sync::oneshot;

/// A log under repair, as its shard lists it.
pub struct PendingRepair {
    pub partition: PartitionKey,
    /// The segments whose inspection and whose copy have been due longest.
    pub due: [Option<Offset>; 2],
    /// If this replica leads and its repair takes long: an offset that it cannot serve.
    pub unserved: Option<Offset>,
    /// When a read has last failed.
    pub reported_at: Instant,
}

/// An open log that is known to be corrupt.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RepairStatus {
    pub obstacle: Option<Obstacle>,
}

/// Why a repair has to wait.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Obstacle {
    NoSpace,
    NoCopy,
    OnlyReplica,
    /// Reads keep failing with an error that is no sign of damage.
    NoAccess,
}

/// What the metadata says about the partition.
#[derive(Clone, Copy, Debug, Default)]
pub struct Membership {
    pub has_others: bool,
    /// Whether this replica is in the ISR, and whether all are.
    pub is_in_sync: bool,
    pub are_all_in_sync: bool,
    pub are_all_running: bool,
    /// Whether a replica has denied this broker a consumer's fetch.
    pub is_denied: bool,
}

/// A request to begin the next step for one segment.
pub struct BeginStep {
    pub partition: PartitionKey,
    pub base: Offset,
    /// The kind of step for which the sender has room.
    pub is_copy: bool,
    pub membership: Membership,
    pub replicas: Box<dyn Replicas>,
    /// Channel for the step. It is dropped if the step cannot begin now.
    pub reply: oneshot::Sender<StepWork>,
}

/// A step, which runs in the task that awaits it. It returns the fetched bytes if it has repaired the
/// segment.
pub type StepWork = Pin<Box<dyn Future<Output = Option<u64>> + Send>>;

/// Whether any of the replicas serves `offset`.
pub async fn is_served(replicas: &mut dyn Replicas, offset: Offset) -> bool {
    for replica in 0..replicas.count() {
        if !replicas.fetch(replica, offset).await.is_empty() {
            return true;
        }
    }
    false
}
