//! Whether a broker has caught up since it became active, for `/caught-up`.
//!
//! Only the replicas that were out of sync at the first query count, each until it joins its ISR. A replica
//! that leaves the ISR later does not count again: one slow leader would take all of its followers out of
//! service.

use controller::{ClusterImage, Partition};
use model::{BrokerId, PartitionKey};

/// The replicas of one broker that have not been in their ISR since it became active.
#[derive(Default)]
pub struct CatchUp {
    /// `None` until the first query while the broker is active.
    behind: Option<Vec<PartitionKey>>,
}

impl CatchUp {
    /// Starts over, because the broker is not active.
    pub fn reset(&mut self) {
        self.behind = None;
    }

    /// How many replicas of the broker `me` are catching up. A partition without a leader does not count
    /// while it has none, because the broker cannot fetch it, and its leader may be waiting to be started.
    pub fn remaining(&mut self, image: &ClusterImage, me: BrokerId) -> usize {
        let behind = self.behind.get_or_insert_with(|| {
            let keys =
                image.topics().flat_map(|topic| topic.partitions.keys().map(|index| topic.key(*index)));
            keys.collect()
        });
        behind.retain(|key| image.partition(*key).is_some_and(|partition| is_behind(partition, me)));
        behind.shrink_to_fit();
        behind.iter().filter_map(|key| image.partition(*key)?.leader).count()
    }
}

/// A replica that a reassignment is adding does not count, because the partition has its replicas without it.
fn is_behind(partition: &Partition, me: BrokerId) -> bool {
    partition.is_replica(me) && !partition.isr.contains(&me) && !partition.adding.contains(&me)
}

#[cfg(test)]
#[path = "catch_up_test.rs"]
mod tests;
