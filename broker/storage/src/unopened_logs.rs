//! The replicas that are assigned to this broker and have no open log.
//!
//! The shards keep the set, so that probes and metrics need not wait for a shard whose disk hangs.

use model::PartitionKey;
use std::collections::BTreeSet;
use std::sync::Arc;
use sync::Locked;

/// The set of those replicas. Cheap to clone. Size limit: the broker's replicas.
#[derive(Clone)]
pub struct UnopenedLogs(Arc<Locked<BTreeSet<PartitionKey>>>);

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

    pub fn keys(&self) -> Vec<PartitionKey> {
        self.0.with(|keys| keys.iter().copied().collect())
    }
}
