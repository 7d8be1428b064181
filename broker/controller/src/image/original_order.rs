//! The order that a partition's replicas had before its reassignment, which a cancellation restores.
//!
//! A reassignment lists the target replicas first, so its record loses that order, and with it the preferred
//! leader. The image therefore keeps the order from the partition's previous state. A snapshot stores it as
//! an additional PartitionRecord before the current one. Kafka and 0.2.0 replay both and keep the second.

use super::ClusterImage;
use super::topic::Partition;
use model::{BrokerId, PartitionKey};

impl ClusterImage {
    /// Updates the stored order for a change from `before` to `after`.
    pub(super) fn track_original_order(
        &mut self,
        key: PartitionKey,
        before: Option<&Partition>,
        after: Option<&Partition>,
    ) {
        let stored = before.filter(|it| it.is_moving()).and_then(|_| self.original_orders.remove(&key));
        let (Some(before), Some(after)) = (before, after.filter(|it| it.is_moving())) else { return };
        let earlier = stored.unwrap_or_else(|| before.original_replicas().collect());
        let mut order: Vec<BrokerId> = after.original_replicas().collect();
        order.sort_by_key(|id| position(&earlier, *id));
        if !order.iter().copied().eq(after.original_replicas()) {
            self.original_orders.insert(key, order);
        }
    }

    /// The partition with its original replicas first and in their original order. `None` if they have that
    /// order already.
    pub(crate) fn in_original_order(&self, key: PartitionKey) -> Option<Partition> {
        let (order, partition) = (self.original_orders.get(&key)?, self.partition(key)?);
        let mut all: Vec<_> =
            partition.replicas.iter().copied().zip(partition.directories.iter().copied()).collect();
        all.sort_by_key(|(id, _)| position(order, *id));
        let (replicas, directories) = all.into_iter().unzip();
        Some(Partition { replicas, directories, ..Partition::clone(partition) })
    }
}

/// The index of `id` in `order`. A broker that is not listed sorts last.
fn position(order: &[BrokerId], id: BrokerId) -> usize {
    order.iter().position(|it| *it == id).unwrap_or(order.len())
}
