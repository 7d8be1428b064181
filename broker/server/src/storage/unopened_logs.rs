//! The replicas that are assigned to this broker and have no open log.
//!
//! The shards keep the set, so that probes and metrics need not wait for a shard whose disk hangs.

use controller::ClusterImage;
use model::{BrokerId, PartitionKey};
use std::collections::BTreeSet;
use std::sync::Arc;
use sync::Locked;

/// The set of those replicas. Cheap to clone. Size limit: the broker's replicas.
#[derive(Clone)]
pub struct UnopenedLogs(Arc<Locked<BTreeSet<PartitionKey>>>);

/// The number of replicas without an open log, by role.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct UnopenedCounts {
    pub leaders: usize,
    pub followers: usize,
}

impl Default for UnopenedLogs {
    fn default() -> UnopenedLogs {
        UnopenedLogs(Arc::new(Locked::new(BTreeSet::new())))
    }
}

impl UnopenedLogs {
    pub fn insert(&self, key: PartitionKey) {
        self.0.with(|keys| keys.insert(key));
    }

    pub fn remove(&self, key: PartitionKey) {
        self.0.with(|keys| keys.remove(&key));
    }

    pub fn is_empty(&self) -> bool {
        self.0.with(|keys| keys.is_empty())
    }

    /// Counts the replicas that `image` has. The shards open a new partition before it is published.
    pub fn count(&self, image: &ClusterImage, me: BrokerId) -> UnopenedCounts {
        let keys: Vec<PartitionKey> = self.0.with(|keys| keys.iter().copied().collect());
        let mut counts = UnopenedCounts::default();
        for partition in keys.into_iter().filter_map(|key| image.partition(key)) {
            *if partition.leader == Some(me) { &mut counts.leaders } else { &mut counts.followers } += 1;
        }
        counts
    }
}
