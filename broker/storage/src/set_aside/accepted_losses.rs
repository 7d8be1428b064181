//! The unclean elections that have accepted a loss of committed records. The KRaft driver finds them.

use model::config::TopicConfig;
use model::{BrokerId, LeaderEpoch, PartitionKey, TopicId};
use std::collections::BTreeMap;
use std::sync::Arc;
use sync::Locked;

/// Cheap to clone.
#[derive(Clone)]
pub struct AcceptedLosses {
    me: BrokerId,
    /// The leader epoch of the latest such election. Size limit: the partitions of the cluster.
    epochs: Arc<Locked<BTreeMap<PartitionKey, LeaderEpoch>>>,
}

impl AcceptedLosses {
    pub fn new(me: BrokerId) -> AcceptedLosses {
        AcceptedLosses { me, epochs: Arc::new(Locked::new(BTreeMap::new())) }
    }

    /// Records an election of a partition, if this broker is among the `replicas` that it had before.
    pub fn insert(&self, key: PartitionKey, replicas: &[BrokerId], epoch: LeaderEpoch) {
        if replicas.contains(&self.me) {
            self.epochs.with(|epochs| epochs.insert(key, epoch));
        }
    }

    /// Drops the elections of deleted topics.
    pub fn forget_deleted(&self, exists: impl Fn(TopicId) -> bool) {
        self.epochs.with(|epochs| epochs.retain(|key, _| exists(key.topic)));
    }

    /// Whether the loss of records that were written up to `epoch` is accepted.
    pub fn covers(&self, key: PartitionKey, config: &TopicConfig, epoch: LeaderEpoch) -> bool {
        config.unclean_leader_election || self.epochs.with(|epochs| epochs.get(&key) > Some(&epoch))
    }
}
