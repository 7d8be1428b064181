//! The unclean elections that have accepted a loss of committed records.
//!
//! The metadata marks every election outside the ISR and the ELR as unclean, also one that follows a
//! comparison of the logs and is meant to lose nothing. But the controller passes over an offline replica
//! that may be complete only at an operator's request, or if the topic allows it.
//!
//! An image does not show past elections. The broker knows those whose records it has replayed, so it misses
//! the ones that a snapshot covers.

use controller::{ClusterImage, LeaderRecovery, Partition};
use model::config::TopicConfig;
use model::{BrokerId, LeaderEpoch, PartitionKey};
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

    /// Records the elections between two consecutive images.
    pub fn record(&self, before: &ClusterImage, after: &ClusterImage) {
        let changes = after.changes_since(before);
        self.epochs.with(|epochs| epochs.retain(|key, _| after.topic(key.topic).is_some()));
        for change in changes.partitions {
            if let (Some(old), Some(new)) = (&change.before, &change.after)
                && old.is_replica(self.me)
                && passes_over_complete_replica(after, old, new)
            {
                self.epochs.with(|epochs| epochs.insert(change.key, new.leader_epoch));
            }
        }
    }

    /// Whether the loss of records that were written up to `epoch` is accepted.
    pub fn covers(&self, key: PartitionKey, config: &TopicConfig, epoch: LeaderEpoch) -> bool {
        config.unclean_leader_election || self.epochs.with(|epochs| epochs.get(&key) > Some(&epoch))
    }
}

fn passes_over_complete_replica(image: &ClusterImage, old: &Partition, new: &Partition) -> bool {
    let is_offline = |id: &BrokerId| {
        image.broker(*id).is_none_or(|broker| broker.fenced && broker.has_online(old.directory(*id)))
    };
    let mut complete = old.isr.iter().chain(&old.elr).chain(&old.last_known_elr);
    new.recovery == LeaderRecovery::Recovering
        && new.leader.is_some()
        && new.leader != old.leader
        && complete.any(is_offline)
}
