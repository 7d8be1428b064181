//! The replicas and the leaders of all partitions, from a node's metadata files.

use super::replica_dirs::image;
use crate::checkers::Metadata;
use controller::{ClusterImage, Partition};
use model::{BrokerId, Offset};

/// The metadata at the end of a node's log.
pub struct Assignments(ClusterImage);

impl Assignments {
    /// `None` if the files cannot be replayed.
    pub fn of(metadata: &Metadata) -> Option<Assignments> {
        image(metadata).map(Assignments)
    }

    /// The end offset of the metadata.
    pub fn end(&self) -> Offset {
        self.0.end()
    }

    /// Describes a move of the balancer that is in progress.
    pub fn running_move(&self) -> Option<String> {
        self.0.balancer_state().running.first().map(|running| format!("the move {running} is still running"))
    }

    /// Describes a partition whose replicas or directories have changed since `earlier`.
    pub fn difference(&self, earlier: &Assignments) -> Option<String> {
        self.0.changes_since(&earlier.0).partitions.into_iter().find_map(|change| {
            let (old, new) = (change.before?, change.after?);
            let has_moved = (&old.replicas, &old.directories) != (&new.replicas, &new.directories);
            has_moved
                .then(|| format!("{}-{} still moves, to {:?}", change.topic, change.key.index, new.replicas))
        })
    }

    /// Describes a partition that `broker` leads although its ISR has another member.
    pub fn needless_leadership(&self, broker: BrokerId) -> Option<String> {
        let has_successor = |it: &Partition| it.leader == Some(broker) && it.isr.len() > 1;
        self.0.topics().find_map(|topic| {
            let (index, _) = topic.partitions.iter().find(|(_, partition)| has_successor(partition))?;
            Some(format!("broker {broker} is in maintenance and leads {}-{index}", topic.name))
        })
    }
}
